package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// plan summarizes the ordinary or the final processes, so that Decide need not visit all of
// them.
type plan struct {
	size        int
	started     int // runs that were ever started
	live        int // live runs
	alive       int // processes that have a live run or left descendants
	needed      int // processes that the plan waits for
	canProgress int // those of them that run or may still run
	failed      int // processes that have failed for good
	due         set // processes that may start, as far as max_concurrency allows
	floors      timers
}

const (
	ordinary = 0
	final    = 1
)

func newPlan(n int) plan { return plan{due: newSet(n), floors: newTimers(n)} }

// complete says that every process that the plan waits for has finished or failed.
func (pl *plan) complete() bool { return pl.needed == 0 }

// stuck says that only a user can make the plan continue.
func (pl *plan) stuck() bool { return pl.needed > 0 && pl.canProgress == 0 }

// indexEntry is the part of a process' state from which the sets and counters of the plans
// are computed.
type indexEntry struct {
	live, alive, needed, hope, failed bool

	due   bool  // it may start as soon as floor has passed
	floor int64 // boot time of the earliest next start; 0: past
	wake  int64 // boot time at which a run has to be stopped or killed; 0: none
	stop  bool  // a run, or what it left behind, has to be told to stop now
}

func (m *Machine) planOf(p *process) *plan {
	if p.def.Final {
		return &m.plans[final]
	}
	return &m.plans[ordinary]
}

// current says that the plan of the process is the one that runs now.
func (m *Machine) current(p *process) bool {
	if p.def.Final {
		return m.Phase() == StateFinalizing
	}
	return m.Phase() == Active
}

func (m *Machine) indexEntry(p *process) indexEntry {
	run := p.live()
	free := p.over == "" && p.unmet == 0
	s := indexEntry{
		live:   run != nil,
		alive:  p.alive(),
		needed: p.over == "" && !p.def.Ephemeral,
		failed: p.over == OverFailed,
		due:    free && run == nil && p.heldBy == "" && !p.waitsForOrphans(),
		floor:  p.floor,
	}
	s.hope = s.needed && (free || run != nil || p.heldBy != "")
	if m.Clearing || m.terminal() || p.oldBoot {
		return s // what still lives is dead already, or is being killed
	}
	s.wake = m.wake(p, run)
	s.stop = m.toStop(p, run)
	return s
}

// leftToStop says that the descendants that a run has left have to be told to stop before
// the next run, because the run was told to stop or a user wants the next one.
func (p *process) leftToStop(left *Run) bool {
	return !p.def.Leave && !p.def.Final && left.LeftStop == nil && left.LeftKill == "" &&
		left.Kill == "" && (left.Stop != nil || left.Wanted != "")
}

// waitsForOrphans says that the next run has to wait for descendants of an earlier run that are
// being stopped or killed.
func (p *process) waitsForOrphans() bool {
	if p.def.Leave {
		return false
	}
	for _, run := range p.orphaned {
		if run.LeftKill != "" || run.LeftStop != nil || p.leftToStop(run) {
			return true
		}
	}
	return false
}

// wake returns the first boot time at which a run, or what it left behind, has to be
// stopped or killed without a new record; 0 if there is none.
func (m *Machine) wake(p *process, run *Run) int64 {
	var first int64
	by := func(boot int64) {
		if boot = max(boot, past); first == 0 || boot < first {
			first = boot
		}
	}
	if run != nil && run.Kill == "" {
		if run.Stop != nil {
			by(run.Stop.By)
		} else if run.inPreStop() {
			by(run.preStopDeadline())
		} else {
			if m.unready(p, run) {
				by(p.readyBy(run))
			}
			if m.limited(p, run) {
				by(run.reaches(p.def.MaxRuntime))
			}
		}
	}
	for _, left := range p.orphaned {
		if left.LeftStop != nil && left.LeftKill == "" {
			by(left.LeftStop.By)
		}
	}
	return first
}

// unready says that a ready_timeout is running for the run: successors wait for it to
// become ready or healthy.
func (m *Machine) unready(p *process, run *Run) bool {
	return m.current(p) && p.def.ReadyTimeout > 0 && run.State == Running && run.Stands == 0 && p.lacks(run) != ""
}

// limited says that a max_runtime is running for the run.
func (m *Machine) limited(p *process, run *Run) bool {
	return m.current(p) && p.def.MaxRuntime > 0 && run.State == Running && run.Stands == 0
}

