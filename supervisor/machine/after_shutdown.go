package machine

import (
	"errors"
	"slices"
)

// EndedByShutdown reports whether the task was stopped only because the host shut down, so that it
// waits to be resumed.
func (s *State) EndedByShutdown() bool {
	return s.State == Killed && s.Kill != nil && s.Kill.Shutdown
}

// The methods in this file return records that replace the whole journal of a finished task; see
// Snapshot. None of them changes m.

// AfterShutdown returns the records with which a task that was ended by a shutdown starts again.
// The plan starts from its beginning, because the finalizers may have undone results of the earlier
// processes. Kept are the users' changes (limits, held processes), the history, the numbering of the
// runs, and TolerateStep.
func (m *Machine) AfterShutdown(at Instant) ([]Record, error) {
	if s := m.State(); !s.EndedByShutdown() {
		return nil, errNotShutDown
	}
	return m.StartOver(at)
}

var errNotShutDown = errors.New("restart the task: it was not stopped by a host shutdown")

// AfterBoot is AfterShutdown for a host that has really been down. In a task with a restart policy,
// the steps get RetryStep.
func (m *Machine) AfterBoot(at Instant) ([]Record, error) {
	if s := m.State(); !s.EndedByShutdown() {
		return nil, errNotShutDown
	}
	next := m.startedOver(at)
	retries := slices.ContainsFunc(m.task.Processes, HasRestartPolicy)
	for i := range m.procs {
		old, p := &m.procs[i], &next.procs[i]
		if retries && p.stepRule == "" && old.hasSucceeded() && !m.continuesAfterFailure(old) {
			p.stepRule = RetryStep
		}
	}
	return next.Snapshot()
}

// StartOver is like AfterShutdown for any finished task, whatever its result.
func (m *Machine) StartOver(at Instant) ([]Record, error) {
	if !m.terminal() {
		return nil, errNotFinished
	}
	return m.startedOver(at).Snapshot()
}

var errNotFinished = errors.New("the task has not finished")

// AfterUndo is StartOver for a task whose replacement has failed. Its steps get TolerateStep. note is a
// sentence that explains the undo.
func (m *Machine) AfterUndo(at Instant, note string) ([]Record, error) {
	if !m.terminal() {
		return nil, errNotFinished
	}
	next := m.startedOver(at)
	next.markUndone(m, note)
	return next.Snapshot()
}

// Reinstate is AfterUndo in two parts: the task stays finished, but waits to be resumed as if a
// shutdown had stopped it.
func (m *Machine) Reinstate(note string) ([]Record, error) {
	if m.TaskState != Killed || m.Kill == nil {
		return nil, errors.New("the task was not stopped")
	}
	next, err := m.copyForRewrite()
	if err != nil {
		return nil, err
	}
	next.Kill.Shutdown = true
	next.markUndone(m, note)
	return next.Snapshot()
}

// KeepEnded returns the records with which a task that was ended by a shutdown stays ended,
// because it was stopped afterward. reason may be empty.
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

// restarted returns the machine of a finished task after it has started over.
func (m *Machine) startedOver(at Instant) *Machine {
	next := New(m.task)
	next.at = at
	next.head = head{
		ID: m.ID, Name: m.Name, Records: m.Records + 1, TaskState: Active, Since: at, Created: m.Created,
		Supervisor: m.Supervisor, PreviousKill: m.Kill, Resized: m.Resized, Snoozes: m.Snoozes,
		LastFailure: m.LastFailure, SkippedFailure: m.SkippedFailure,
	}
	if m.Kill.forShutdown() {
		next.Undo = m.Undo
	}
	next.unknownType = m.unknownType
	for i := range m.procs {
		old, p := &m.procs[i], &next.procs[i]
		p.history = old.history
		p.runs = old.runs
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

// successor returns a copy of m whose snapshot can follow m's last record.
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

// markUndone gives TolerateStep to the processes that have succeeded in old.
func (m *Machine) markUndone(old *Machine, note string) {
	m.Undo = note
	for i := range m.procs {
		if old.procs[i].hasSucceeded() {
			m.procs[i].stepRule = TolerateStep
		}
	}
}
