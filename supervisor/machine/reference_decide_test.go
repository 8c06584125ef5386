package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// decide is the reference for Decide, without the reasons.
func (r *reference) decide(now int64) []Record {
	if r.clearing {
		return nil
	}
	spent := r.budget.passed(r.epoch, now)
	switch r.phase {
	case Active:
		if finished, ok := r.planResult(now); ok {
			return []Record{finished}
		}
		return append(r.expiredSnoozes(now), r.work(false, now)...)
	case StateCleaning:
		switch {
		case r.cleared:
			return []Record{Finished{State: r.finalResult()}}
		case spent:
			return []Record{Clearing{}}
		case !slices.ContainsFunc(r.task.Processes, func(def task.Process) bool { return r.procs[def.Name].alive() }):
			return []Record{Finalizing{}}
		}
		return append(r.decideCalls(now), r.work(false, now)...)
	case StateFinalizing:
		finished := r.complete(true) || r.stuck(true) || spent
		switch {
		case !r.swept || finished && !r.cleared:
			return []Record{Clearing{}}
		case finished:
			return []Record{Finished{State: r.finalResult()}}
		}
		return r.work(true, now)
	}
	return nil
}

func (r *reference) planResult(now int64) (Cleaning, bool) {
	c := Cleaning{Deadline: now + int64(r.task.FinalizationWait)}
	maxFailures := r.task.MaxFailures
	switch {
	case r.kill != nil:
		c = Cleaning{Result: Killed, Deadline: past}
		if r.kill.Lose {
			c.Result = Lost
		}
		if r.budget.epoch == r.epoch {
			c.Deadline = r.budget.boot
		}
	case r.overLimit, r.failedByCheck:
		c.Result = Failed
	case maxFailures > 0 && r.failed() >= maxFailures:
		c.Result = Failed
	case r.complete(false):
		c.Result = Success
	case r.stuck(false):
		c.Result = Failed
	default:
		return c, false
	}
	return c, true
}

// work returns the decisions within a phase: stops, kills whose time has come, and starts.
func (r *reference) work(final bool, now int64) []Record {
	var records []Record
	r.each(final, func(p *refProcess) { records = append(records, r.stops(p, now)...) })
	r.each(final, func(p *refProcess) { records = append(records, r.timeouts(p, now)...) })
	if r.phase == StateCleaning {
		return records
	}
	return append(records, r.starts(final, now)...)
}

func (r *reference) stops(p *refProcess, now int64) []Record {
	var records []Record
	cause, wanted := Cause(""), false
	switch {
	case r.phase == StateCleaning:
		cause, wanted = CauseCleanup, !r.callsPending() && !r.hasLiveSuccessor(p, make(map[*refProcess]bool))
		if r.result == Killed || r.result == Lost {
			cause = CauseKill
		}
	case p.held:
		cause, wanted = CauseStop, true
	case p.again:
		cause, wanted = CauseRestart, true
	case r.phase == Active:
		cause, wanted = r.forcedStopCause(p)
	}
	if run := p.live(); wanted && run != nil && run.epoch == r.epoch && run.preStopDeadline == nil && run.stop == nil && !run.killed {
		records = append(records, r.stopRecord(p, len(p.runs)-1, cause, now))
	}
	for n, run := range p.runs {
		if r.phase == StateCleaning && wanted && !r.dead(p) && run.end != nil && run.orphans > 0 && run.leftStop == nil && !run.leftKill {
			records = append(records, r.stopRecord(p, n, cause, now))
		}
		if r.phase == Active && p.live() == nil && p.mustStopOrphans(run) {
			rec := r.stopRecord(p, n, CauseRestart, now).(Stopping)
			if run.stop != nil {
				rec.Cause, rec.Deadline = run.stopCause, max(run.stop.boot, now+1e9)
			} else if run.preStopDeadline != nil {
				rec.Cause = run.cause
			}
			records = append(records, rec)
		}
	}
	return records
}

