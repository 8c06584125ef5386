package fsm

import "time"

// If an update of a job with instances: all leaves more instances than hosts, those that stay pending
// for start_timeout are surplus: they are removed, and have not failed. But a count cannot tell
// them from an instance whose host is full or too small for the revision, or has yet to join. Removing
// that one would let the update stop the next, until nothing serves.
//
// So while the revision serves nowhere, no host is given up. The pending instance instead stays in
// flight for another start_timeout, once for each instance that could have been removed. The update
// thus waits for a host just as long, without stopping anything else. Only an instance that needs no
// host is removed meanwhile (countUnneeded).
//
// A removed instance has not tried the revision, so it does not count as a canary.
//
// For example, a job runs on hosts a, b and c, and its new revision excludes c. One instance is thus surplus.
// Host a is too full for the revision:
//
//	 0:00  the task of instance 0 stops on a, and its replacement is PENDING
//	10:00  start_timeout; by the count, instance 0 could be the surplus one, but the revision serves
//	       nowhere, so the instance gets an extension (Update.Extensions)
//	20:00  no extension is left, so instance 0 fails; the tasks on b and c have never stopped
//
// Had a and b taken the revision, the instance from c would have stayed PENDING, and been removed.

// lastPlacementTime is how long a task that hasWaitedForHost may still be pending.
const lastPlacementTime = 7 * time.Second

// handleSurplusTimeout handles the deadline of a pending task in flight, and reports whether its instance
// was removed or may keep waiting. Otherwise the instance has failed.
func (ap *applier) handleSurplusTimeout(old *Task) (excused bool) {
	job := ap.Jobs[old.Job]
	if !job.RunsEverywhere() {
		return false
	}
	present, removable := ap.CountPresent(job)
	surplus := min(present-job.Machines, removable)
	u := *job.Update
	inst := *ap.Instances[old.Slot()]
	keepsHosts := ap.Format >= SurplusFormat && !u.IsRollingBack()
	isUp := keepsHosts && ap.revisionIsUp(job)
	switch {
	// Each extension stands for an instance that was surplus then, even if hosts have joined since.
	case isUp && u.Extensions > 0 && removable > 0:
		u.Extensions--
	case surplus > 0 && (isUp || !keepsHosts):
	case keepsHosts && ap.now.Before(inst.startDeadline(job)): // hasWaitedForHost no longer applies
		ap.restartStartTimeout(old)
		return true
	case surplus > 0 && u.Unneeded > 0 && !inst.Held:
		u.Unneeded--
		u.Begun = max(0, u.Begun-1) // it has not tried the revision, so it was no canary
	case keepsHosts && u.Extensions < surplus:
		u.Extensions++
		ap.setUpdate(old.Job, &u)
		ap.restartStartTimeout(old)
		return true
	default:
		return false
	}
	inst.Wanted = Absent
	inst.Held = false
	ap.Instances[old.Slot()] = &inst
	ap.setUpdate(old.Job, &u)
	return true
}

// hasWaitedForHost reports whether an extension has already spent the start_timeout of a task in flight. The
// task is then removed unless it is placed at once, so that extensions do not make the update take longer.
func (s *State) hasWaitedForHost(job *Job, t *Task) bool {
	u := job.Update
	return t.IsPending() && u.Extensions > 0 && !u.IsRollingBack() && s.revisionIsUp(job)
}

// revisionIsUp reports whether some instance serves with the revision of its job's update, other than
// between two crashes.
func (s *State) revisionIsUp(job *Job) bool {
	for i := range job.Size {
		t := s.ServingTask(Slot{job.Key, i})
		if s.ServesRevision(job, i) && (!t.CrashLooping() || t.ListedUntil.IsZero()) {
			return true
		}
	}
	return false
}
