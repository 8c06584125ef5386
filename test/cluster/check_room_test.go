package cluster

import (
	"slices"
	"strconv"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// This file checks "A revision without capacity" (deployments.md).

// checkRoom checks that an update stops a working task only if its successor then fits on some host. It judges by
// the tasks that the hosts run. changed has the tasks of the event that stops it.
func (h *history) checkRoom(j *job, u *deployment, old *Task, changed []v1.Task, at time.Time) {
	c := u.target
	isReplaced := u.after.instances[old.Instance].mayRun && j.update.Status != v1.UpdateRolledForward
	if !isReplaced || u.Overlap || len(c.Task.Storage) > 0 || !old.worksAt(at) || !h.isUndisturbed(old) {
		return
	}
	stays := func(t *Task) bool {
		isStopped := h.wasStoppedBy(t, at) || slices.ContainsFunc(changed, func(other v1.Task) bool { return other.ID == t.ID })
		if !t.Launched.Before(at) || hasHappened(t.ended, at) || isStopped || !h.isUndisturbed(t) {
			return false
		}
		if t.Job == j.Key {
			return t.Instance != old.Instance
		}
		owner := h.jobs[t.Job]
		return owner != nil && !outranks(c, h.config(owner, h.assigned[t.ID].Revision))
	}
	if c.Everywhere && !h.admits(old.Host, j, c, stays) { // the update is meant to remove it from its host
		return
	}
	fits := func(host *Host) bool {
		reserved := remainingReservations(host, j.Key, stays)
		return h.admits(host, j, c, stays) && len(h.lacksBeside(reserved, host, j.Key, old.Instance, c, stays)) == 0
	}
	if !slices.ContainsFunc(h.Hosts, fits) {
		h.failf("an update stops %s, although its successor then fits on no host", old)
	}
}

// remainingReservations returns the reservations that a host keeps if only the selected tasks of other jobs stay.
// After an update has removed the storage of an instance, its reservation ends with the task that runs on it.
func remainingReservations(host *Host, key string, stays func(*Task) bool) []mesos.Resource {
	return slices.DeleteFunc(slices.Clone(host.reserved), func(r mesos.Resource) bool {
		return slices.ContainsFunc(host.tasks, func(t *Task) bool {
			isOwner := t.Job != key && owner(&r) == instanceKey(t.Job, t.Instance)
			return isOwner && t.isAlive() && len(t.Volumes) == 0 && !stays(t)
		})
	})
}

// admits reports whether the constraints of a configuration let a task run on a host, beside the selected tasks.
func (h *history) admits(host *Host, j *job, c *task.Job, stays func(*Task) bool) bool {
	countAlike := func(attribute string) (n int) {
		for _, t := range h.tasks {
			if t.Job == j.Key && stays(t) && t.Host.attribute(attribute) == host.attribute(attribute) {
				n++
			}
		}
		return n
	}
	for attribute, constraint := range c.Constraints {
		if limit, err := strconv.Atoi(strings.TrimPrefix(constraint, "limit:")); err == nil && countAlike(attribute) >= limit {
			return false
		}
	}
	return !h.isExcluded(host, j, c) && (!c.Everywhere || countAlike("host") == 0)
}

// mayHaveLackedRoom reports whether the next task of an instance may have fitted on no host at some time during its
// job's update. A hold can outlast that time, because the old task may then not be allowed to stop.
func (h *history) mayHaveLackedRoom(j *job, instance int) bool {
	c := h.config(j, j.update.Revision)
	began := j.update.Steps[0].At
	if !h.allSteady(time.Since(began)+h.lossTime()) || h.unsettledUntil.After(began) {
		return true
	}
	mayHaveEarmark := func(t v1.Task) bool { return t.Job != j.Key && t.Host == "" }
	if slices.ContainsFunc(h.active, mayHaveEarmark) {
		return true
	}
	occupies := func(t *Task) bool {
		isOwn := t.Job == j.Key && t.Instance == instance
		return !isOwn && !hasHappened(t.ended, began.Add(-reportDelay))
	}
	return !slices.ContainsFunc(h.Hosts, func(host *Host) bool {
		wasDrained := h.drained[host.Name] || h.drainChanged[host.Name].After(began)
		return !wasDrained && h.admits(host, j, c, occupies) && len(h.lacks(host, j.Key, instance, c, occupies)) == 0
	})
}
