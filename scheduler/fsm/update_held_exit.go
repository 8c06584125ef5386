package fsm

import (
	"maps"
	"slices"
	"time"
)

// A hold can last for start_timeout, and without limit during a pause. The instance must not stay down for that
// long if its old task exits. So it gets another task of its old revision, as it would outside the update:
//
//	#1 RUNNING, revision 1   #2 PENDING, revision 2   the instance is held
//	#1 FAILED                #2 PENDING               settle calls replaceHeldTask
//	#3 PENDING, revision 1   #4 PENDING               #4 is #2 with a new Number
//	#3 RUNNING               #4 PENDING               as in the first line
//
// All rules for overlaps recognize the predecessor by a Number below Instance.First. The pending task is therefore
// renumbered. It keeps its ID, its age and its deadline, so start_timeout continues. The old revision's exits
// cause a backoff, but never count against the update.

// wasPlaced reports whether an instance is wanted and has had a host, so that its old revision is worth keeping even
// while no task of it runs.
func (s *State) wasPlaced(slot Slot) bool {
	inst := s.Instances[slot]
	t := s.Tasks[inst.Task]
	return inst.Wanted == Runs && t != nil && (t.Agent != "" || s.PlacedAncestor(t) != nil)
}

// isOldTaskOfHold reports whether a task precedes the pending one of a held instance, and is replaced if it exits.
func (s *State) isOldTaskOfHold(t *Task) bool {
	inst := s.Instances[t.Slot()]
	return s.Format >= HeldExitFormat && inst != nil && inst.Held && t.Number < inst.First
}

// recordHeldExit gives inst, the caller's copy of a held instance, the backoff and the agent to avoid that follow
// from the exit of its old task.
func (ap *applier) recordHeldExit(inst *Instance, t *Task, previous Status, r Reported) {
	old := Instance{ShortRuns: inst.ShortRuns}
	ap.attributeExit(&old, t, previous, r)
	inst.ShortRuns = old.ShortRuns
	inst.After = old.After
	inst.Avoid = old.Avoid
}

// LacksOldTask reports whether an instance is held, and has no active task other than the one that awaits a host.
func (s *State) LacksOldTask(slot Slot, active []*Task) bool {
	if s.Format < HeldExitFormat || len(active) != 1 {
		return false
	}
	t := active[0]
	return t.IsPending() && s.IsHeld(t) && s.Jobs[slot.Job].Update.PreviousRevision(slot.Instance) > 0
}

// replaceHeldTask creates a task of the old revision for an instance that LacksOldTask, and orders it before
// the pending one.
func (ap *applier) replaceHeldTask(job *Job, pending *Task) {
	slot := pending.Slot()
	ap.queueTask(ap.newOldTask(job, pending, job.Update.PreviousRevision(slot.Instance), pending.Ancestor))

	inst := *ap.Instances[slot]
	inst.After = time.Time{} // the old task has that deadline now, and it must not extend start_timeout
	ap.Instances[slot] = &inst
}

// newOldTask is newTask for the predecessor of next, which it renumbers. If both have the same ancestor, the result
// also comes between them.
func (ap *applier) newOldTask(job *Job, next *Task, revision int, ancestor string) *Task {
	slot := next.Slot()
	old := ap.newTask(job, slot, revision, ancestor)
	if last := ap.Tasks[ancestor]; last != nil && last.KillReason == "" {
		old.setRestartState(RestartState{UsedGrant: last.RestartState().UsedGrant})
	}

	ap.TasksCreated++
	renumbered := *next
	renumbered.Number = ap.TasksCreated
	if next.Ancestor == ancestor {
		renumbered.Ancestor = old.ID
	}
	inst := *ap.Instances[slot]
	inst.First = renumbered.Number
	ap.Instances[slot] = &inst
	ap.putTask(renumbered.ID, &renumbered)
	return old
}

// touchHolds lets settle replace the old tasks that have exited under the rules of an earlier format.
func (ap *applier) touchHolds() {
	for _, key := range slices.Sorted(maps.Keys(ap.Jobs)) {
		if job := ap.Jobs[key]; job.Update != nil {
			for _, i := range ap.HeldInstances(job) {
				ap.touched = append(ap.touched, Slot{key, i})
			}
		}
	}
}
