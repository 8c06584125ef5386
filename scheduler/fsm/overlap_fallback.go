package fsm

import "time"

// The new task of an overlap may never serve, as after a typo in a constraint. The instance then depends on its
// old task for start_timeout, and without limit after a pause, an abort, or a failure without a rollback. So while
// the new task does not serve, an old task that has exited is replaced, in the same way as during a hold
// (update_held_exit.go):
//
//	#1 RUNNING, revision 1   #2 STARTING, revision 2   the overlap has begun
//	#1 FAILED                #2 STARTING               settle calls replaceFallbackTask
//	#3 PENDING, revision 1   #4 STARTING               #4 is #2 with a new Number
//	#3 RUNNING               #4 RUNNING                once #4 has passed its watch, #3 is killed
//
// Unlike a hold, an overlap can outlast its update, and the tasks of both revisions may keep exiting. The instance
// therefore stores the old revision and its backoff in a Fallback. Only an update that rolls forward creates one.
// In a drain or a restart, both tasks are equal, and in a rollback, the old revision has failed.
//
// The leader gives the new task the first choice of capacity (leader/overlap_fallback.go). A later update or a
// rollback stops a replacement that does not serve (overlap_fallback_stop.go).

// Fallback is the old revision of an overlap, with the failure history of its tasks. Like an Instance, it is
// replaced instead of modified.
type Fallback struct {
	Revision int `json:"revision"`

	// Task is the ID of the last task of Revision that has exited during the overlap, or "".
	Task string `json:"task,omitempty"`

	// These are for the tasks of Revision what the fields of Instance are for the new task.

	ShortRuns int       `json:"short,omitempty"`
	After     time.Time `json:"after,omitzero"`
	Avoid     string    `json:"avoid,omitempty"`
}

// endOverlap ends the overlap or hold in a copy of an instance.
func (inst *Instance) endOverlap() {
	inst.Overlap = false
	inst.Held = false
	inst.Fallback = nil
}

// IsFallbackTask reports whether t is an old task of an instance with a Fallback. inst may be nil.
func (inst *Instance) IsFallbackTask(t *Task) bool {
	return inst != nil && inst.Fallback != nil && t.Number < inst.First && t.Revision == inst.Fallback.Revision
}

// FailureHistoryOf returns the instance whose ShortRuns, After and Avoid apply to one of its tasks. For the old
// task of an overlap, the result has only those fields.
func (s *State) FailureHistoryOf(t *Task) *Instance {
	inst := s.Instances[t.Slot()]
	if !inst.IsFallbackTask(t) {
		return inst
	}
	return &Instance{ShortRuns: inst.Fallback.ShortRuns, After: inst.Fallback.After, Avoid: inst.Fallback.Avoid}
}

// PrecedesStart reports whether an ancestor of the instance's newest task is from before the instance was last
// started, restarted or updated. replaceFallbackTask raises First above the earlier tasks of the new revision too.
func (inst *Instance) PrecedesStart(ancestor *Task) bool {
	isEarlierTry := inst.Fallback != nil && ancestor.Revision == inst.Revision
	return ancestor.Number < inst.First && !isEarlierTry
}

// ReliesOnFallback reports whether an instance has a Fallback, and its new task does not serve.
func (s *State) ReliesOnFallback(inst *Instance) bool {
	return inst.Fallback != nil && inst.Wanted == Runs && !s.Tasks[inst.Task].Listed()
}

// chooseFallback returns the Fallback for an update with overlap that is about to start on an instance, or nil.
// predecessor may be nil. If an earlier overlap has not produced a task that serves, its old revision stays.
func (s *State) chooseFallback(slot Slot, predecessor *Task) *Fallback {
	inst := s.Instances[slot]
	switch {
	case s.Format < FallbackFormat || s.IsRollingBack(slot.Job):
		return nil
	case s.ReliesOnFallback(inst):
		return inst.Fallback
	case predecessor == nil:
		return nil
	case inst.IsFallbackTask(predecessor):
		return inst.Fallback
	}
	return &Fallback{Revision: predecessor.Revision, ShortRuns: inst.ShortRuns}
}

// recordFallbackExit records the exit of an old task in inst, the caller's copy of its instance. The exit causes
// the usual backoff if it isUnrequested, but never counts against an update.
func (ap *applier) recordFallbackExit(inst *Instance, t *Task, previous Status, r Reported, isUnrequested bool) {
	old := Instance{ShortRuns: inst.Fallback.ShortRuns}
	if isUnrequested {
		ap.attributeExit(&old, t, previous, r)
	}
	inst.Fallback = &Fallback{Revision: t.Revision, Task: t.ID, ShortRuns: old.ShortRuns, After: old.After, Avoid: old.Avoid}
}

// LacksFallbackTask reports whether an instance ReliesOnFallback, and has no active task other than the new one.
func (s *State) LacksFallbackTask(inst *Instance, active []*Task) bool {
	if !s.ReliesOnFallback(inst) || len(active) != 1 {
		return false
	}
	t := active[0]
	return t.ID == inst.Task && t.Number >= inst.First && t.Status != TaskKilling
}

// replaceFallbackTask creates a task of the old revision for an instance that LacksFallbackTask, and orders it
// before the new one.
func (ap *applier) replaceFallbackTask(job *Job, next *Task) {
	fallback := ap.Instances[next.Slot()].Fallback
	ap.queueTask(ap.newOldTask(job, next, fallback.Revision, fallback.Task))
}

// isReturnedNewTask reports whether an active task has the new revision of an overlap, but a Number below First.
// It was considered lost when replaceFallbackTask raised First, and its host has returned since. Unless it is
// renumbered, it is killed as superseded, although it may be the only task of its revision that serves.
func (inst *Instance) isReturnedNewTask(t *Task) bool {
	isNew := inst.Fallback != nil && t.Revision == inst.Revision && t.Revision != inst.Fallback.Revision
	return isNew && t.Number < inst.First && t.KillReason == ""
}

// renumberNewTasks orders the active tasks of an overlap's new revision after its old task. Their own order stays,
// because killDuplicates chooses by it.
func (ap *applier) renumberNewTasks(slot Slot, active []*Task) {
	inst := *ap.Instances[slot]
	inst.First = ap.TasksCreated + 1
	ap.Instances[slot] = &inst
	for _, t := range active {
		if t.Revision != inst.Revision || t.KillReason != "" {
			continue
		}
		ap.TasksCreated++
		renumbered := *t
		renumbered.Number = ap.TasksCreated
		ap.putTask(t.ID, &renumbered)
	}
	ap.touched = append(ap.touched, slot)
}

// addFallbacks gives a Fallback to the overlaps that a forward update has begun in an earlier format, unless their
// old task is gone.
func (ap *applier) addFallbacks() {
	for key, job := range ap.Jobs {
		for i := range job.Size {
			slot := Slot{key, i}
			old := ap.leftoverPredecessor(job, slot)
			inst := *ap.Instances[slot]
			// A rollback returns an instance to an earlier revision, and an update gives it a later one.
			if old != nil && !inst.Held && old.Revision < inst.Revision {
				inst.Fallback = &Fallback{Revision: old.Revision}
				ap.Instances[slot] = &inst
			}
		}
	}
}
