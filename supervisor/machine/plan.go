package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// plan summarizes the ordinary or the final processes, so that Decide need not visit all of
// them.
type plan struct {
	size        int
	runs        int    // runs that were ever started
	live        int    // live runs
	alive       int    // processes that have a live run or orphans
	unfinished  int    // processes that the plan waits for
	canProgress int    // the subset that is running or may still run
	failed      int    // processes that have failed permanently
	startable   bitSet // processes that may start, as far as max_concurrency allows
	delayed     timers
}

const (
	ordinary = 0
	final    = 1
)

func newPlan(n int) plan { return plan{startable: newBitSet(n), delayed: newTimers(n)} }

// complete reports whether every process that the plan waits for has finished or failed.
func (pl *plan) complete() bool { return pl.unfinished == 0 }

// stuck reports whether only a user can make the plan continue.
func (m *Machine) stuck(pl *plan) bool {
	return pl.unfinished > 0 && pl.canProgress == 0 && !m.awaitsEphemeral(pl)
}

// awaitsEphemeral reports whether a process that the plan needs waits, directly or through other
// ephemeral processes, for an ephemeral process that runs or may still run.
func (m *Machine) awaitsEphemeral(pl *plan) bool {
	var waiting []int
	for i := range m.procs {
		if p := &m.procs[i]; p.indexed.unfinished && m.planOf(p) == pl {
			waiting = append(waiting, i)
		}
	}
	seen := make(map[int]bool)
	for next := 0; next < len(waiting); next++ {
		for _, e := range m.procs[waiting[next]].in {
			from := &m.procs[e.from]
			if !from.def.Ephemeral || from.retired != "" || from.met.satisfies(e.when) || seen[e.from] {
				continue
			}
			if from.canProgress() {
				return true
			}
			seen[e.from] = true
			waiting = append(waiting, e.from)
		}
	}
	return false
}

// canProgress reports whether a process that has not finished or failed runs or may still run.
func (p *process) canProgress() bool { return p.unmet == 0 || p.live() != nil || p.heldBy != "" }

// indexEntry is the part of a process's state from which the sets and counters of the plans
// are computed.
type indexEntry struct {
	live, alive, unfinished, canProgress, failed bool

	eligible  bool  // it may start as soon as floor has passed
	notBefore int64 // boot time of the earliest next start; 0: past
	timeout   int64 // boot time at which a run has to be stopped or killed; 0: none
	stop      bool  // a run or its orphans must be stopped now
}

func (m *Machine) planOf(p *process) *plan {
	if p.def.Final {
		return &m.plans[final]
	}
	return &m.plans[ordinary]
}

// inCurrentPlan reports whether the process belongs to the plan that is running.
func (m *Machine) inCurrentPlan(p *process) bool {
	if p.def.Final {
		return m.TaskState == StateFinalizing
	}
	return m.TaskState == Active
}

func (m *Machine) indexEntry(p *process) indexEntry {
	run := p.live()
	unblocked := p.retired == "" && p.unmet == 0
	s := indexEntry{
		live:       run != nil,
		alive:      p.alive(),
		unfinished: p.retired == "" && !p.def.Ephemeral,
		failed:     p.retired == RetiredFailed,
		eligible:   unblocked && run == nil && p.heldBy == "" && !p.waitsForOrphans(),
		notBefore:  p.notBefore,
	}
	s.canProgress = s.unfinished && p.canProgress()
	if m.Clearing || m.terminal() || p.oldBoot {
		return s // any remaining process is already dead or being killed
	}
	s.timeout = m.nextTimeout(p, run)
	s.stop = m.mustStop(p, run)
	return s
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

// readyTimeoutActive reports whether ready_timeout is counting for the run: successors wait for
// it to become ready or healthy.
func (m *Machine) readyTimeoutActive(p *process, run *Run) bool {
	return m.inCurrentPlan(p) && p.def.ReadyTimeout > 0 && run.State == Running && run.SuspendedSince == 0 && p.awaitedState(run) != ""
}

// maxRuntimeActive reports whether max_runtime is counting for the run.
func (m *Machine) maxRuntimeActive(p *process, run *Run) bool {
	return m.inCurrentPlan(p) && p.def.MaxRuntime > 0 && run.State == Running && run.SuspendedSince == 0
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

// reindex updates the sets and counters after a change of process i.
func (m *Machine) reindex(i int) {
	p := &m.procs[i]
	m.updateSuspension(p)
	prev, next := p.indexed, m.indexEntry(p)
	if prev == next {
		return
	}
	p.indexed = next
	pl := m.planOf(p)
	adjustCount(&pl.live, prev.live, next.live)
	adjustCount(&pl.alive, prev.alive, next.alive)
	adjustCount(&pl.unfinished, prev.unfinished, next.unfinished)
	adjustCount(&pl.canProgress, prev.canProgress, next.canProgress)
	adjustCount(&pl.failed, prev.failed, next.failed)
	pl.startable.put(i, next.eligible && next.notBefore <= m.at.Boot)
	if next.eligible && next.notBefore > m.at.Boot {
		pl.delayed.set(i, next.notBefore)
	} else {
		pl.delayed.set(i, 0)
	}
	m.timeouts.set(i, next.timeout)
	m.pendingStops.put(i, next.stop)
	m.alive.put(i, next.alive)
}

func adjustCount(n *int, before, after bool) {
	if after && !before {
		*n++
	}
	if before && !after {
		*n--
	}
}

// reindexAll updates the sets and counters for all processes, after a change that affects
// all of them.
func (m *Machine) reindexAll() {
	if m.TaskState == StateCleaning {
		m.computeInUse()
	}
	for i := range m.procs {
		m.reindex(i)
	}
}

// propagateChange updates everything that depends on process i after a change of it: its
// successors' edges, the processes that may be stopped now, and the sets and counters.
func (m *Machine) propagateChange(i int) {
	m.reindex(i)
	m.updateSuccessors(i)
	if m.TaskState == StateCleaning {
		m.updateInUse(i)
	}
}

// releaseDue moves the processes whose floor has passed to the set of those that may start.
func (m *Machine) promoteDelayed(now int64) {
	for i := range m.plans {
		pl := &m.plans[i]
		for len(pl.delayed.heap) > 0 && pl.delayed.heap[0].boot <= now {
			j := pl.delayed.heap[0].i
			pl.delayed.set(j, 0)
			pl.startable.put(j, true)
		}
	}
}
