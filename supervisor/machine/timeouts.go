package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// nextTimeout returns the first boot time at which a run or its orphans must be stopped or
// killed without a new record; 0 if there is none.
func (m *Machine) nextTimeout(p *process, run *Run) int64 {
	var first int64
	consider := func(boot int64) {
		if boot = max(boot, past); first == 0 || boot < first {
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

// appendTimeouts adds decisions to stop or kill the runs whose deadlines have passed.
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
			case run.Stop == nil && !m.pendingStops.has(i) && m.readyTimeoutActive(p, run) && p.readyDeadline(run) <= now:
				d = append(d, m.decideStop(p, run, CauseNotReady, now))
			case run.Stop == nil && !m.pendingStops.has(i) && m.maxRuntimeActive(p, run) && run.deadlineAfter(p.def.MaxRuntime) <= now:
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
	return m.inCurrentPlan(p) && p.def.ReadyTimeout > 0 && run.State == Running && run.SuspendedSince == 0 && p.awaitedState(run) != ""
}

// maxRuntimeActive reports whether max_runtime is counting for the run.
func (m *Machine) maxRuntimeActive(p *process, run *Run) bool {
	return m.inCurrentPlan(p) && p.def.MaxRuntime > 0 && run.State == Running && run.SuspendedSince == 0
}

// readyDeadline returns the boot time by which a run must have become ready or healthy, or have
// requested more time.
func (p *process) readyDeadline(run *Run) int64 {
	return max(run.deadlineAfter(p.def.ReadyTimeout), run.Extended)
}

// deadlineAfter returns the boot time at which the run has lasted d, excluding the time for
// which its timeouts were suspended.
func (r *Run) deadlineAfter(d task.Duration) int64 {
	return addDuration(addDuration(r.Started.Boot, d), task.Duration(r.SuspendedFor))
}

// readyTimeoutPaused reports whether ready_timeout is suspended because the run cannot become
// ready or healthy: the task is paused, or one of the checks is snoozed, by a user or by the
// file .healthchecksnooze.
func (m *Machine) timeoutsSuspended(p *process, run *Run) bool {
	if m.Pause != nil {
		return true
	}
	return p.awaited[awaitHealthy] && run.Healthy == (Instant{}) &&
		(slices.ContainsFunc(m.Snoozes, p.snoozedBy) || slices.ContainsFunc(run.Checks, CheckState.LastSnoozed))
}

// updateReadyPause records when ready_timeout was suspended, and for how long in total.
func (m *Machine) updateSuspension(p *process) {
	run := p.live()
	if run == nil || run.State != Running {
		return
	}
	switch paused := m.timeoutsSuspended(p, run); {
	case paused && run.SuspendedSince == 0:
		run.SuspendedSince = max(past, m.at.Boot)
	case !paused && run.SuspendedSince != 0:
		run.SuspendedFor, run.SuspendedSince = addDuration(run.SuspendedFor, task.Duration(m.at.Boot-run.SuspendedSince)), 0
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

// missedState returns which state a run did not reach in time, after it was stopped for that. It
// may have become ready meanwhile.
func (p *process) missedState(run *Run) string {
	if state := p.awaitedState(run); state != "" {
		return state
	}
	return "ready"
}
