package fsm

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
	if !inst.IsFallbackTask(t) || !s.ReliesOnFallback(inst) || inst.Fallback.Task == "" {
		return false
	}
	runs := t.Status == TaskStarting || t.Status == TaskRunning
	return runs && !t.Listed()
}

// chooseStandIn returns the task that stays instead of old, which mayBlockFix, or nil. If both tasks of an overlap
// are starting, stopping both makes the instance wait for a whole new start. A revert starts old's version anyway,
// on the capacity that old frees. So the new task of the earlier overlap can stay as a stand-in, and serve meanwhile.
//
// An update to a third version has no stand-in. An instance keeps only one earlier task, and neither of the two new
// revisions may ever serve, so that task must be of the old one.
func (s *State) chooseStandIn(old *Task, revision int) *Task {
	isRevert := revision > 0 && SameTasks(s.Config(old), s.Jobs[old.Job].Configs[revision])
	if s.Format < StandInFormat || !isRevert || s.IsRollingBack(old.Job) || s.Drains[old.Host] != nil {
		return nil
	}
	t := s.Tasks[s.Instances[old.Slot()].Task]
	if t == nil || t.Status != TaskRunning || !t.ListedUntil.IsZero() || t.HasProcessFailures() {
		return nil
	}
	return t
}

// isIdleStandIn reports whether t, which may be nil, is a stand-in that does not serve. The next update or rollback
// stops it, because it would otherwise keep the place of the old revision permanently.
func (s *State) isIdleStandIn(t *Task) bool {
	if s.Format < StandInFormat || t == nil || t.Listed() {
		return false
	}
	inst := s.Instances[t.Slot()]
	return inst.Fallback != nil && t.Number < inst.First && !inst.IsFallbackTask(t)
}

// isFreeingCapacity reports whether the job's update has killed t to begin an overlap, and t is the old task of an
// earlier overlap, or no other task of its instance serves.
func (s *State) isFreeingCapacity(t *Task) bool {
	slot := t.Slot()
	if s.Format < FallbackFormat || !s.overlapsWithoutHold(slot) || !t.isKilledForUpdate(s.Instances[slot].Revision) {
		return false
	}
	kept := s.Predecessor(slot)
	return !kept.Listed() || t.Number < kept.Number
}

// overlapsWithoutHold reports whether an instance is in an overlap that is not a hold.
func (s *State) overlapsWithoutHold(slot Slot) bool {
	inst := s.Instances[slot]
	return inst != nil && inst.Overlap && !inst.Held
}

// mayAwaitExit reports whether a pending task in flight is in an overlap, and a task of its update isFreeingCapacity.
// It waits for at most KillTimeout, so that the update ends even if that task never exits.
func (ap *applier) mayAwaitExit(t *Task) bool {
	if !ap.overlapsWithoutHold(t.Slot()) || ap.now.Sub(t.Events[0].At) >= KillTimeout {
		return false
	}
	return slices.ContainsFunc(ap.Jobs[t.Job].Update.Started(), func(i int) bool {
		return slices.ContainsFunc(ap.ActiveTasksOf(Slot{t.Job, i}), ap.isFreeingCapacity)
	})
}

// restartTimeoutsAfterKill handles the exit of a task. If that isFreeingCapacity, the pending tasks of the update's
// overlaps get their full start_timeout, as they would without an overlap. A LOST task has freed nothing: one that
// cannot be killed is lost again after each KillTimeout.
func (ap *applier) restartTimeoutsAfterKill(t *Task) {
	if t.Status == TaskLost || !ap.isFreeingCapacity(t) || ap.Jobs[t.Job].Update == nil {
		return
	}
	for _, i := range ap.Jobs[t.Job].Update.Started() {
		if other := (Slot{t.Job, i}); ap.overlapsWithoutHold(other) {
			ap.restartStartTimeout(ap.Tasks[ap.Instances[other].Task])
		}
	}
}
