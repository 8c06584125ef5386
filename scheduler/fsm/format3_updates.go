package fsm

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
)

// These are the rules of sla_aware up to format 3; see format3_stops.go. The update waits while too
// few instances are ready. Instances in flight have their own deadlines. Others may never become
// ready, so that wait has a deadline too.

// chooseNextFormat3 reports whether an update may start on another instance, before PacedFormat.
func (ap *applier) chooseNextFormat3(key Key, u *Update, budget *allowance) bool {
	job := ap.Jobs[key]
	if ap.isCoordinated(job) {
		return ap.chooseCoordinatedInstance(key, u)
	}
	if c := job.UpdateConfig(); c.SLAAware && !c.Overlap {
		return ap.chooseNextInstance(key, u, budget)
	}
	return true
}

// chooseNextInstance reports whether the job's sla_policy lets the update start on another
// instance. While no ready instance may be stopped, it moves an unready one to the front.
func (ap *applier) chooseNextInstance(key Key, u *Update, budget *allowance) bool {
	job := ap.Jobs[key]
	slot := Slot{key, u.Order[u.Next]}
	if !ap.instanceReady(slot) {
		return true
	}
	if !budget.known {
		budget.known = true
		budget.remaining = ap.spareInstances(job, ap.now)
		if u.InFlight == 0 && u.BlocksRollback(job, slot.Instance) { // the policy is for the instances that stay
			needed, wanted := ap.requiredInstances(job)
			policy := job.SLAPolicy()
			budget.remaining += needed - policy.MinAvailable(wanted-1)
		}
		if u.IsRollingBack() {
			budget.remaining += ap.restoredButUnready(job, u)
		}
	}
	if budget.remaining > 0 {
		budget.remaining--
		return true
	}
	next := slices.IndexFunc(u.Waiting(), func(i int) bool { return !ap.instanceReady(Slot{key, i}) })
	if next < 0 {
		ap.scheduleSLARetry(slot, u)
		return false
	}
	u.moveToFront(next)
	return true
}

// moveToFront swaps the next instance with the one that is offset places behind it.
func (u *Update) moveToFront(offset int) {
	u.Order = slices.Clone(u.Order)
	u.Order[u.Next], u.Order[u.Next+offset] = u.Order[u.Next+offset], u.Order[u.Next]
}

// restoredButUnready returns the number of rolled-back instances whose checks pass, but that
// spareInstances does not count because a process keeps failing. The old version will not
// recover, so the rollback must not wait for them.
func (ap *applier) restoredButUnready(job *Job, u *Update) int {
	n := 0
	minAge := time.Duration(job.SLAPolicy().Duration)
	for i := range job.Size {
		inst := ap.Instances[Slot{job.Key, i}]
		t := ap.Tasks[inst.Task]
		isRestored := ap.MeetsWatchCondition(t) && t.Revision != u.Revision && !inst.IsInFlight()
		if !isRestored || !t.HasProcessFailures() {
			continue
		}
		counted := t.Ready() && ap.now.Sub(t.Since()) >= minAge
		if !counted && ap.now.Sub(t.Ran) >= minAge {
			n++
		}
	}
	return n
}

// allowance is how many more ready instances an update may stop in one step.
type allowance struct {
	known     bool // left is computed lazily
	remaining int
}

// scheduleSLARetry arranges for the update to continue when another instance has been RUNNING
// for the duration of the sla_policy, or to fail at blockedUntil. The earlier time becomes the
// deadline of the waiting task, which gives it a timer.
func (ap *applier) scheduleSLARetry(slot Slot, u *Update) {
	job := ap.Jobs[slot.Job]
	var next time.Time
	if minAge := time.Duration(job.SLAPolicy().Duration); minAge > 0 {
		next = ap.nextMaturity(job, ap.now, minAge)
	}
	if u.InFlight == 0 {
		if u.Blocked.IsZero() {
			u.Blocked = ap.now
		}
		if limit := u.blockedUntil(job); next.IsZero() || limit.Before(next) {
			next = limit
		}
	}
	if t := *ap.Tasks[ap.Instances[slot].Task]; !next.Equal(t.Until) {
		t.Until = next
		ap.putTask(t.ID, &t)
	}
}

// blockedUntil returns the latest time at which an instance that started at Blocked would count
// toward the sla_policy.
func (u *Update) blockedUntil(job *Job) time.Time {
	return u.Blocked.Add(time.Duration(job.UpdateConfig().StartTimeout)).Add(time.Duration(job.SLAPolicy().Duration))
}

// failBlocked fails the update of a job if its sla_policy has blocked it for too long.
func (ap *applier) failBlocked(job *Job) {
	if u := job.Update; u == nil || u.Blocked.IsZero() || ap.now.Before(u.blockedUntil(job)) {
		return
	}
	if reason := ap.explainShortage(job, ap.now); reason != "" {
		if ap.Format < WordingFormat {
			reason = ap.legacyShortage(job, ap.now)
		}
		ap.failUpdate(job.Key, ap.message(wording.BlockedTimeout, job.UpdateConfig().StartTimeout, reason))
	}
}

// clearUpdateWaits hands the updates that wait under the rules of format 3 to the leader.
func (ap *applier) clearUpdateWaits() {
	for key, job := range ap.Jobs {
		if job.Update == nil {
			continue
		}
		u := *job.Update
		u.Awaiting = false
		u.Blocked = time.Time{}
		ap.setUpdate(key, &u)
	}
}
