package machine

import (
	"math"

	"github.com/dewarhq/dewar/task"
)

// fold applies a legal record.
func (m *Machine) fold(at Instant, r Record) {
	m.at = at
	m.Records++
	if m.checked {
		m.reask(r)
	}
	switch r := r.(type) {
	case Unknown:
		m.unknown = r.Type
	case Snapshot:
		m.restore(r)
	case SnapshotRest:
		m.Records--
		m.restoreRest(r)
	case Created:
		m.ID, m.Name, m.Created = r.ID, r.Name, at
		m.enter(Active)
	case TakenUp:
		m.takeUp(r)
	case KillAsked:
		m.askKill(r)
	case Cleaning:
		m.clean(r)
	case Finalizing:
		m.enter(StateFinalizing)
	case Clearing:
		m.Clearing = true
		m.reindexAll()
	case Cleared:
		m.clear()
	case Finished:
		m.Reason = r.Reason
		m.enter(r.State)
	case RestartAsked, StopAsked, StartAsked, SignalAsked:
		m.foldRequest(r)
	case Gathered:
		m.gathered(r)
	case Answered, Snoozed, Unsnoozed:
		m.foldCheck(r)
	case ResizeAsked, PauseAsked, UnpauseAsked, OverDisk, Denied, Unkillable:
		m.foldSandbox(r)
	case Calling, Called, HooksDone, PreStopping, PreStopped:
		m.foldHooks(r)
	default:
		m.foldRun(r)
	}
}

// enter changes the task's state.
func (m *Machine) enter(s TaskState) {
	m.Stage, m.Since = s, m.at
	m.reindexAll()
}

// takeUp stores the new supervisor. After a reboot no process of the earlier boot lives,
// and all its deadlines are set to the past.
func (m *Machine) takeUp(r TakenUp) {
	m.Undead = nil // the new supervisor finds out which processes do not die
	reboot := m.Supervisor != nil && m.Supervisor.BootID != r.BootID
	if reboot {
		m.Snoozes, m.Checks, m.Awake = nil, begunAnew(m.Checks), 0
	}
	m.Supervisor = &Supervisor{TakenUp: r, At: m.at}
	if !reboot {
		return
	}
	if m.Budget != 0 {
		m.Budget = past
	}
	for i := range m.Calls {
		m.Calls[i].By, m.Calls[i].AnswerBy = past, past
	}
	for i := range m.procs {
		p := &m.procs[i]
		p.floor = 0
		for len(p.orphaned) > 0 {
			p.leaves(p.orphaned[0], 0)
		}
		if run := p.live(); run != nil {
			p.oldBoot = true
			if run.Stop != nil {
				run.Stop.By = past
			}
			if run.PreStop != nil {
				run.PreStop.By = past
			}
		}
	}
	m.reindexAll()
}

// askKill sets the budget, or shortens it. The first kill decides how the task ends, unless
// that has been decided before.
func (m *Machine) askKill(r KillAsked) {
	m.unpause()
	if m.Kill == nil {
		m.Kill = &AskedKill{KillAsked: r, At: m.at}
	}
	m.Kill.Shutdown = m.Kill.Shutdown && r.Shutdown
	deadline := max(past, later(m.at.Boot, r.Grace))
	if m.Budget == 0 || deadline < m.Budget {
		m.Budget = deadline
		m.shortenDeadlines()
	}
}

func (m *Machine) clean(r Cleaning) {
	m.unpause()
	m.Result, m.Reason, m.Budget = r.Result, r.Reason, max(past, r.By)
	for i := range m.procs {
		m.procs[i].restartAfterEnd = false
	}
	m.enter(StateCleaning)
	m.shortenDeadlines()
}

// clear records that no process of the task lives.
func (m *Machine) clear() {
	m.Clearing, m.Cleared = false, true
	m.Swept = true
	m.Undead = nil
	for i := range m.procs {
		p := &m.procs[i]
		for len(p.orphaned) > 0 {
			p.leaves(p.orphaned[0], 0)
		}
	}
	m.reindexAll()
}

// foldRun applies the records about one run.
func (m *Machine) foldRun(r Record) {
	var id task.RunID
	switch r := r.(type) {
	case Forking:
		id = r.RunID
		p := &m.procs[m.index[id.Process]]
		p.fork(m.at)
		p.live().DependencyLost = p.lost[restarted] > 0
		m.planOf(p).started++
		m.Cleared = false
	case Started:
		id = r.RunID
		p, run := m.find(id)
		run.State, run.Pid, run.Start, run.Started = Running, r.Pid, r.Start, m.clocked(r.At)
		p.started = true
	case Ready:
		id = r.RunID
		_, run := m.find(id)
		run.Ready = m.at
	case Extended:
		id = r.RunID
		_, run := m.find(id)
		run.extend(r.By, m.SpareUntil(id))
	case OOMKilled:
		id = r.RunID
		_, run := m.find(id)
		run.OOMKilled = &SurvivedOOM{r.OOM, m.at}
	case Stopping:
		id = r.RunID
		_, run := m.find(id)
		run.stop(Stopped{Cause: r.Cause, Signal: r.Signal, By: r.By, At: m.at})
	case Killing:
		id = r.RunID
		_, run := m.find(id)
		run.kill(r.Cause)
	case Ended:
		id = r.RunID
		p, run := m.find(id)
		m.end(p, run, r)
	case Emptied:
		id = r.RunID
		p, run := m.find(id)
		p.leaves(run, 0)
	}
	m.changed(m.index[id.Process])
}

// clocked returns a time of the shim's clock, or the time of the record if that time is
// missing or in the future.
func (m *Machine) clocked(at Instant) Instant {
	if at == (Instant{}) || at.Boot > m.at.Boot {
		return m.at
	}
	return at
}

// extend gives a run more time to become ready, or to end after it was told to stop. The
// time to end is limited by spare, so that the processes that are stopped after it keep
// theirs. As in sd_notify(3), an extension never shortens a deadline.
func (r *Run) extend(by, spare int64) {
	r.Extended = max(r.Extended, by)
	if r.Stop != nil {
		stop := *r.Stop // a clone may share the old value
		stop.By = max(stop.By, min(by, spare))
		r.Stop = &stop
	}
}

func (r *Run) stop(s Stopped) {
	if r.Live() {
		r.Stop = &s
		r.cutPreStop()
	} else {
		r.LeftStop = &s
	}
}

func (r *Run) kill(cause Cause) {
	if cause == "" {
		cause = CauseKill
	}
	if r.Live() {
		r.Kill = cause
	} else {
		r.LeftKill = cause
	}
}

// later returns a boot time plus a duration. A negative duration counts as 0.
func later(boot int64, d task.Duration) int64 {
	if d <= 0 {
		return boot
	}
	if boot > math.MaxInt64-int64(d) {
		return math.MaxInt64
	}
	return boot + int64(d)
}
