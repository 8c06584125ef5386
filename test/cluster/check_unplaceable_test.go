package cluster

import (
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// This file checks that a revision without a host does not take a service down. It judges by the
// processes, because the scheduler may have stopped wanting the instances that it has lost.

// checkRestored checks that the rollback of a revision that was never placed has restored as many
// instances as served before.
func (h *history) checkRestored(j *job, u *deployment, at time.Time) {
	wasPaused := u.resumes > 0 // "A pause does not extend this" (scheduler/placement.md)
	if wasPaused || h.hasInterference(j, u) || h.narrowsHosts(j, u) {
		return
	}
	before, after := map[int]bool{}, map[int]bool{}
	for _, t := range h.tasks {
		if t.Job != j.Key {
			continue
		}
		isFaulty := t.failedRuns() > 0 || !t.flapping.IsZero() || (!t.isAlive() && h.stops[t.ID] == nil)
		if isFaulty || h.assigned[t.ID].Revision == j.update.Revision {
			return
		}
		if t.worksAt(u.began) && !h.wasStoppedBy(t, u.began.Add(-time.Nanosecond)) {
			before[t.Instance] = true
		}
		if t.worksAt(at) {
			after[t.Instance] = true
		}
	}
	if len(after) < len(before) {
		h.failf("no task of the update of %s was placed, but only %d of %d instances serve after its rollback", j.Key, len(after), len(before))
	}
}

// checkRevisionRan checks that a successful update that has replaced more than max_failures instances
// has run its revision.
func (h *history) checkRevisionRan(j *job, u *deployment) {
	if h.hasInterference(j, u) || h.narrowsHosts(j, u) {
		return
	}
	replaced := 0
	for i := range u.replaced {
		if u.after.instances[i].mayRun {
			replaced++
		}
	}
	hasRun := slices.ContainsFunc(h.tasks, func(t *Task) bool { return t.Job == j.Key && u.isTarget(t) && len(t.runs) > 0 })
	if replaced > u.MaxFailures && !hasRun {
		h.failf("the update of %s has replaced %d instances and succeeded, but its revision has never run", j.Key, replaced)
	}
}

// hasInterference reports whether a fault, a drain, a preemptor or another command may have affected an update.
func (h *history) hasInterference(j *job, u *deployment) bool {
	if u.forced || h.lastIntervention.After(u.began) || h.unsettledUntil.After(u.began) {
		return true
	}
	for _, host := range h.Hosts {
		wasDrained := h.drained[host.Name] || h.drainChanged[host.Name].After(u.began)
		if wasDrained || host.defect != "" || !h.isSteady(host, time.Since(u.began)+h.lossTime()) {
			return true
		}
	}
	for _, other := range h.jobs {
		if other != j && outranks(h.policyConfig(other), u.before.config) {
			return true
		}
	}
	return false
}

// narrowsHosts reports whether an update of instances: all excludes some hosts, but not all. If the
// others are full or too small, every instance can stop; see the BUG in core's countHosts.
func (h *history) narrowsHosts(j *job, u *deployment) bool {
	eligible := h.countEligible(j, u.target)
	return u.target.Everywhere && eligible > 0 && eligible < len(h.Hosts)
}

// countEligible returns the number of hosts that a configuration does not exclude.
func (h *history) countEligible(j *job, c *task.Job) (n int) {
	for _, host := range h.Hosts {
		if !h.isExcluded(host, j, c) {
			n++
		}
	}
	return n
}

// isExcluded reports whether a constraint other than a limit keeps a configuration off a host.
func (h *history) isExcluded(host *Host, j *job, c *task.Job) bool {
	return slices.Contains(h.violates(host, j, c), v1.VetoConstraint)
}
