package machine

import (
	"slices"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// This file has the checks of the reference.

// refHealth holds the answers to the checks of a run, or of the task.
type refHealth struct {
	judged map[string]judge.State
	dozes  map[string]bool
	right  map[string]bool // there was an OK
	sick   bool
}

func (h *refHealth) verdict(name string) judge.Verdict { return h.judged[name].Verdict }

// allHealthy says that the last run has passed all checks of a process that has checks.
func (p *refProcess) allHealthy() bool {
	run := p.last()
	return run != nil && len(p.def.Checks) > 0 && !slices.ContainsFunc(p.def.Checks, func(c task.Check) bool { return run.verdict(c.Name) != judge.Healthy })
}

// health returns the state of a check's target, a run or the task.
func (r *reference) health(id CheckID, run int) (*refHealth, *task.Check) {
	if id.Process == "" {
		return &r.whole, r.task.Check
	}
	p := r.procs[id.Process]
	i := slices.IndexFunc(p.def.Checks, func(c task.Check) bool { return c.Name == id.Check })
	return &p.runs[run].refHealth, &p.def.Checks[i]
}

func (r *reference) readCheck(rec Record) {
	switch rec := rec.(type) {
	case Answered:
		h, c := r.health(rec.CheckID, rec.Run)
		if h.judged == nil {
			h.judged, h.dozes, h.right = make(map[string]judge.State), make(map[string]bool), make(map[string]bool)
		}
		for _, a := range rec.Answers {
			h.judged[rec.Check], _ = judge.RuleOf(c).Judge(h.judged[rec.Check], a.Outcome, a.At.Boot)
			r.misjudged = r.misjudged || a.Outcome == judge.Misconfigured
			h.dozes[rec.Check] = a.Outcome == judge.Snoozed
			if h.right[rec.Check] = h.right[rec.Check] || a.Outcome == judge.OK; h.right[rec.Check] && a.Outcome == judge.Misconfigured {
				panic("a check is misconfigured that was ok")
			}
		}
		if h.judged[rec.Check] != rec.State {
			panic("an answered that says otherwise than its answers")
		}
		if h.verdict(rec.Check) == judge.Unhealthy && c.Action != task.NoAction {
			h.sick = true
			r.misjudged = r.misjudged || c.Action == task.FailTask || rec.Process == ""
		}
	case Snoozed:
		r.wakeUp(func(s Snoozed) bool { return s.Process == rec.Process && s.Check == rec.Check })
		r.snoozes = append(r.snoozes, rec)
	case Unsnoozed:
		r.wakeUp(func(s Snoozed) bool {
			return s.Process == rec.Process && s.Check == rec.Check || rec.By != "" && rec.Check == "" && (rec.Process == "" || rec.Process == s.Process)
		})
	}
}

func (r *reference) wakeUp(over func(Snoozed) bool) { r.snoozes = slices.DeleteFunc(r.snoozes, over) }

// stands says that a live run cannot become ready or healthy now.
func (r *reference) stands(p *refProcess) bool {
	run := p.live()
	dozes := slices.ContainsFunc(r.snoozes, p.dozes) || slices.ContainsFunc(p.def.Checks, func(c task.Check) bool { return run.dozes[c.Name] })
	return r.paused || dozes && r.awaits(p, task.WhenHealthy) && !run.wasHealthy
}

func (p *refProcess) dozes(s Snoozed) bool {
	return slices.ContainsFunc(p.def.Checks, func(c task.Check) bool { return s.Covers(CheckID{p.def.Name, c.Name}) })
}

func (r *reference) awaits(p *refProcess, when task.When) bool {
	for _, list := range r.edges {
		if slices.ContainsFunc(list, func(e task.Edge) bool { return e.Process == p.def.Name && e.When == when }) {
			return true
		}
	}
	return false
}

// late says that a run has missed its ready_timeout.
func (r *reference) late(p *refProcess, now int64) bool {
	run := p.live()
	unready := r.awaits(p, task.WhenReady) && !run.ready
	unhealthy := r.awaits(p, task.WhenHealthy) && !run.wasHealthy
	return (unready || unhealthy) && !r.stands(p) && *run.started+int64(p.def.ReadyTimeout)+run.stood <= now
}

// look records after each record what later ones might hide.
func (r *reference) look() {
	for _, p := range r.procs {
		if run := p.live(); run != nil {
			run.wasHealthy = run.wasHealthy || p.allHealthy()
			run.groupsLost = run.groupsLost || r.lost(p, task.LostRestart)
		}
	}
}

// lost says that an edge with the given on_lost is not satisfied.
func (r *reference) lost(p *refProcess, how task.OnLost) bool {
	return slices.ContainsFunc(p.edges, func(e task.Edge) bool { return e.OnLost == how && !r.satisfied(e) })
}

// dismissed returns the cause for which a run has to stop because of checks or lost edges.
func (r *reference) dismissed(p *refProcess) (Cause, bool) {
	run := p.live()
	switch {
	case run == nil || r.paused || p.def.Final:
		return "", false
	case run.sick:
		return CauseHealth, true
	}
	return CauseLost, r.lost(p, task.LostStop) || run.groupsLost && !r.lost(p, task.LostRestart)
}

func (r *reference) unsnoozings(now int64) []Record {
	var records []Record
	for _, s := range r.snoozes {
		if s.Until.Boot <= now {
			records = append(records, Unsnoozed{Process: s.Process, Check: s.Check})
		}
	}
	return records
}

// asking is the reference for Asking.
func (r *reference) asking() []Asked {
	if r.phase != Active || r.paused || r.kill != nil || r.misjudged {
		return nil
	}
	var all []Asked
	add := func(process string, run int, name string) {
		id := CheckID{process, name}
		snoozed := slices.ContainsFunc(r.snoozes, func(s Snoozed) bool { return s.Covers(id) })
		all = append(all, Asked{id, run, snoozed})
	}
	begun := false
	r.each(false, func(p *refProcess) {
		begun = begun || slices.ContainsFunc(p.runs, (*refRun).begun)
		run := p.live()
		if run == nil || run.started == nil || run.epoch < r.epoch || run.parting != nil || run.stop != nil || run.killed || run.sick {
			return
		}
		startingUp := slices.ContainsFunc(p.def.Checks, func(c task.Check) bool { return c.Role == task.Startup && run.verdict(c.Name) != judge.Healthy })
		for _, c := range p.def.Checks {
			if (c.Role == task.Startup) == startingUp {
				add(p.def.Name, len(p.runs)-1, c.Name)
			}
		}
	})
	if begun && r.task.Check != nil {
		add("", 0, r.task.Check.Name)
	}
	return all
}

func (r *refRun) begun() bool {
	return r.started != nil || r.end != nil && (r.end.Exit != nil || r.end.Signal != 0)
}
