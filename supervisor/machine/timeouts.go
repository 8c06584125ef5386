package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// A run that hangs writes no record, so deadlines must end it. It has up to four:
//
//	ready_timeout  stops a run that successors wait for, unless it has been
//	               ready or healthy once, as their edges require
//	max_runtime    stops a run that lasts too long
//	pre_stop       sends the stop signal, whether or not the hook has exited
//	stop_timeout   kills a run, or its orphans, after the stop signal
//
// The first two count from the start of the run, are disabled by 0, and apply only until the run's
// stop begins or its plan is over. A run that they stop has FAILED, whatever its exit status. They
// do not count the time in which a user keeps the run from making progress; see timeoutsSuspended.
//
// nextTimeout tells the index when a process is due, and appendTimeouts acts at that time. The two
// must agree, or the loop would wake up again and again with nothing to do.

// nextTimeout returns the earliest deadline of a process's live run and orphans, or 0 if there is
// none. run is the live run, or nil.
func (m *Machine) nextTimeout(p *process, run *Run) int64 {
	var first int64
	consider := func(boot int64) {
		boot = max(boot, past)
		if first == 0 || boot < first {
			first = boot
		}
	}
	if run != nil && run.Kill == "" {
		if run.Stop != nil {
			consider(run.Stop.Deadline)
		} else if run.inPreStop() {
			consider(run.preStopDeadline())
		} else {
			if m.readyTimeoutActive(p, run) {
				consider(p.readyDeadline(run))
			}
			if m.maxRuntimeActive(p, run) {
				consider(run.deadlineAfter(p.def.MaxRuntime))
			}
		}
	}
	for _, orphaned := range p.orphaned {
		if orphaned.OrphanStop != nil && orphaned.OrphanKill == "" {
			consider(orphaned.OrphanStop.Deadline)
		}
	}
	return first
}

// appendTimeouts adds decisions to stop or kill the runs and orphans whose deadlines have passed.
// It does not stop a run in pendingStops, for which appendStops has just done that.
func (m *Machine) appendTimeouts(d []Decision, now int64) []Decision {
	for _, i := range m.timeouts.due(now) {
		p := &m.procs[i]
		if run := p.live(); run != nil && run.Kill == "" {
			switch {
			case run.Stop != nil && run.Stop.Deadline <= now:
				d = append(d, decideKill(p.id(run), CauseTimeout))
			case run.inPreStop():
				if run.preStopDeadline() <= now {
					d = append(d, m.decideStop(p, run, run.PreStop.Cause, now))
				}
			case run.Stop != nil || m.pendingStops.has(i): // its stop has begun
			case m.readyTimeoutActive(p, run) && p.readyDeadline(run) <= now:
				d = append(d, m.decideStop(p, run, CauseNotReady, now))
			case m.maxRuntimeActive(p, run) && run.deadlineAfter(p.def.MaxRuntime) <= now:
				d = append(d, m.decideStop(p, run, CauseRuntime, now))
			}
		}
		for _, orphaned := range p.orphaned {
			if orphaned.OrphanStop != nil && orphaned.OrphanStop.Deadline <= now && orphaned.OrphanKill == "" {
				d = append(d, decideKill(p.id(orphaned), CauseTimeout))
			}
		}
	}
	return d
}

func decideKill(id task.RunID, cause Cause) Decision {
	return Decision{Killing{RunID: id, Cause: cause}, Kill{RunID: id}}
}

// readyTimeoutActive reports whether ready_timeout is counting for the run: successors wait for
// it to become ready or healthy.
func (m *Machine) readyTimeoutActive(p *process, run *Run) bool {
	return p.def.ReadyTimeout > 0 && m.timeoutsCounting(p, run) && p.awaitedState(run) != ""
}

// maxRuntimeActive reports whether max_runtime is counting for the run.
func (m *Machine) maxRuntimeActive(p *process, run *Run) bool {
	return p.def.MaxRuntime > 0 && m.timeoutsCounting(p, run)
}

// timeoutsCounting reports whether the time that passes now counts toward ready_timeout and
// max_runtime.
func (m *Machine) timeoutsCounting(p *process, run *Run) bool {
	return m.inCurrentPlan(p) && run.State == Running && run.SuspendedSince == 0
}

// readyDeadline returns the boot time at which ready_timeout expires, including any extension that
// the run has requested.
func (p *process) readyDeadline(run *Run) int64 {
	return max(run.deadlineAfter(p.def.ReadyTimeout), run.Extended)
}

// deadlineAfter returns the boot time at which the run has lasted d, excluding the time for
// which its timeouts were suspended.
func (r *Run) deadlineAfter(d task.Duration) int64 {
	return addDuration(addDuration(r.Started.Boot, d), task.Duration(r.SuspendedFor))
}

// timeoutsSuspended reports whether ready_timeout and max_runtime are suspended for a run. They
// are while the task is paused. They also are while a snooze keeps the run from becoming healthy
// for the first time, if an edge waits for that. A snooze by the file .healthchecksnooze has no
// record of its own, and shows only in the last result of a check.
func (m *Machine) timeoutsSuspended(p *process, run *Run) bool {
	if m.Pause != nil {
		return true
	}
	if !p.awaited[awaitHealthy] || run.Healthy != (Instant{}) {
		return false
	}
	return slices.ContainsFunc(m.Snoozes, p.snoozedBy) || slices.ContainsFunc(run.Checks, CheckState.LastSnoozed)
}

// updateSuspension begins or ends a period of suspension for the live run, as of the last record.
// A pause and a snooze that overlap are one period.
func (m *Machine) updateSuspension(p *process) {
	run := p.live()
	if run == nil || run.State != Running {
		return
	}
	switch paused := m.timeoutsSuspended(p, run); {
	case paused && run.SuspendedSince == 0:
		run.SuspendedSince = max(past, m.at.Boot)
	case !paused && run.SuspendedSince != 0:
		run.SuspendedFor = addDuration(run.SuspendedFor, task.Duration(m.at.Boot-run.SuspendedSince))
		run.SuspendedSince = 0
	}
}

// awaitedState returns the state that successors wait for and the run has never reached,
// "ready" or "healthy"; "" if there is none.
func (p *process) awaitedState(run *Run) string {
	switch {
	case p.awaited[awaitReady] && run.Ready == (Instant{}):
		return "ready"
	case p.awaited[awaitHealthy] && run.Healthy == (Instant{}):
		return "healthy"
	}
	return ""
}

// missedState returns the state that a run did not reach within ready_timeout. If it has reached
// every awaited state since, the result is "ready".
func (p *process) missedState(run *Run) string {
	if state := p.awaitedState(run); state != "" {
		return state
	}
	return "ready"
}
