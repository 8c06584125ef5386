package fsm

// This file has the stored part of the floor; see leader/update_floor.go.

// FailsToServe reports whether a wanted instance that is not in flight runs the revision of its job's update,
// or an equivalent one, and does not serve. That includes the time between two tasks after an exit. It
// excludes what the revision has not caused: an instance whose task was lost or stopped and has no successor
// on a host yet, and one that the scheduler itself has unlisted for the restart budget.
func (s *State) FailsToServe(job *Job, instance int) bool {
	slot := Slot{job.Key, instance}
	inst := s.Instances[slot]
	if inst.Wanted != Runs || inst.IsInFlight() || s.ServingTask(slot).Listed() {
		return false
	}
	t := s.Tasks[inst.Task]
	if t == nil || !SameTasks(s.Config(t), job.LatestConfig()) {
		return false
	}
	switch t.Status {
	case TaskAssigned, TaskStarting, TaskThrottled:
		return true
	case TaskRunning:
		return t.Health == nil || !t.Health.Listed
	case TaskPending:
		ancestor := s.Tasks[t.Ancestor]
		hasExited := ancestor != nil && (ancestor.Status == TaskFailed || ancestor.Status == TaskFinished)
		return hasExited && ancestor.Revision == t.Revision
	}
	return false
}

// mayBeBelowFloor reports whether the leader must check the floor before a forward update succeeds.
func (s *State) mayBeBelowFloor(job *Job, u *Update) bool {
	if s.Format < FloorFormat || !u.Paced || u.IsRollingBack() || !u.GivesRevisionToAny() {
		return false
	}
	for i := range u.To {
		if s.FailsToServe(job, i) {
			return true
		}
	}
	return false
}

// failUnserving counts the started instances that have passed but no longer serve as failed, in the caller's
// copy of an update, so that a forced resume excuses them too.
func (ap *applier) failUnserving(job *Job, u *Update) {
	for _, i := range u.Started() {
		slot := Slot{job.Key, i}
		inst := *ap.Instances[slot]
		if !ap.FailsToServe(job, i) || job.HasFailed(&inst) {
			continue
		}
		inst.Failures = job.UpdateConfig().MaxPerInstanceFailures + 1
		ap.Instances[slot] = &inst
		u.Failed++
	}
}
