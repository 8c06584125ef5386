package machine

import (
	"math"

	"github.com/dewarhq/dewar/task"
)

// The supervisor and every reader must derive the same state from a journal, whenever they read
// it. The fold therefore uses no clock but the time of the record, and cannot fail: validate has
// already rejected any record that does not fit the state. Each fold function ends by updating the
// index for the processes that it has affected; see index.go.

// fold applies a valid record.
func (m *Machine) fold(at Instant, r Record) {
	m.at = at
	m.Records++
	if m.hasChecks {
		m.invalidateChecks(r)
	}
	switch r := r.(type) {
	case Unknown:
		m.unknownType = r.Type
	case Snapshot:
		m.restore(r)
	case SnapshotRest:
		m.Records--
		m.restoreRest(r)
	case Created:
		m.ID = r.ID
		m.Name = r.Name
		m.Created = at
		m.enter(Active)
	case Attached:
		m.foldAttached(r)
	case KillRequested:
		m.foldKillRequest(r)
	case Cleaning:
		m.foldCleaning(r)
	case Finalizing:
		m.enter(StateFinalizing)
	case Clearing:
		m.Clearing = true
		m.reindexAll()
	case Cleared:
		m.foldCleared(r)
	case Finished:
		m.FinalFailed = r.State != m.Result
		m.Result = r.State
		m.Reason = r.Reason
		m.enter(r.State)
	case RestartRequested, StopRequested, StartRequested, SignalRequested:
		m.foldRequest(r)
	case EvidenceCollected:
		m.foldEvidence(r)
	case PermissionChanged:
		m.budget().fold(r)
	case Probed, Snoozed, Unsnoozed:
		m.foldCheck(r)
	case ResizeRequested, PauseRequested, UnpauseRequested, DiskExceeded, Denied, Unkillable, StorageWaiting, StorageDetached:
		m.foldSandbox(r)
	case Calling, Called, CallsDone, PreStopping, PreStopped:
		m.foldLifecycle(r)
	default:
		m.foldRun(r)
	}
}

// enter changes the task's state.
func (m *Machine) enter(s TaskState) {
	m.TaskState = s
	m.Since = m.at
	m.reindexAll()
}

// foldAttached stores the new supervisor. A different boot ID means that the host has rebooted:
// all processes are dead, and the stored boot times belong to a clock that no longer exists.
// Deadlines then expire, and delays, snoozes and orphans are forgotten. Live runs are only marked,
// because their status files may still tell how they ended.
func (m *Machine) foldAttached(r Attached) {
	m.Unkillable = nil // the new supervisor detects unkillable processes itself
	reboot := m.Supervisor != nil && m.Supervisor.BootID != r.BootID
	m.Supervisor = &Supervisor{Attached: r, At: m.at}
	if !reboot {
		return
	}
	m.Snoozes = nil
	m.Checks = resetVerdicts(m.Checks)
	m.UnpausedAt = 0
	if m.StopDeadline != 0 {
		m.StopDeadline = past
	}
	for i := range m.Calls {
		m.Calls[i].Deadline, m.Calls[i].ResponseDeadline = past, past
	}
	for i := range m.procs {
		p := &m.procs[i]
		p.notBefore = 0
		p.retryUntil = 0
		for len(p.orphaned) > 0 {
			p.setOrphans(p.orphaned[0], 0)
		}
		if run := p.live(); run != nil {
			p.oldBoot = true
			if run.Stop != nil {
				run.Stop.Deadline = past
			}
			if run.PreStop != nil {
				run.PreStop.Deadline = past
			}
		}
	}
	m.reindexAll()
}

// foldKillRequest stores the first kill request, and sets the stop deadline to the end of the
// request's grace period unless it is already earlier.
func (m *Machine) foldKillRequest(r KillRequested) {
	m.unpause()
	if m.Kill == nil {
		m.Kill = &KillRequest{KillRequested: r, At: m.at}
	}
	m.Kill.Shutdown = m.Kill.Shutdown && r.Shutdown && !m.oneOff
	deadline := max(past, addDuration(m.at.Boot, r.Grace))
	if m.GraceEnd == 0 || deadline < m.GraceEnd {
		m.GraceEnd = deadline
	}
	if m.StopDeadline == 0 || deadline < m.StopDeadline {
		m.StopDeadline = deadline
		m.shortenDeadlines()
	}
}

