package machine

import (
	"cmp"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// This file decides which runs to stop. A stop consists of the pre_stop hook, if there is one
// (lifecycle.go), the stop signal, and a kill after stop_timeout (timeouts.go).
//
// While the task is ACTIVE, a run is stopped because a user has asked for it, because it is
// unhealthy, or because of an edge with on_lost.
//
// In CLEANING, everything is stopped, but a server must not lose its database while it finishes
// its requests. So processes are stopped in the reverse order of their edges: each waits until
// none of its direct or indirect successors is alive. Orphans take the place of their process in
// that order. task.Validate ensures that the edges have no cycle.
//
// Orphans could hold a port or a lock that the next run needs, so they must be gone before it
// starts. They get a stop signal first if their run was stopped, or a user has requested the next
// run. Otherwise, as after a crash, they stay until the next run is due, and appendStarts then kills
// them. A process with leave: true is exempt, and keeps its orphans until the task ends.
//
// TestStopProperties checks these guarantees:
//
//   - If a task has time to stop, every run and orphan gets its stop signal and some of that time,
//     in the order above, however long the others take. A stop_timeout of 0 waives this.
//   - The stop of a run includes its orphans, also if the run exits during its pre_stop.
//   - No stop begins because of a check that is snoozed.
//   - A final process does not change the rule by which the task has failed.

// mustStop reports whether the stop of a process's live run, or of its orphans, must begin now.
// run is the live run, or nil. Timeouts are not considered here; see nextTimeout.
func (m *Machine) mustStop(p *process, run *Run) bool {
	switch m.TaskState {
	case Active:
		if run == nil {
			return slices.ContainsFunc(p.orphaned, p.mustStopOrphans)
		}
		if !run.stoppable() || p.def.Final {
			return false
		}
		if p.heldBy != "" || p.restartAfterEnd { // a user has asked for it
			return true
		}
		return m.Pause == nil && p.mustStopForHealth(run)
	case StateCleaning:
		if p.successorsInUse > 0 || m.callsPending() {
			return false
		}
		if run.stoppable() {
			return true
		}
		for _, orphaned := range p.orphaned {
			if !orphaned.orphansBeingStopped() {
				return true
			}
		}
	}
	return false
}

// mustStopForHealth reports whether a check of the run, or an edge with on_lost, requires its
// stop; stopCause tells the two apart. While the task is paused, mustStop postpones such a stop,
// because a frozen run could not react to the signal.
func (p *process) mustStopForHealth(run *Run) bool {
	return run.Unhealthy != nil || run.DependenciesRestored || p.unmetOnLost[onLostStop] > 0
}

// stoppable reports whether the run is live and not being stopped yet.
func (r *Run) stoppable() bool {
	return r != nil && r.Live() && !r.beingStopped()
}

// mustStopOrphans reports whether the orphans of a run must get a stop signal that they have not
// had yet, because the run was stopped or a user has requested the next run. The orphans of a run
// that had to be killed get none. This applies while the task is ACTIVE; in CLEANING, all orphans
// get a signal unless they are already being stopped or killed.
func (p *process) mustStopOrphans(orphaned *Run) bool {
	if p.def.Leave || p.def.Final {
		return false
	}
	if orphaned.orphansBeingStopped() || orphaned.Kill != "" {
		return false
	}
	return orphaned.beingStopped() || orphaned.RestartedBy != ""
}

// orphansBeingStopped reports whether the stop signal or kill of the run's orphans has been decided on.
func (r *Run) orphansBeingStopped() bool { return r.OrphanStop != nil || r.OrphanKill != "" }

// waitsForOrphans reports whether the next run must wait for orphans whose stop or kill is due or
// in progress. It is false for orphans that nothing has been decided for, so that their process
// becomes eligible and appendStarts kills them.
func (p *process) waitsForOrphans() bool {
	if p.def.Leave {
		return false
	}
	for _, run := range p.orphaned {
		if run.orphansBeingStopped() || p.mustStopOrphans(run) {
			return true
		}
	}
	return false
}

// appendStops adds the decisions that begin the stops for which mustStop is true.
func (m *Machine) appendStops(d []Decision, now int64) []Decision {
	for i := m.pendingStops.next(0); i >= 0; i = m.pendingStops.next(i + 1) {
		p := &m.procs[i]
		if run := p.live(); run.stoppable() {
			d = append(d, m.decideStop(p, run, m.stopCause(p), now))
		}
		for _, orphaned := range p.orphaned {
			switch {
			case m.TaskState != StateCleaning && p.mustStopOrphans(orphaned):
				d = append(d, m.decideOrphanStop(p, orphaned, now))
			case m.TaskState == StateCleaning && !orphaned.orphansBeingStopped():
				d = append(d, m.decideStop(p, orphaned, m.stopCause(p), now))
			}
		}
	}
	return d
}

// stopCause returns why mustStop is true for a process. While the task is ACTIVE, the process must
// have a live run.
func (m *Machine) stopCause(p *process) Cause {
	switch {
	case m.TaskState == StateCleaning && (m.Result == Killed || m.Result == Lost):
		return CauseKill
	case m.TaskState == StateCleaning:
		return CauseCleanup
	case p.heldBy != "":
		return CauseStop
	case p.restartAfterEnd:
		return CauseRestart
	case p.live().Unhealthy != nil:
		return CauseHealth
	}
	return CauseDependency
}

// decideStop returns the next decision in the stop of a live run, or of the orphans of an ended
// run: the pre_stop if one is due, and otherwise the stop signal. After a pre_stop, the signal
// keeps the original cause. Orphans have no main process, so their signal is always sent as with
// stop_to: group, which means all OS processes of the run, whatever their process group or
// session.
func (m *Machine) decideStop(p *process, run *Run, cause Cause, now int64) Decision {
	if first, ok := m.decidePreStop(p, run, cause, now); ok {
		return first
	}
	if run.inPreStop() {
		cause = run.PreStop.Cause
	}
	id := p.id(run)
	s := p.def.StopSignal
	deadline := m.shareDeadline(now, p.def.StopTimeout, m.laterStopTime(p))
	to := p.def.StopTo
	if !run.Live() {
		to = task.StopGroup
	}
	return Decision{
		Stopping{RunID: id, Cause: cause, Signal: s, Deadline: deadline},
		Stop{RunID: id, Signal: s, To: to},
	}
}

// decideOrphanStop stops the orphans of a run while the task is ACTIVE. If the run has had a stop
// signal, they have the rest of its stop_timeout, but at least a second, because the earlier
// signal may have reached only the main process. Otherwise the run has exited during its pre_stop,
// or a user has requested a restart, and they have a full stop_timeout.
func (m *Machine) decideOrphanStop(p *process, orphaned *Run, now int64) Decision {
	if orphaned.Stop == nil {
		return m.decideStop(p, orphaned, cmp.Or(orphaned.StoppedFor(), CauseRestart), now)
	}
	const minStopTimeout = task.Duration(1e9)
	id := p.id(orphaned)
	s := orphaned.Stop
	return Decision{
		Stopping{RunID: id, Cause: s.Cause, Signal: s.Signal, Deadline: max(s.Deadline, addDuration(now, minStopTimeout))},
		Stop{RunID: id, Signal: s.Signal, To: task.StopGroup},
	}
}

// computeInUse sets inUse and successorsInUse for all processes, by following the edges backward
// from those that are alive. A process that has exited can be in use, so that in a chain of db,
// migrate and web, db waits for web.
func (m *Machine) computeInUse() {
	var todo []int
	for i := range m.procs {
		p := &m.procs[i]
		p.successorsInUse = 0
		p.inUse = p.alive()
		if p.inUse {
			todo = append(todo, i)
		}
	}
	for len(todo) > 0 {
		i := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		for _, e := range m.procs[i].in {
			predecessor := &m.procs[e.from]
			predecessor.successorsInUse++
			if !predecessor.inUse {
				predecessor.inUse = true
				todo = append(todo, e.from)
			}
		}
	}
}

// updateInUse updates the result of computeInUse after a change of process i. If that process is
// no longer in use, each of its predecessors has one successor fewer to wait for, and may cease to
// be in use in turn. Nothing starts in CLEANING, so inUse never becomes true again.
func (m *Machine) updateInUse(i int) {
	todo := []int{i}
	for len(todo) > 0 {
		i := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		p := &m.procs[i]
		if !p.inUse || p.successorsInUse > 0 || p.alive() {
			continue
		}
		p.inUse = false
		for _, e := range p.in {
			m.procs[e.from].successorsInUse--
			m.reindex(e.from)
			todo = append(todo, e.from)
		}
	}
}
