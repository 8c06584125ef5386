package fsm

// markSkippable lets an update skip an instance in flight that has lost its last task, just like one that
// had no host before its turn. previous is the status of the task before it was lost.
func (ap *applier) markSkippable(lost *Task, previous Status) {
	inst := *ap.Instances[lost.Slot()]
	if ap.Format < HostFaultFormat || !inst.IsInFlight() || inst.Wanted != Runs || ap.HasLiveTask(lost.Slot()) {
		return
	}
	inst.Skippable = true
	if previous == TaskPartitioned { // the time in which nobody knew does not count toward start_timeout
		inst.Updating = ap.now
	}
	ap.Instances[lost.Slot()] = &inst
	u := *ap.Jobs[lost.Job].Update
	u.Paced = true
	ap.setUpdate(lost.Job, &u)
	ap.delta.UpdatesAwaiting = append(ap.delta.UpdatesAwaiting, lost.Job)
}

// leaderEndsUpdate reports whether Apply must not end an update by itself when no instance is
// waiting or in flight. An instance without capacity may yet be placed, skips may hide a failure
// (skipsHideFailure), the update NeedsVerdict or mayBeBelowFloor, or the leader may be about to fail it
// because it LosesHosts.
func (s *State) leaderEndsUpdate(job *Job, u *Update) bool {
	if len(u.NoCapacity) > 0 {
		return true
	}
	if u.IsRollingBack() {
		return false
	}
	mayHideFailure := s.Format >= CapacitySkipFormat && len(u.Skipped) > 0 && u.HasUnexcusedFailures()
	return mayHideFailure || u.NeedsVerdict() || u.LosesHosts() || s.mayBeBelowFloor(job, u)
}
