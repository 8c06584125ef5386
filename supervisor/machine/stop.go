package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// mustStop reports whether a run of the process or its orphans must be stopped now.
func (m *Machine) mustStop(p *process, run *Run) bool {
	switch m.TaskState {
	case Active:
		if run == nil {
			return slices.ContainsFunc(p.orphaned, p.mustStopOrphans)
		}
		return run.stoppable() && !p.def.Final && (p.heldBy != "" || p.restartAfterEnd || m.Pause == nil && p.mustStopForHealth(run))
	case StateCleaning:
		if p.successorsInUse > 0 || m.callsPending() {
			return false
		}
		if run.stoppable() {
			return true
		}
		for _, orphaned := range p.orphaned {
			if orphaned.OrphanStop == nil && orphaned.OrphanKill == "" {
				return true
			}
		}
	}
	return false
}

// mustRestart reports whether the run has to be restarted or stopped because it is unhealthy,
// or because a dependency is lost or was replaced. In a paused task the run could not react, so
// it is stopped later.
func (p *process) mustStopForHealth(run *Run) bool {
	return run.Unhealthy != nil || run.DependenciesRestored || p.unmetOnLost[onLostStop] > 0
}

// stoppable reports whether the run is live and not being stopped yet.
func (r *Run) stoppable() bool {
	return r != nil && r.Live() && !r.beingStopped()
}

// mustStopOrphans reports whether a run's orphans must be stopped before the next run, because
// the run was stopped or a user requested the next one.
func (p *process) mustStopOrphans(orphaned *Run) bool {
	return !p.def.Leave && !p.def.Final && orphaned.OrphanStop == nil && orphaned.OrphanKill == "" &&
		orphaned.Kill == "" && (orphaned.Stop != nil || orphaned.RestartedBy != "")
}

// waitsForOrphans reports whether the next run has to wait for orphans of an earlier run that
// are being stopped or killed.
func (p *process) waitsForOrphans() bool {
	if p.def.Leave {
		return false
	}
	for _, run := range p.orphaned {
		if run.OrphanKill != "" || run.OrphanStop != nil || p.mustStopOrphans(run) {
			return true
		}
	}
	return false
}

// appendStops adds a decision for each run that must be stopped now.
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
			case m.TaskState == StateCleaning && orphaned.OrphanStop == nil && orphaned.OrphanKill == "":
				d = append(d, m.decideStop(p, orphaned, m.stopCause(p), now))
			}
		}
	}
	return d
}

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

// decideStop returns the decision that begins the stop of a live run, or of the orphans of an
// ended run. Orphans have no main process, so their whole process group gets the signal.
func (m *Machine) decideStop(p *process, run *Run, cause Cause, now int64) Decision {
	if first, ok := m.decidePreStop(p, run, cause, now); ok {
		return first
	}
	if run.inPreStop() {
		cause = run.PreStop.Cause
	}
	id, s := p.id(run), p.def.StopSignal
	deadline := m.shareDeadline(now, p.def.StopTimeout, p.laterStopTime())
	to := p.def.StopTo
	if !run.Live() {
		to = task.StopGroup
	}
	return Decision{
		Stopping{RunID: id, Cause: cause, Signal: s, Deadline: deadline},
		Stop{RunID: id, Signal: s, To: to},
	}
}

// decideOrphanStop stops the orphans of a stopped run. They have the rest of the run's
// stop_timeout, but at least a second, because the earlier signal may have reached only the
// main process. If the run exited by itself, they have a full stop_timeout.
func (m *Machine) decideOrphanStop(p *process, orphaned *Run, now int64) Decision {
	if orphaned.Stop == nil {
		return m.decideStop(p, orphaned, CauseRestart, now)
	}
	const minStopTimeout = task.Duration(1e9)
	id, s := p.id(orphaned), orphaned.Stop
	return Decision{
		Stopping{RunID: id, Cause: s.Cause, Signal: s.Signal, Deadline: max(s.Deadline, addDuration(now, minStopTimeout))},
		Stop{RunID: id, Signal: s.Signal, To: task.StopGroup},
	}
}

// computeUp computes which processes are up: the live ones and all their direct and indirect
// predecessors. In CLEANING a process is stopped only when none of its successors is up.
func (m *Machine) computeInUse() {
	var todo []int
	for i := range m.procs {
		p := &m.procs[i]
		p.successorsInUse, p.inUse = 0, p.alive()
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

// updateUp updates the result of computeUp after a process has exited in CLEANING. A
// predecessor with no successor that is up may be stopped or, if it is not alive, is no longer
// up itself.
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