// readyTimeoutPaused says that ready_timeout does not count now, because the run cannot become ready or
// healthy: the task is paused, or one of the checks is snoozed, by a user or by the file
// .healthchecksnooze.
func (m *Machine) readyTimeoutPaused(p *process, run *Run) bool {
	if m.Pause != nil {
		return true
	}
	return p.awaited[healthy] && run.Healthy == (Instant{}) &&
		(slices.ContainsFunc(m.Snoozes, p.snoozedBy) || slices.ContainsFunc(run.Checks, CheckState.lastSnoozed))
}

// updateReadyPause records since when that is so, and for how long it was.
func (m *Machine) updateReadyPause(p *process) {
	run := p.live()
	if run == nil || run.State != Running {
		return
	}
	switch stands := m.readyTimeoutPaused(p, run); {
	case stands && run.Stands == 0:
		run.Stands = max(past, m.at.Boot)
	case !stands && run.Stands != 0:
		run.Stood, run.Stands = later(run.Stood, task.Duration(m.at.Boot-run.Stands)), 0
	}
}

// lacks returns which state successors wait for that the run has never reached, "ready" or
// "healthy"; "" if there is none.
func (p *process) lacks(run *Run) string {
	switch {
	case p.awaited[ready] && run.Ready == (Instant{}):
		return "ready"
	case p.awaited[healthy] && run.Healthy == (Instant{}):
		return "healthy"
	}
	return ""
}

// missed returns which state a run did not reach in time, after it was stopped for that. It
// may have become ready meanwhile.
func (p *process) missed(run *Run) string {
	if lacks := p.lacks(run); lacks != "" {
		return lacks
	}
	return "ready"
}

// toStop says that a run of the process, or what it left behind, has to be told to stop
// now.
func (m *Machine) toStop(p *process, run *Run) bool {
	switch m.Phase() {
	case Active:
		if run == nil {
			return slices.ContainsFunc(p.orphaned, p.leftToStop)
		}
		return run.stoppable() && !p.def.Final && (p.heldBy != "" || p.restartAfterEnd || m.Pause == nil && p.toRestart(run))
	case StateCleaning:
		if p.above > 0 || m.callsFirst() {
			return false
		}
		if run.stoppable() {
			return true
		}
		for _, left := range p.orphaned {
			if left.LeftStop == nil && left.LeftKill == "" {
				return true
			}
		}
	}
	return false
}

// toRestart says that the run has to be restarted or stopped because it is unhealthy, or
// because a process that it depends on is lost or was replaced. In a paused task the run
// could not react, so it is told later.
func (p *process) toRestart(run *Run) bool {
	return run.Sick != nil || run.Rejoined || p.lost[stopped] > 0
}

// stoppable says that the run lives and has not been told to stop yet.
func (r *Run) stoppable() bool {
	return r != nil && r.Live() && !r.beingStopped()
}

// reindex updates the sets and counters after a change of process i.
func (m *Machine) reindex(i int) {
	p := &m.procs[i]
	m.updateReadyPause(p)
	was, is := p.last, m.indexEntry(p)
	if was == is {
		return
	}
	p.last = is
	pl := m.planOf(p)
	count(&pl.live, was.live, is.live)
	count(&pl.alive, was.alive, is.alive)
	count(&pl.needed, was.needed, is.needed)
	count(&pl.canProgress, was.hope, is.hope)
	count(&pl.failed, was.failed, is.failed)
	pl.due.put(i, is.due && is.floor <= m.at.Boot)
	if is.due && is.floor > m.at.Boot {
		pl.floors.set(i, is.floor)
	} else {
		pl.floors.set(i, 0)
	}
	m.wakes.set(i, is.wake)
	m.stops.put(i, is.stop)
	m.alive.put(i, is.alive)
}

func count(n *int, was, is bool) {
	if is && !was {
		*n++
	}
	if was && !is {
		*n--
	}
}

// reindexAll updates the sets and counters for all processes, after a change that affects
// all of them.
func (m *Machine) reindexAll() {
	if m.Phase() == StateCleaning {
		m.computeUp()
	}
	for i := range m.procs {
		m.reindex(i)
	}
}

// changed updates everything that depends on process i after a change of it: its
// successors' edges, the processes that may be stopped now, and the sets and counters.
func (m *Machine) changed(i int) {
	m.reindex(i)
	m.updateSuccessors(i)
	if m.Phase() == StateCleaning {
		m.updateUp(i)
	}
}

// releaseDue moves the processes whose floor has passed to the set of those that may start.
func (m *Machine) releaseDue(now int64) {
	for i := range m.plans {
		pl := &m.plans[i]
		for len(pl.floors.heap) > 0 && pl.floors.heap[0].boot <= now {
			j := pl.floors.heap[0].i
			pl.floors.set(j, 0)
			pl.due.put(j, true)
		}
	}
}
