package fsm

import (
	"cmp"
	"slices"
)

// endUpdate ends an update, and moves it to the job's history. Only a successful update of all
// instances changes Job.Revision; otherwise, each instance keeps the revision that it has. Trailing
// instances that are not wanted are removed if the update shrank the job or failed to grow it.
func (ap *applier) endUpdate(key Key, status UpdateStatus, reason string) {
	hadHolds := ap.endHolds(ap.Jobs[key], status)
	job := *ap.Jobs[key]
	u := *job.Update
	u.HoldsCanceled = hadHolds && status != RolledForward && status != RolledBack
	u.setStatus(ap, key, status, reason)
	succeededUntried := status == RolledForward && !u.GivesRevisionToAny()
	ap.unproven = ap.Format >= PacedFormat && succeededUntried && !ap.tasksAreProven(&job)
	for _, i := range u.Started() {
		ap.clearUpdating(Slot{key, i})
	}
	for i := range job.Size {
		// killDuplicates does not end some overlaps during a rollback, so let it look again.
		if slot := (Slot{key, i}); ap.Format >= PacedFormat && ap.Instances[slot].Overlap {
			ap.touched = append(ap.touched, slot)
		}
	}
	isCreation := u.From == 0 && job.Revision == u.Revision
	minSize := max(1, min(u.From, u.To))
	switch {
	case status == RolledForward:
		minSize = u.To
		if !u.Partial {
			job.Revision = u.Revision
		}
	case u.From == 0 && !isCreation: // the job was scaled to 0
		minSize = 0
	case status == RolledBack:
		minSize = cmp.Or(u.From, u.To)
	}
	if ap.Format >= AbsentFormat && !job.Configs[job.Revision].Job.Everywhere {
		ap.revertAbsent(&job, &u)
	}
	for ; job.Size > minSize && ap.Instances[Slot{key, job.Size - 1}].Wanted != Runs; job.Size-- {
		ap.touched = append(ap.touched, Slot{key, job.Size - 1})
	}
	u.Order = nil
	u.Before = nil
	u.Reserving = false
	job.Update = nil
	job.addPastUpdate(&u)
	ap.recordResult(&job, &u)
	ap.Jobs[key] = &job
	if ap.jobs[key] == nil && (isCreation || !ap.outlastsTasks(&job)) { // the job has no tasks
		ap.deleteJob(&job)
	} else {
		ap.pruneConfigs(key)
	}
}

// addPastUpdate appends a finished update to the history in the caller's copy of a job.
func (j *Job) addPastUpdate(u *Update) {
	j.RecentUpdates = append(slices.Clone(j.RecentUpdates[max(0, len(j.RecentUpdates)-maxPastUpdates+1):]), u)
}
