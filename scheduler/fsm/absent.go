package fsm

import (
	"maps"
	"slices"
)

// Only a job with instances: all starts its Absent instances again (every_host.go). A job that stops
// being one, as in a rollback, must not keep any, or it would run fewer instances than it has.
// Formats 1 and 2 allowed that, so an upgrade repairs it.

// absentSlots returns the Absent instances of a job.
func (s *State) absentSlots(job *Job) (slots []Slot) {
	for i := range job.Size {
		if slot := (Slot{job.Key, i}); s.IsAbsent(slot) {
			slots = append(slots, slot)
		}
	}
	return slots
}

// revertAbsent restores the instances that became Absent during an update to instances: all
// that did not complete. The update was charged for their quota all along.
func (ap *applier) revertAbsent(job *Job, u *Update) {
	for _, slot := range ap.absentSlots(job) {
		if revision := u.PreviousRevision(slot.Instance); revision > 0 {
			ap.startInstance(slot, revision)
		} else {
			ap.stopAbsent(slot)
		}
	}
}

// stopAbsent marks an Absent instance as Stopped. A restart gives it the job's configuration.
func (ap *applier) stopAbsent(slot Slot) {
	ap.Instances[slot] = &Instance{Wanted: Stopped, Task: ap.Instances[slot].Task}
	ap.touched = append(ap.touched, slot)
}

// repairAbsent removes the Absent instances that older formats left in other jobs. It starts as
// many as the quota allows and stops the rest. It starts none in a job without a wanted instance,
// because a kill left no trace in Absent ones.
func (ap *applier) repairAbsent() {
	for _, key := range slices.Sorted(maps.Keys(ap.Jobs)) {
		job := ap.Jobs[key]
		if job.Update != nil || job.RunsEverywhere() { // endUpdate handles the former
			continue
		}
		slots := ap.absentSlots(job)
		start := 0
		if len(slots) > 0 && job.Cron == nil && ap.HasWantedInstance(job) {
			start = ap.InstancesWithinQuota(job, len(slots))
		}
		for _, slot := range slots[:start] {
			ap.startInstance(slot, 0)
		}
		for _, slot := range slots[start:] {
			ap.stopAbsent(slot)
		}
	}
}

// restartAbsent restarts a job whose instances are all Absent. It applies in every format,
// because releases with format 2 panic on this event.
func (ap *applier) restartAbsent(job *Job) *RejectedError {
	slots := ap.absentSlots(job)
	if job.RunsEverywhere() {
		slots = slots[:1] // applyHostCount adds the others
	}
	if rejection := ap.CheckQuota(job.Key, QuotaUsage(job.Configs[job.Revision]).Times(len(slots))); rejection != nil {
		return rejection
	}
	for _, slot := range slots {
		ap.startInstance(slot, 0)
	}
	return nil
}
