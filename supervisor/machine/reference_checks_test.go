package machine

import (
	"slices"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// This file implements health checks in the reference model.

// refHealth holds the check results of a run, or of the task.
type refHealth struct {
	judged     map[string]judge.State
	snoozed    map[string]bool
	passedOnce map[string]bool // there was an OK
	unhealthy  bool
}

func (h *refHealth) verdict(name string) judge.Verdict { return h.judged[name].Verdict }

// allHealthy reports whether the last run has passed all checks of a process that has checks.
func (p *refProcess) allHealthy() bool {
	run := p.last()
	return run != nil && len(p.def.Checks) > 0 && !slices.ContainsFunc(p.def.Checks, func(c task.Check) bool { return run.verdict(c.Name) != judge.Healthy })
}

// health returns the state of a check's target, a run or the task.
func (r *reference) health(id CheckID, run int) (*refHealth, *task.Check) {
	if id.Process == "" {
		return &r.taskHealth, r.task.Check
	}
	p := r.procs[id.Process]
	i := slices.IndexFunc(p.def.Checks, func(c task.Check) bool { return c.Name == id.Check })
	return &p.runs[run].refHealth, &p.def.Checks[i]
}

func (r *reference) readCheck(rec Record) {
	switch rec := rec.(type) {
	case Probed:
		h, c := r.health(rec.CheckID, rec.Run)
		if h.judged == nil {
			h.judged, h.snoozed, h.passedOnce = make(map[string]judge.State), make(map[string]bool), make(map[string]bool)
		}
		for _, result := range rec.Results {
			h.judged[rec.Check], _ = judge.RuleOf(c).Judge(h.judged[rec.Check], result.Outcome, result.At.Boot)
			r.failedByCheck = r.failedByCheck || result.Outcome == judge.Misconfigured
			h.snoozed[rec.Check] = result.Outcome == judge.Snoozed
			h.passedOnce[rec.Check] = h.passedOnce[rec.Check] || result.Outcome == judge.OK
			if h.passedOnce[rec.Check] && result.Outcome == judge.Misconfigured {
				panic("a check became misconfigured after a success")
			}
		}
		if h.judged[rec.Check] != rec.State {
			panic("a Probed record contradicts its results")
		}
		if h.verdict(rec.Check) == judge.Unhealthy && c.Action != task.NoAction {
			h.unhealthy = true
			r.failedByCheck = r.failedByCheck || c.Action == task.FailTask || rec.Process == ""
		}
	case Snoozed:
		r.removeSnoozes(func(s Snoozed) bool { return s.Process == rec.Process && s.Check == rec.Check })
		r.snoozes = append(r.snoozes, rec)
	case Unsnoozed:
		r.removeSnoozes(func(s Snoozed) bool {
			return s.Process == rec.Process && s.Check == rec.Check || rec.By != "" && rec.Check == "" && (rec.Process == "" || rec.Process == s.Process)
		})
	}
}

func (r *reference) removeSnoozes(match func(Snoozed) bool) {
	r.snoozes = slices.DeleteFunc(r.snoozes, match)
}

// readyTimeoutPaused reports whether a live run cannot become ready or healthy now.
func (r *reference) readyTimeoutPaused(p *refProcess) bool {
	run := p.live()
	snoozed := slices.ContainsFunc(r.snoozes, p.snoozedBy) || slices.ContainsFunc(p.def.Checks, func(c task.Check) bool { return run.snoozed[c.Name] })
	return r.paused || snoozed && r.awaits(p, task.WhenHealthy) && !run.wasHealthy
}

func (p *refProcess) snoozedBy(s Snoozed) bool {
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

// missedReadyTimeout reports whether a run has missed its ready_timeout.
func (r *reference) missedReadyTimeout(p *refProcess, now int64) bool {
	run := p.live()
	unready := r.awaits(p, task.WhenReady) && !run.ready
	unhealthy := r.awaits(p, task.WhenHealthy) && !run.wasHealthy
	return (unready || unhealthy) && !r.readyTimeoutPaused(p) && *run.started+int64(p.def.ReadyTimeout)+run.pausedFor <= now
}

// latchState records after each record the state that later ones might hide.
func (r *reference) latchState() {
	for _, p := range r.procs {
		if run := p.live(); run != nil {
			run.wasHealthy = run.wasHealthy || p.allHealthy()
			run.dependencyLost = run.dependencyLost || r.lost(p, task.LostRestart)
		}
	}
}

// lost reports whether an edge with the given on_lost is not satisfied.
func (r *reference) lost(p *refProcess, onLost task.OnLost) bool {
	return slices.ContainsFunc(p.edges, func(e task.Edge) bool { return e.OnLost == onLost && !r.satisfied(e) })
}

// forcedStopCause returns the cause for which a run has to stop because of checks or lost edges.
func (r *reference) forcedStopCause(p *refProcess) (Cause, bool) {
	run := p.live()
	switch {
	case run == nil || r.paused || p.def.Final:
		return "", false
	case run.unhealthy:
		return CauseHealth, true
	}
	return CauseDependency, r.lost(p, task.LostStop) || run.dependencyLost && !r.lost(p, task.LostRestart)
}

func (r *reference) expiredSnoozes(now int64) []Record {
	var records []Record
	for _, s := range r.snoozes {
		if s.Until.Boot <= now {
			records = append(records, Unsnoozed{Process: s.Process, Check: s.Check})
		}
	}
	return records
}

// activeChecks is the reference for ActiveChecks.
func (r *reference) activeChecks() []ActiveCheck {
	if r.phase != Active || r.paused || r.kill != nil || r.failedByCheck {
		return nil
	}
	var all []ActiveCheck
	add := func(process string, run int, name string) {
		id := CheckID{process, name}
		snoozed := slices.ContainsFunc(r.snoozes, func(s Snoozed) bool { return s.Covers(id) })
		all = append(all, ActiveCheck{id, run, snoozed})
	}
	started := false
	r.each(false, func(p *refProcess) {
		started = started || slices.ContainsFunc(p.runs, (*refRun).begun)
		run := p.live()
		if run == nil || run.started == nil || run.epoch < r.epoch || run.preStopDeadline != nil || run.stop != nil || run.killed || run.unhealthy {
			return
		}
		startingUp := slices.ContainsFunc(p.def.Checks, func(c task.Check) bool { return c.Role == task.Startup && run.verdict(c.Name) != judge.Healthy })
		for _, c := range p.def.Checks {
			if (c.Role == task.Startup) == startingUp {
				add(p.def.Name, len(p.runs)-1, c.Name)
			}
		}
	})
	if started && r.task.Check != nil {
		add("", 0, r.task.Check.Name)
	}
	return all
}

func (r *refRun) begun() bool {
	return r.started != nil || r.end != nil && (r.end.Exit != nil || r.end.Signal != 0)
}
