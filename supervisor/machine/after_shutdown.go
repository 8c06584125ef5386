package machine

import "errors"

// EndedByShutdown says that the task was ended only because the machine went down.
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
		return nil, errors.New("begin the task anew: it was not ended by a shutdown of the machine")
	}
	n := New(m.task)
	n.at = at
	n.head = head{
		ID: m.ID, Name: m.Name, Records: m.Records + 1, Stage: Active, Since: at, Created: m.Created,
		Supervisor: m.Supervisor, Back: m.Kill, Resized: m.Resized, Snoozes: m.Snoozes,
	}
	n.unknown = m.unknown
	for i := range m.procs {
		was, p := &m.procs[i], &n.procs[i]
		p.history, p.runs, p.failed, p.heldBy = was.history, was.runs, was.failed, was.heldBy
	}
	return n.Snapshot()
}

// Stay returns the records with which a task that was ended by a shutdown stays ended,
// because somebody has killed it afterwards. They replace the whole journal, as those of
// AfterShutdown do. Stay does not change m.
func (m *Machine) Stay(Instant) ([]Record, error) {
	if s := m.State(); !s.EndedByShutdown() {
		return nil, errors.New("keep the task ended: it was not ended by a shutdown of the machine")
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
