package machine

// FoldTaskState is Fold for a journal whose records about processes cannot be folded, as when
// task.json is damaged. It folds only what leads to the task's end (see the diagram at head), so m
// learns whether, when and why the task has finished, but has no runs. It must be given every entry
// of the journal, and m is then only fit for reading.
func (m *Machine) FoldTaskState(e Entry) error {
	var err error
	switch r := e.Record.(type) {
	case Created, Attached, KillRequested, Cleaning, Finalizing, Clearing, Cleared, Finished:
		err = m.Apply(e.At, r)
	case Snapshot:
		err = m.Apply(e.At, Snapshot{Format: r.Format, Head: r.Head.taskState(), At: r.At})
	}
	m.Records = e.Seq
	return err
}

// taskState returns the fields that describe the task's end. Others may refer to processes or checks.
func (h head) taskState() head {
	return head{
		ID:         h.ID,
		Name:       h.Name,
		TaskState:  h.TaskState,
		Since:      h.Since,
		Created:    h.Created,
		Supervisor: h.Supervisor,
		Kill:       h.Kill,
		Result:     h.Result,
		Reason:     h.Reason,
		Clearing:   h.Clearing,
		Empty:      h.Empty,
	}
}
