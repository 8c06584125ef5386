package core

import (
	"fmt"
	"slices"
	"time"
)

// An update with sla_aware waits while too few instances serve. Those in flight have limits of
// their own. Others may never serve again, so the wait for them has a limit, too.

// choose reports whether the sla_policy of a job lets the update begin with another instance.
// While it allows none that serves to be taken down, another one comes first.
func (f *fold) choose(key Key, u *Update, count *allowance) bool {
	job, slot := f.Jobs[key], Slot{key, u.Order[u.Next]}
	if !f.serving(slot) {
		return true
	}
	if !count.known {
		count.known, count.left = true, f.spare(job, f.now)
		if u.Flight == 0 && u.inTheWay(job, slot.Instance) { // the policy is for the instances that stay
			needed, wanted := f.needed(job)
			policy := job.sla()
			count.left += needed - policy.Needed(wanted-1)
		}
	}
	if count.left > 0 {
		count.left--
		return true
	}
	next := slices.IndexFunc(u.Order[u.Next:], func(i int) bool { return !f.serving(Slot{key, i}) })
	if next < 0 {
		f.chooseLater(slot, u)
		return false
	}
	u.Order = slices.Clone(u.Order)
	u.Order[u.Next], u.Order[u.Next+next] = u.Order[u.Next+next], u.Order[u.Next]
	return true
}

// allowance is how many more serving instances an update may take down in one step.
type allowance struct {
	known bool // it is counted when it is first needed
	left  int
}

// chooseLater has the update go on when another instance has been RUNNING for as long as the
// sla_policy wants, or fail at blockedUntil. The earlier time becomes the limit of a task that has
// to wait, so it has a timer.
func (f *fold) chooseLater(slot Slot, u *Update) {
	job := f.Jobs[slot.Job]
	var next time.Time
	if long := time.Duration(job.sla().Duration); long > 0 {
		next = f.matures(job, f.now, long)
	}
	if u.Flight == 0 {
		if u.Blocked.IsZero() {
			u.Blocked = f.now
		}
		if limit := u.blockedUntil(job); next.IsZero() || limit.Before(next) {
			next = limit
		}
	}
	if t := *f.Tasks[f.Instances[slot].Task]; !next.Equal(t.Until) {
		t.Until = next
		f.put(t.ID, &t)
	}
}

// blockedUntil returns when an instance would serve that had begun to start at Blocked, and taken
// as long as it may.
func (u *Update) blockedUntil(job *Job) time.Time {
	return u.Blocked.Add(time.Duration(job.settings().StartTimeout)).Add(time.Duration(job.sla().Duration))
}

// failBlocked fails the update of a job if its sla_policy has blocked it for too long.
func (f *fold) failBlocked(job *Job) {
	if u := job.Update; u == nil || u.Blocked.IsZero() || f.now.Before(u.blockedUntil(job)) {
		return
	}
	if why := f.shortage(job, f.now); why != "" {
		f.failUpdate(job.Key, fmt.Sprintf("no instance of the job could be taken down within %s (start_timeout): %s", job.settings().StartTimeout, why))
	}
}
