package machine

import (
	"errors"
	"slices"
)

// A finished task accepts no further records except Attached, but sometimes it must run again in
// the same directory: after its host has shut down, when a user starts it, or when the deployment
// that replaced it is undone. The task then starts over. Its journal is replaced with a Snapshot
// of an ACTIVE task that has the old history.
//
// The exported methods of Machine in this file return such replacement journals, and none of them
// changes m. Package launch installs them atomically, while no shim or supervisor runs:
//
//	               the task was          afterward it is     its steps get
//	StartOver      finished in any way   ACTIVE
//	AfterShutdown  ended by a shutdown   ACTIVE
//	AfterBoot      ended by a shutdown   ACTIVE              RetryStep
//	AfterUndo      finished in any way   ACTIVE              TolerateStep
//	Reinstate      KILLED                ended by a shutdown TolerateStep
//	KeepEnded      ended by a shutdown   KILLED
//
// "Ended by a shutdown" means KILLED with Kill.Shutdown set, which marks the task to be resumed.
// Reinstate sets that mark without any shutdown. In every row, a step that has TolerateStep keeps
// it. AfterBoot gives RetryStep only under the conditions in its comment. The rules for steps are
// in steps.go.

// EndedByShutdown reports whether the task waits to be resumed, because it was stopped only for a
// shutdown of its host, or was reinstated.
func (s *State) EndedByShutdown() bool {
	return s.State == Killed && s.Kill != nil && s.Kill.Shutdown
}

// AfterShutdown is StartOver for a task that was ended by a shutdown. It returns an error for any
// other task.
func (m *Machine) AfterShutdown(at Instant) ([]Record, error) {
	if s := m.State(); !s.EndedByShutdown() {
		return nil, errNotShutDown
	}
	return m.StartOver(at)
}

var errNotShutDown = errors.New("restart the task: it was not stopped by a host shutdown")

// AfterBoot is AfterShutdown for "dewar resume", which runs at boot, when other services may still
// be starting. Boot IDs play no part. If any process of the task is meant to keep running
// (HasRestartPolicy), the steps get RetryStep, unless they have TolerateStep or the task is
// written to continue after their failure.
func (m *Machine) AfterBoot(at Instant) ([]Record, error) {
	if s := m.State(); !s.EndedByShutdown() {
		return nil, errNotShutDown
	}
	next := m.startedOver(at)
	keepsRunning := slices.ContainsFunc(m.task.Processes, HasRestartPolicy)
	for i := range m.procs {
		old, p := &m.procs[i], &next.procs[i]
		isRequiredStep := old.hasSucceeded() && !m.continuesAfterFailure(old)
		if keepsRunning && isRequiredStep && p.stepRule == "" {
			p.stepRule = RetryStep
		}
	}
	return next.Snapshot()
}

// StartOver returns the records with which a finished task starts over. The ordinary plan runs
// from its beginning, including the processes that had finished, because the final processes may
// have undone their work.
func (m *Machine) StartOver(at Instant) ([]Record, error) {
	if !m.terminal() {
		return nil, errNotFinished
	}
	return m.startedOver(at).Snapshot()
}

var errNotFinished = errors.New("the task has not finished")

// AfterUndo is StartOver for a task that is brought back because its replacement has failed. Its
// steps get TolerateStep. note is a sentence that explains the undo, and failedTask the ID of the
// replacement, or "" if a user has chosen to go back.
func (m *Machine) AfterUndo(at Instant, note, failedTask string) ([]Record, error) {
	if !m.terminal() {
		return nil, errNotFinished
	}
	next := m.startedOver(at)
	next.markUndone(m, note, failedTask)
	return next.Snapshot()
}

// Reinstate is AfterUndo for a task that cannot start right now. The task stays KILLED, but is
// marked to be resumed as if a shutdown had ended it. Resuming it preserves note and TolerateStep.
func (m *Machine) Reinstate(note string) ([]Record, error) {
	if m.TaskState != Killed || m.Kill == nil {
		return nil, errors.New("the task was not stopped")
	}
	next, err := m.copyForRewrite()
	if err != nil {
		return nil, err
	}
	next.Kill.Shutdown = true
	next.markUndone(m, note, "")
	return next.Snapshot()
}

// KeepEnded returns the records with which a task that was ended by a shutdown is no longer marked
// to be resumed. A non-empty reason is added to the task's, unless it is that of the original
// kill.
func (m *Machine) KeepEnded(reason string) ([]Record, error) {
	if s := m.State(); !s.EndedByShutdown() {
		return nil, errors.New("cannot cancel the resume: the task was not stopped by a host shutdown")
	}
	next, err := m.copyForRewrite()
	if err != nil {
		return nil, err
	}
	next.Kill.Shutdown = false
	if reason != "" && reason != m.Kill.Reason {
		next.Reason += "; not resumed: " + SanitizeLine(reason)
	}
	return next.Snapshot()
}

// startedOver returns a new ACTIVE machine for a finished task. It preserves the users' changes
// (limits, snoozes and held processes), the runs with their numbering, the processes' totals of
// failures and probes, the streaks, LastFailure and TolerateStep. Retries and backoff begin again.
// The task-level check loses its whole state, including its counters. The last run of a process
// keeps its verdicts, which ephemeralUp uses until the next run. The result shares its runs with m
// and has no valid index, so it is good only for calling Snapshot.
func (m *Machine) startedOver(at Instant) *Machine {
	next := New(m.task)
	next.at = at
	next.head = head{
		ID:             m.ID,
		Name:           m.Name,
		Records:        m.Records + 1,
		TaskState:      Active,
		Since:          at,
		Created:        m.Created,
		Supervisor:     m.Supervisor,
		PreviousKill:   m.Kill,
		Resized:        m.Resized,
		Snoozes:        m.Snoozes,
		LastFailure:    m.LastFailure,
		SkippedFailure: m.SkippedFailure,
	}
	if m.Kill.forShutdown() {
		next.Undo = m.Undo
		next.UndoneTask = m.UndoneTask
	}
	next.unknownType = m.unknownType
	for i := range m.procs {
		old, p := &m.procs[i], &next.procs[i]
		p.history = old.history
		p.prunedOOMKills = old.prunedOOMKills
		p.runs = old.runs
		p.undoRuns = old.undoRuns
		p.awaitsUndoRun = old.awaitsUndoRun
		p.failedRuns = old.failedRuns
		p.streak = old.streak
		p.heldBy = old.heldBy
		p.exhausted = old.exhausted
		if old.stepRule == TolerateStep {
			p.stepRule = TolerateStep
		}
	}
	return next
}

// copyForRewrite returns a deep copy of m that can be changed, and whose snapshot has the next
// sequence number.
func (m *Machine) copyForRewrite() (*Machine, error) {
	records, err := m.Snapshot()
	if err != nil {
		return nil, err
	}
	next := New(m.task)
	for _, r := range records {
		if err := next.Apply(m.at, r); err != nil {
			return nil, err
		}
	}
	next.Records++
	return next, nil
}

// markUndone stores the note of an undo, and gives TolerateStep to the processes that are steps in
// old.
func (m *Machine) markUndone(old *Machine, note, failedTask string) {
	m.Undo = note
	m.UndoneTask = failedTask
	for i := range m.procs {
		m.procs[i].awaitsUndoRun = old.procs[i].runs > 0
		if old.procs[i].hasSucceeded() {
			m.procs[i].stepRule = TolerateStep
		}
	}
}
