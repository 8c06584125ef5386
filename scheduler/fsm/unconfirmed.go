package fsm

import "slices"

// WasUnreachable reports whether contact with a task was ever lost. A task that is being killed
// skips PARTITIONED and becomes LOST at once, so that counts too.
func (t *Task) WasUnreachable() bool {
	return slices.ContainsFunc(t.Events, func(s Step) bool { return s.Status == TaskPartitioned || (s.Status == TaskLost && t.KillReason != "") })
}

// NeedsUnconfirmedMark reports whether Apply may stop another task because of the health of t, which may
// be nil. Marking all tasks would add an event for each to every session.
func (s *State) NeedsUnconfirmedMark(t *Task) bool {
	if s.Format < PacedFormat || t == nil || t.Status != TaskRunning {
		return false
	}
	isCanary := s.Format >= UnknownFormat && s.Jobs[t.Job].IsPausedAfterCanaries() && s.runsNewVersion(t)
	return isCanary || (s.Instances[t.Slot()] != nil && s.IsOnWatch(t.Slot()))
}

// markUnconfirmed sets Task.Unconfirmed if Apply depends on the task, which may be nil.
func (ap *applier) markUnconfirmed(old *Task) {
	if !ap.NeedsUnconfirmedMark(old) {
		return
	}
	t := *old
	t.Unconfirmed = true
	ap.putTask(t.ID, &t)
	ap.delta.Unconfirmed = append(ap.delta.Unconfirmed, t.ID)
}
