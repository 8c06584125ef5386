package machine

import "errors"

// EndedByShutdown reports whether the task was stopped only because the host shut down.
func (s *State) EndedByShutdown() bool {
	return s.State == Killed && s.Kill != nil && s.Kill.Shutdown
}

// AfterShutdown returns the records with which a task that was ended by a shutdown starts again
// after the boot. They replace the whole journal; see Snapshot. The plan starts from its
// beginning, because the finalizers may have undone results of the earlier processes. Kept
// are the users' changes (limits, held processes), the history, and the numbering of the
// runs. AfterShutdown does not change m.
func (m *Machine) AfterShutdown(at Instant) ([]Record, error) {
	if s := m.State(); !s.EndedByShutdown() {
		return nil, errors.New("restart the task: it was not stopped by a host shutdown")
	}
	return m.StartOver(at)
}

// StartOver is like AfterShutdown for any finished task, whatever its result.
func (m *Machine) StartOver(at Instant) ([]Record, error) {
	if !m.terminal() {
		return nil, errors.New("the task has not finished")
	}
	next := New(m.task)
	next.at = at
	next.head = head{
		ID: m.ID, Name: m.Name, Records: m.Records + 1, Stage: Active, Since: at, Created: m.Created,
		Supervisor: m.Supervisor, ShutdownKill: m.Kill, Resized: m.Resized, Snoozes: m.Snoozes,
		LastFailure: m.LastFailure, SkippedFailure: m.SkippedFailure,
	}
	next.unknownType = m.unknownType
	for i := range m.procs {
		old, p := &m.procs[i], &next.procs[i]
		p.history = old.history
		p.runs = old.runs
		p.failed = old.failed
		p.streak = old.streak
		p.heldBy = old.heldBy
		p.exhausted = old.exhausted
	}
	return next.Snapshot()
}

// KeepEnded returns the records with which a task that was ended by a shutdown stays ended,
// because a user has killed it afterward. They replace the whole journal, as those of
// AfterShutdown do. KeepEnded does not change m.
func (m *Machine) KeepEnded(Instant) ([]Record, error) {
	if s := m.State(); !s.EndedByShutdown() {
		return nil, errors.New("cannot cancel the resume: the task was not stopped by a host shutdown")
	}
	records, err := m.Snapshot()
	if err != nil {
		return nil, err
	}
	first := records[0].(Snapshot)
	first.Head.Records++
	first.Head.Kill.Shutdown = false
	records[0] = first
	return records, nil
}