// mustStopOrphans reports whether a run's orphans have to be stopped and have not been yet.
func (p *refProcess) mustStopOrphans(run *refRun) bool {
	return run.end != nil && run.orphans > 0 && !p.def.Leave && !p.def.Final && !run.killed && !run.leftKill && run.leftStop == nil &&
		(run.stop != nil || run.preStopDeadline != nil || run.wanted)
}

// dead reports whether the process' live run is from an earlier boot. Nothing is decided about
// the process until the run's end is recorded.
func (r *reference) dead(p *refProcess) bool { return p.live() != nil && p.live().epoch < r.epoch }

func (r *reference) stopRecord(p *refProcess, n int, cause Cause, now int64) Record {
	if run := p.runs[n]; p.def.PreStop != nil && run.started != nil && run.end == nil {
		if run.preStopDeadline == nil {
			return PreStopping{task.RunID{Process: p.def.Name, Run: n}, cause, r.stepDeadline(now, p.def.PreStop.Timeout, p.def.StopTimeout+r.laterStopTime(p))}
		}
		cause = run.cause
	}
	by := r.stepDeadline(now, p.def.StopTimeout, r.laterStopTime(p))
	return Stopping{task.RunID{Process: p.def.Name, Run: n}, cause, p.def.StopSignal, by}
}

func (r *reference) timeouts(p *refProcess, now int64) []Record {
	if r.dead(p) {
		return nil
	}
	var records []Record
	if run := p.live(); run != nil && !run.killed {
		_, dismissed := r.forcedStopCause(p)
		switch {
		case run.stop != nil && run.stop.passed(r.epoch, now):
			records = append(records, Killing{task.RunID{Process: p.def.Name, Run: len(p.runs) - 1}, CauseTimeout})
		case run.stop == nil && run.preStopDeadline != nil && run.preStopDeadline.passed(r.epoch, now):
			records = append(records, r.stopRecord(p, len(p.runs)-1, run.cause, now))
		case run.stop == nil && run.preStopDeadline == nil && r.phase != StateCleaning && !p.held && !p.again && !(r.phase == Active && dismissed) &&
			run.started != nil && !r.paused && p.def.ReadyTimeout > 0 && r.missedReadyTimeout(p, now):
			records = append(records, r.stopRecord(p, len(p.runs)-1, CauseNotReady, now))
		}
	}
	for n, run := range p.runs {
		if run.end != nil && run.orphans > 0 && run.leftStop != nil && !run.leftKill && run.leftStop.passed(r.epoch, now) {
			records = append(records, Killing{task.RunID{Process: p.def.Name, Run: n}, CauseTimeout})
		}
	}
	return records
}

func (r *reference) starts(final bool, now int64) []Record {
	slots := 1 << 30
	if r.task.MaxConcurrency > 0 {
		slots = r.task.MaxConcurrency
	}
	r.each(final, func(p *refProcess) {
		if p.live() != nil {
			slots--
		}
	})
	var records []Record
	r.each(final, func(p *refProcess) {
		if slots <= 0 || r.full || r.paused || p.retired != "" || p.held || p.live() != nil || r.gated(p) || !p.floor().passed(r.epoch, now) {
			return
		}
		waits := false
		var kills []Record
		for n, run := range p.runs {
			if run.orphans > 0 && !p.def.Leave {
				waits = waits || run.leftKill || run.leftStop != nil || p.mustStopOrphans(run)
				kills = append(kills, Killing{task.RunID{Process: p.def.Name, Run: n}, CauseNextRun})
			}
		}
		switch {
		case waits:
		case len(kills) > 0:
			records = append(records, kills...)
		default:
			records = append(records, Forking{task.RunID{Process: p.def.Name, Run: len(p.runs)}})
			slots--
		}
	})
	return records
}

// withoutReasons reduces the machine's decisions to what the reference returns too.
func withoutReasons(decisions []Decision) []Record {
	var records []Record
	for _, d := range decisions {
		switch r := d.Record.(type) {
		case Cleaning:
			r.Reason = ""
			records = append(records, r)
		case Finished:
			r.Reason = ""
			records = append(records, r)
		default:
			records = append(records, r)
		}
	}
	return records
}
