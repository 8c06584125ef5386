package cluster

import (
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// This file checks who gets the capacity of a full cluster, and that tasks leave a broken host.

// offerTime is how long a pending task may take to see the offers of all hosts.
const offerTime = 7 * time.Second

// checkCompetitors checks that no other job has taken capacity that was due to a pending task.
func (h *history) checkCompetitors(j *job, t v1.Task, c *task.Job) {
	since := h.pendingSince[instanceKey(t.Job, t.Instance)]
	if !since.After(h.unsettledUntil) || len(c.Task.Storage) > 0 || c.RescheduleAfter > 0 {
		return
	}
	if old := h.find(t.Ancestor); old != nil && c.Service {
		h.checkCapacityKept(j, old, c, since)
	}
	if c.Everywhere {
		h.checkNewHosts(j, t, c)
	} else if len(c.Constraints)+len(c.Task.Ports) == 0 && !j.isUpdating() {
		h.checkTurns(j, t, c, since)
	}
}

// peerOf returns the configuration of a task of another job with the same tier and priority as c, or nil.
// A task with volumes runs on its own reservation.
func (h *history) peerOf(t *Task, c *task.Job) *task.Job {
	owner, assigned := h.jobs[t.Job], h.assigned[t.ID]
	if owner == nil || t.Job == jobKey(c.Name) || len(t.Volumes) > 0 || !assigned.Since.After(later(h.forgotAt, owner.Created)) {
		return nil
	}
	if other := h.config(owner, assigned.Revision); !outranks(other, c) && !outranks(c, other) {
		return other
	}
	return nil
}

// checkCapacityKept checks that no batch task took what old has freed, if its replacement followed soon.
func (h *history) checkCapacityKept(j *job, old *Task, c *task.Job, pendingSince time.Time) {
	host, in := old.Host, h.intents[j.Key]
	if s := h.stops[old.ID]; s != nil && !s.preempted.IsZero() {
		return
	}
	if old.isAlive() || pendingSince.Sub(old.ended) > time.Minute || !h.isUndisturbed(old) || !h.drainChanged[host.Name].IsZero() {
		return
	}
	if in == nil || in.instances[old.Instance].started.After(old.ended) || j.wasUpdatedSince(old.ended) || old.defect != "" { // it may not have been wanted
		return
	}
	isRival := func(other *Task) bool {
		peer := h.peerOf(other, c)
		return peer != nil && !peer.Service && other.Launched.After(old.ended) && other.Launched.Before(pendingSince.Add(offerTime))
	}
	if rival := h.findDisplacer(host, j, old.Instance, c, isRival); rival != nil && c.Task.Limits().CPU <= old.Spec.Limits().CPU {
		h.failf("%s has taken the capacity that %s freed for its replacement", rival, old)
	}
}

func (j *job) wasUpdatedSince(at time.Time) bool {
	return j.update != nil && j.update.Steps[0].At.After(at)
}

// findDisplacer returns a rival that keeps an instance off a host, or nil. Rivals are the tasks that must
// not precede the instance. It must have fit when the rival was launched, and lack only what rivals use now.
func (h *history) findDisplacer(host *Host, j *job, instance int, c *task.Job, isRival func(*Task) bool) *Task {
	fits := func(occupies func(*Task) bool) bool { return h.hasRoom(host, j, instance, c, occupies) }
	if fits((*Task).isAlive) || !fits(func(t *Task) bool { return t.isAlive() && !isRival(t) }) {
		return nil
	}
	for _, rival := range host.tasks {
		precedes := func(t *Task) bool {
			if hasHappened(t.ended, rival.Launched) {
				return t.Job != j.Key && h.mayBeKept(t, rival)
			}
			return t.Launched.Before(rival.Launched) || (t.Launched.Equal(rival.Launched) && !isRival(t))
		}
		if isRival(rival) && fits(precedes) {
			return rival
		}
	}
	return nil
}

// mayBeKept reports whether what old has freed may have been kept for its replacement when t was launched
// on the same host; see "Capacity kept for a replacement" in scheduler/placement.md.
func (h *history) mayBeKept(old, t *Task) bool {
	const keptTime = time.Minute + 30*time.Second // a backoff, and the wait for a placement
	owner := h.jobs[old.Job]
	if owner == nil || !owner.Service || len(old.Volumes) > 0 || old.info.AgentID != t.info.AgentID {
		return false
	}
	replaced := slices.ContainsFunc(h.launched(old.Job, old.Instance), func(next *Task) bool {
		return next.Launched.After(old.ended) && next.Launched.Before(t.Launched) && (next.Host == old.Host || hasHappened(next.started, t.Launched))
	})
	reported := later(old.ended, h.hostChanged[old.Host]) // an exit during a fault is reported after it
	return !replaced && t.Launched.Sub(reported) <= keptTime
}

// checkNewHosts checks that other jobs have not filled a new or returning host before a job with
// instances: all got there.
func (h *history) checkNewHosts(j *job, t v1.Task, c *task.Job) {
	if j.update != nil || len(h.stops) > 0 || h.quota.Limits.CPU != nil {
		return
	}
	for _, host := range h.Hosts {
		arrived := h.hostChanged[host]
		ranThere := func(own *Task) bool { return own.Job == j.Key && own.Host == host && !hasHappened(own.ended, arrived) }
		if !arrived.After(later(j.Created.Add(offerTime), h.unsettledUntil)) || slices.ContainsFunc(h.tasks, ranThere) {
			continue
		}
		isRival := func(other *Task) bool {
			peer := h.peerOf(other, c)
			return peer != nil && !peer.Everywhere && other.Launched.After(arrived)
		}
		if rival := h.findDisplacer(host, j, t.Instance, c, isRival); rival != nil {
			h.failf("%s was placed before %s, which runs on every host", rival, j.Key)
		}
	}
}

// checkTurns checks that no batch job overtakes a pending service, and none overtakes another one twice.
func (h *history) checkTurns(j *job, t v1.Task, c *task.Job, since time.Time) {
	for _, own := range h.assigned {
		if own.Job == j.Key && !c.Service { // its job has had a turn
			since = later(since, own.Since)
		}
	}
	turns := map[string]int{}
	for _, other := range h.tasks {
		peer := h.peerOf(other, c)
		if peer == nil || peer.Service || peer.Task.Limits().CPU < c.Task.Limits().CPU || h.hasFailedOn(j.Key, other.Host) {
			continue
		}
		if h.assigned[other.ID].Since.After(since.Add(offerTime)) && h.keptFor[other.Host.Name] == "" {
			turns[other.Job]++
		}
		if turns[other.Job] > 1 || (turns[other.Job] > 0 && c.Service) {
			h.failf("%s was placed out of turn, while %s was pending", other, t.ID)
		}
	}
}

// hasFailedOn reports whether a job may have a reason to avoid a host.
func (h *history) hasFailedOn(key string, host *Host) bool {
	return !h.hostChanged[host].IsZero() || slices.ContainsFunc(h.tasks, func(t *Task) bool {
		if t.Job != key || t.Host != host {
			return false
		}
		unready := !t.reached(ready, time.Time{}) || !t.unready.IsZero() || !t.flapping.IsZero()
		return t.failedRuns() > 0 || t.latest.GetState() == mesos.TASK_FAILED || unready
	})
}

// checkAvoidance checks that a task is not launched on a broken host on which its job has failed before,
// while a host that is beyond suspicion has room.
func (h *history) checkAvoidance(j *job, t *Task, c *task.Job) {
	in := h.intents[j.Key]
	if t.defect == "" || in == nil || c.PinnedBy() != "" || !h.unsettledUntil.IsZero() {
		return
	}
	if c.Service {
		h.checkWaitsForOtherHost(j, t)
	}
	if len(c.Constraints)+len(c.Task.Ports) > 0 {
		return
	}
	known := slices.ContainsFunc(h.tasks, func(old *Task) bool {
		if old.Job != j.Key || old.Host != t.Host || old.defect == "" || old.Launched.Before(j.Created) || !h.isUndisturbed(old) {
			return false
		}
		age := h.assigned[t.ID].Since.Sub(old.ended)
		switch {
		case old.isAlive() || age <= latency:
			return false
		case h.config(j, h.assigned[old.ID].Revision).PinnedBy() != "": // such jobs ignore their own failures (recordFailure in package fsm)
			return false
		case h.failedUpdates[old.ID] && j.isUpdating() && !j.wasUpdatedSince(h.assigned[t.ID].Since):
			return old.Instance == t.Instance || version(&old.Spec) == version(&t.Spec)
		case h.stops[old.ID] != nil:
			return false
		case !c.Service:
			disproves := func(other *Task) bool {
				return other.Job == j.Key && other.Host == t.Host && other.latest.GetState() == mesos.TASK_FINISHED && other.ended.After(old.ended)
			}
			return !slices.ContainsFunc(h.tasks, disproves) && (old.Instance == t.Instance || (c.CronSchedule != "" && age > time.Minute))
		}
		return old.Instance == t.Instance && age < 5*time.Minute && old.Launched.After(in.instances[t.Instance].started) && in.restarted.IsZero()
	})
	recent := func(other *Task) bool { return !hasHappened(other.ended, t.Launched.Add(-2*time.Minute)) } // what it has freed may be kept
	for _, host := range h.Hosts {
		unsuspected := host.defect == "" && !h.hasFailedOn(j.Key, host) && h.drainChanged[host.Name].IsZero() && h.keptFor[host.Name] == ""
		if known && unsuspected && h.hasRoom(host, j, t.Instance, c, recent) {
			h.failf("%s returns to the host on which its instance has failed, although %s has room", t, host.Name)
		}
	}
}

// checkWaitsForOtherHost checks that an instance of a serving job does not keep taking the room of a host
// without an executor, while other jobs get the capacity that healthy hosts free.
func (h *history) checkWaitsForOtherHost(j *job, t *Task) {
	const attempts = 5 // the first two count as one
	tasks := h.launched(j.Key, t.Instance)
	if len(tasks) < attempts || j.update != nil || len(h.stops) > 0 {
		return
	}
	tasks = tasks[len(tasks)-attempts:]
	if slices.ContainsFunc(tasks, func(old *Task) bool { return old.Host != t.Host || old.defect != MissingExecutor }) {
		return
	}
	since := tasks[attempts-2].Launched
	competes := slices.ContainsFunc(h.active, func(other v1.Task) bool {
		return other.Job != j.Key && other.Status == v1.TaskPending && other.Since.Before(since)
	})
	serves := slices.ContainsFunc(h.tasks, func(other *Task) bool {
		return other.Job == j.Key && h.isUndisturbed(other) && hasHappened(h.belief(other, time.Now()).readySince, since)
	})
	if competes && serves && t.Launched.Sub(since) < 4*time.Minute {
		h.failf("%s does not wait for capacity on a healthy host", t)
	}
}

// checkBlame checks that an update does not count the first task that a broken host could not start.
func (h *history) checkBlame(j *job, u *deployment, t *Task) {
	retried := slices.ContainsFunc(h.launched(j.Key, t.Instance), func(other *Task) bool {
		return other.Launched.After(u.began) && other.Launched.Before(t.Launched)
	})
	if (t.defect == MissingExecutor || t.defect == MissingUser) && !retried {
		h.failf("the update of %s counts %s, although only its host lacks the %s", j.Key, t, t.defect)
	}
}

// checkLostHost checks that an instance that has lost its host and finds no other does not fail an update.
// If too many instances are unknown, the update waits instead of skipping them (leader/unknown.go).
func (h *history) checkLostHost(j *job, u *deployment, f v1.UpdateFailure) {
	tasks := h.launched(j.Key, f.Instance)
	if len(tasks) == 0 || len(h.volumes) > 0 || u.rollingBack || !h.othersTry(j, u) || u.mostUnknown[f.At.UnixNano()] || blamesRevision(j.update) {
		return
	}
	last := tasks[len(tasks)-1]
	fitted := u.target.Task.Limits().CPU <= last.Spec.Limits().CPU && len(u.target.Task.Ports) == 0 && !h.isExcluded(last.Host, j, u.target)
	if fitted && h.status[last.ID] == v1.TaskLost && h.lost[last.ID].Before(f.At) && !last.Host.isReachable() && h.liveTask(j.Key, f.Instance) == nil {
		h.failf("the update of %s fails because instance %d has lost %s", j.Key, f.Instance, last.Host.Name)
	}
}