func (m *Machine) foldCleaning(r Cleaning) {
	m.unpause()
	m.Result = r.Result
	m.Reason = r.Reason
	m.FailedWhileDetached = r.Result == Failed && m.Detached.Fatal
	m.StopDeadline = max(past, r.Deadline)
	for i := range m.procs {
		m.procs[i].restartAfterEnd = false
	}
	m.enter(StateCleaning)
	m.shortenDeadlines()
}

// postponeStopDeadline adds delay to the stop deadline, as far as the grace period of a kill allows.
func (m *Machine) postponeStopDeadline(delay task.Duration) {
	deadline := addDuration(m.StopDeadline, delay)
	if m.Kill != nil {
		deadline = min(deadline, m.GraceEnd)
	}
	m.StopDeadline = max(m.StopDeadline, deadline)
}

// foldCleared records that the task has no processes, and therefore no orphans.
func (m *Machine) foldCleared(r Cleared) {
	if r.Delay > 0 && m.StopDeadline != past {
		m.postponeStopDeadline(r.Delay)
	}
	m.Clearing = false
	m.Empty = true
	m.MayFinalize = true
	m.Unkillable = nil
	for i := range m.procs {
		p := &m.procs[i]
		for len(p.orphaned) > 0 {
			p.setOrphans(p.orphaned[0], 0)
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
		// An edge can be lost between the decision to start a run and its record, for example by
		// an earlier record of the same Decide.
		p.live().DependencyLost = p.unmetOnLost[onLostRestart] > 0
		m.planOf(p).runs++
		m.Empty = false
	case Started:
		id = r.RunID
		p, run := m.find(id)
		run.State = Running
		run.Pid = r.Pid
		run.Start = r.Start
		run.Started = m.clampTime(r.At)
		p.everStarted = true
	case Ready:
		id = r.RunID
		_, run := m.find(id)
		run.Ready = m.at
	case Extended:
		id = r.RunID
		_, run := m.find(id)
		run.extend(r.Deadline, m.LatestExit(id))
	case OOMKilled:
		id = r.RunID
		_, run := m.find(id)
		run.OOMKilled = &SurvivedOOM{r.OOM, m.at}
	case Stopping:
		id = r.RunID
		_, run := m.find(id)
		run.stop(StopState{Cause: r.Cause, Signal: r.Signal, Deadline: r.Deadline, At: m.at})
	case Killing:
		id = r.RunID
		_, run := m.find(id)
		run.kill(r.Cause)
	case Ended:
		id = r.RunID
		p, run := m.find(id)
		m.foldEnded(p, run, r)
	case OrphansExited:
		id = r.RunID
		p, run := m.find(id)
		p.setOrphans(run, 0)
	}
	m.propagateChange(m.index[id.Process])
}

// clampTime returns a timestamp of the shim, or the time of the record if that timestamp is
// missing or in the future.
func (m *Machine) clampTime(at Instant) Instant {
	if at == (Instant{}) || at.Boot > m.at.Boot {
		return m.at
	}
	return at
}

// extend gives a run more time to become ready or, if it has had its stop signal, to exit. The
// time to exit is extended only up to limit, so that the processes that are stopped after this one
// keep their time. As in sd_notify(3), an extension never shortens a deadline.
func (r *Run) extend(deadline, limit int64) {
	r.Extended = max(r.Extended, deadline)
	if r.Stop != nil {
		stop := *r.Stop
		stop.Deadline = max(stop.Deadline, min(deadline, limit))
		r.Stop = &stop
	}
}

func (r *Run) stop(s StopState) {
	if r.Live() {
		r.Stop = &s
		r.abortPreStop()
	} else {
		r.OrphanStop = &s
	}
}

func (r *Run) kill(cause Cause) {
	if cause == "" {
		cause = CauseKill
	}
	if r.Live() {
		r.Kill = cause
	} else {
		r.OrphanKill = cause
	}
}

// addDuration returns a boot time plus a duration, saturating on overflow. A negative duration
// counts as 0.
func addDuration(boot int64, d task.Duration) int64 {
	if d <= 0 {
		return boot
	}
	if boot > math.MaxInt64-int64(d) {
		return math.MaxInt64
	}
	return boot + int64(d)
}
