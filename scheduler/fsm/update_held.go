package fsm

import "time"

// Stopping a task is pointless while its replacement could not be placed; the leader decides that
// (leader/update_room.go). But the update cannot simply wait, because only a pending task keeps offers coming, tells an
// autoscaler what is needed, and fails its instance at start_timeout.
//
// So the update starts on such an instance as in an overlap, but never places the new task. The
// instance is then held (Instance.Held). It fails, and counts toward max_failures, exactly as if its
// old task had been stopped.
//
// For example, a revision requires 16 CPUs, and the largest host has 8:
//
//	0:00  the update starts on instance 0; its task #1 keeps running, and #2 is PENDING (holdInstance)
//	4:00  a host with 32 CPUs joins; #1 and #2 are killed (releaseInstance)
//	4:05  #1 has exited, and #3 is placed on the new host, where an earmark has kept capacity for it
//
// Without that host, the instance would have failed at 10:00, and the rollback would have kept #1.
//
// A hold ends in one of these ways:
//
//	there is capacity          the instance is released: both tasks are killed, and
//	                           settle creates a new one after the old one has exited
//	the update succeeds        the same, because every instance must get the revision
//	the update is rolled back  the old task is restored, as after any overlap
//	the update ends otherwise  the instance returns to its old task and revision
//
// It does not end with the old task, which is replaced if it exits (update_held_exit.go). The sla_policy
// may delay the release (leader/update_held_blocked.go).
//
// Invariant: the newest task of a held instance is not placed, so its two revisions never run at once.

// IsHeld reports whether a pending task must not be placed, because it is the new task of a held instance.
func (s *State) IsHeld(t *Task) bool {
	inst := s.Instances[t.Slot()]
	return inst != nil && inst.Held && !s.isOldTaskOfHold(t)
}

// HeldInstances returns the held instances of a job, those in flight first.
func (s *State) HeldInstances(job *Job) []int {
	var inFlight, others []int
	for i := range job.Size {
		switch inst := s.Instances[Slot{job.Key, i}]; {
		case !inst.Held:
		case inst.IsInFlight():
			inFlight = append(inFlight, i)
		default:
			others = append(others, i)
		}
	}
	return append(inFlight, others...)
}

// holdInstance is updateInstance for an instance that keeps its old revision for now, if it has run that. Its task
// need not be running: it may be starting, in a backoff, or about to be replaced.
func (ap *applier) holdInstance(slot Slot, revision int) {
	const overlap = true
	old := ap.Instances[slot]
	keepsOldRevision := ap.Format >= HeldExitFormat && revision > 0 && ap.wasPlaced(slot)
	predecessor := ap.choosePredecessor(slot)
	if t := ap.Tasks[old.Task]; predecessor == nil && keepsOldRevision && t.IsKept() {
		predecessor = t
	}
	ap.startOnInstance(slot, revision, overlap, predecessor)

	inst := *ap.Instances[slot]
	isRestored := inst.First <= ap.TasksCreated
	if keepsOldRevision && !isRestored {
		inst.Overlap = true
		inst.ShortRuns = old.ShortRuns
		inst.Avoid = old.Avoid
	}
	inst.Held = inst.Overlap
	inst.Fallback = nil // the update has the old revision
	ap.Instances[slot] = &inst
}

// releaseInstance replaces both tasks of a held instance. An instance that has failed stays so.
func (ap *applier) releaseInstance(slot Slot) {
	inst := *ap.Instances[slot]
	inst.endOverlap()
	inst.First = ap.TasksCreated + 1
	if ap.Format >= HeldExitFormat { // the new revision inherits nothing from the exits of the old one
		inst.ShortRuns = 0
		inst.After = time.Time{}
		inst.Avoid = ""
		inst.Skippable = inst.Skippable && !ap.HasLiveTask(slot)
	}
	ap.Instances[slot] = &inst
	ap.killTasksFor(KillCause{Revision: inst.Revision}, ap.ActiveTasksOf(slot), updatedReason(inst.Revision))
	ap.touched = append(ap.touched, slot)
}

// cancelHold returns a held instance to its old task. settle then kills the pending one.
func (ap *applier) cancelHold(slot Slot) {
	inst := *ap.Instances[slot]
	previous := ap.Jobs[slot.Job].Update.PreviousRevision(slot.Instance)
	switch old := ap.Predecessor(slot); {
	case old != nil:
		inst.First = old.Number
		inst.Task = old.ID
		inst.Revision = old.Revision
	case ap.Format >= HeldExitFormat && previous > 0: // the old task is stopping
		inst.First = ap.TasksCreated + 1
		inst.Revision = previous
	}
	inst.endOverlap()
	ap.Instances[slot] = &inst
	ap.touched = append(ap.touched, slot)
}

// endHolds ends the holds of an update that ends with the given status, and reports whether it had any.
func (ap *applier) endHolds(job *Job, status UpdateStatus) bool {
	held := ap.HeldInstances(job)
	for _, i := range held {
		if status == RolledForward {
			ap.releaseInstance(Slot{job.Key, i})
		} else {
			ap.cancelHold(Slot{job.Key, i})
		}
	}
	return len(held) > 0
}
