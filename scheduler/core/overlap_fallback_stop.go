package core

import "slices"

// An update or a rollback that finds an instance in an overlap stops the replacement of its old task
// (overlap_fallback.go), unless that serves. The next task is created at once, because there may be spare capacity.
// If there is none, it stays pending until the exit, and that time must not count against its start_timeout.

// mayBlockFix reports whether t, which may be nil, has replaced the old task of an overlap, and runs without serving,
// while the new task does not serve either. It may never become ready, and occupy the only capacity for a fix. So the
// next update or rollback stops it, even one to the same revision. After an update, the Fallback stays, and gets
// another task once the fix has had the first choice.
func (s *State) mayBlockFix(t *Task) bool {
	if t == nil {
		return false
	}
	inst := s.Instances[t.Slot()]
	if !inst.isFallbackTask(t) || !s.reliesOnFallback(inst) || inst.Fallback.Task == "" {
		return false
	}
	runs := t.Status == TaskStarting || t.Status == TaskRunning
	return runs && !t.Listed()
}

// isFreeingCapacity reports whether the job's update has killed t to begin an overlap, and t is the old task of an
// earlier overlap, or no other task of its instance serves.
func (s *State) isFreeingCapacity(t *Task) bool {
	slot := t.Slot()
	if s.Format < fallbackFormat || !s.overlapsWithoutHold(slot) || t.KillReason != updatedReason(s.Instances[slot].Revision) {
		return false
	}
	kept := s.predecessor(slot)
	return !kept.Listed() || t.Number < kept.Number
}

// overlapsWithoutHold reports whether an instance is in an overlap that is not a hold.
func (s *State) overlapsWithoutHold(slot Slot) bool {
	inst := s.Instances[slot]
	return inst != nil && inst.Overlap && !inst.Held
}

// mayAwaitExit reports whether a pending task in flight is in an overlap, and a task of its update isFreeingCapacity.
// It waits for at most killTimeout, so that the update ends even if that task never exits.
func (ap *applier) mayAwaitExit(t *Task) bool {
	if !ap.overlapsWithoutHold(t.Slot()) || ap.now.Sub(t.Events[0].At) >= killTimeout {
		return false
	}
	return slices.ContainsFunc(ap.Jobs[t.Job].Update.started(), func(i int) bool {
		return slices.ContainsFunc(ap.ActiveTasksOf(Slot{t.Job, i}), ap.isFreeingCapacity)
	})
}

// restartTimeoutsAfterKill handles the exit of a task. If that isFreeingCapacity, the pending tasks of the update's
// overlaps get their full start_timeout, as they would without an overlap. A LOST task has freed nothing: one that
// cannot be killed is lost again after each killTimeout.
func (ap *applier) restartTimeoutsAfterKill(t *Task) {
	if t.Status == TaskLost || !ap.isFreeingCapacity(t) || ap.Jobs[t.Job].Update == nil {
		return
	}
	for _, i := range ap.Jobs[t.Job].Update.started() {
		if other := (Slot{t.Job, i}); ap.overlapsWithoutHold(other) {
			ap.restartStartTimeout(ap.Tasks[ap.Instances[other].Task])
		}
	}
}
