package cluster

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// This file compares the tasks on the hosts with the commands.

// checkCommandsKept checks that the scheduler has forgotten no job and no drain.
func (h *history) checkCommandsKept() {
	for key, in := range h.intents {
		if h.jobs[key] == nil && in.instances[0].mustRun {
			h.suspect(deliveryTime, "job %s has disappeared", key)
		}
	}
	for host, drained := range h.drained {
		drain, listed := h.drains[host]
		if listed != drained || (hasHappened(drain.Until, time.Now()) && h.isSettled()) {
			h.suspect(deliveryTime, "%s is drained: %v, which is not what the commands ask for", host, listed)
		}
	}
}

// checkWanted checks that the scheduler wants the revision and the instances that the commands ask for.
func (h *history) checkWanted(j *job) {
	in := h.intents[j.Key]
	if in == nil {
		return
	}
	if in.update != nil && in.update.hidden && j.update != nil {
		in.setUpdateStatus(j.update.Status, time.Now())
	}
	if (in.update != nil) != j.isUpdating() || (in.update == nil && version(&h.config(j, j.Revision).Task) != version(&in.config.Task)) {
		h.suspect(deliveryTime, "the update or the revision of %s is not what the commands ask for", j.Key)
	}
	wanted := j.wanted()
	for i, inst := range in.instances {
		switch isWanted := slices.Contains(wanted, i); {
		case isWanted && !inst.mayRun:
			h.suspect(time.Minute, "%s/%d should not run, but is wanted", j.Key, i)
		case !isWanted && inst.mustRun && (in.config.Service || !h.mayBeDone(j.Key, i, in.config)):
			h.suspect(deliveryTime, "the scheduler has given up %s/%d", j.Key, i)
		}
	}
}

// checkInstances checks that each wanted instance runs once and with the right version, and that no other does.
func (h *history) checkInstances(j *job) {
	in := h.intents[j.Key]
	if in == nil {
		return
	}
	wanted := j.wanted()
	for i := range in.instances {
		inst, tasks := &in.instances[i], h.running(j.Key, i)
		isWanted := slices.Contains(wanted, i)
		switch {
		case !isWanted && len(tasks) > 0:
			h.suspect(time.Minute, "%s/%d should not run, but has the tasks %v", j.Key, i, tasks)
		case isWanted && len(tasks) == 0:
			h.checkAbsence(j, i)
		case len(tasks) > 1:
			h.checkDuplicates(j, tasks)
		}
		for _, t := range tasks {
			if inst.started.Equal(in.restarted) && t.Launched.Before(in.restarted) && j.Rolling == "" && j.RestartFailure == nil {
				h.suspect(time.Minute, "the restart has ended without replacing %s", t)
			}
			// With overlap, the old task "stays until the new one has passed its watch" (deployments.md).
			// A skipped instance keeps its task on a draining host (leader/update_skips.go).
			kept := t.Launched.Before(inst.skipped) || (isWanted && j.Each[i].Task.ID != t.ID && h.mayOverlap(j))
			if in.config.Service && !kept && !slices.Contains(inst.versions, version(&t.Spec)) {
				h.suspect(time.Minute, "%s runs %q, but the commands ask for one of %q", t, version(&t.Spec), inst.versions)
			}
		}
	}
	if in.config.Everywhere && in.update == nil {
		h.checkCoverage(j)
	}
}

// mayBeDone reports whether an instance of a batch job has succeeded or has no retries left.
func (h *history) mayBeDone(key string, instance int, c *task.Job) bool {
	failures := 0
	for _, t := range h.launched(key, instance) {
		if t.latest.GetState() == mesos.TASK_FINISHED {
			return true
		}
		if t.hasFailed() {
			failures++
		}
	}
	return failures >= c.MaxTaskFailures
}

// hasFailed reports whether a task has terminated because of its processes.
func (t *Task) hasFailed() bool {
	return t.latest.GetState() == mesos.TASK_FAILED && t.latest.GetSource() == mesos.SOURCE_EXECUTOR && !t.rejected
}

// checkAbsence limits the time for which a wanted instance runs on no steady host.
func (h *history) checkAbsence(j *job, instance int) {
	const timeout = 5 * time.Minute // for a launch or a kill that Mesos does not confirm
	limit, newest := deliveryTime, v1.Task{}
	for _, t := range h.active {
		if t.Job != j.Key || t.Instance != instance {
			continue
		}
		c, host := h.config(j, t.Revision), h.Host(t.Host)
		switch {
		case t.Status == v1.TaskPending || t.Status == v1.TaskThrottled: // checkPlacement confirms the reason
			return
		case host != nil && host.isReachable() && !h.isSteady(host, 0): // it loses messages for a short time
			return
		case t.Status == v1.TaskKilling:
			limit += h.lossTime() + time.Duration(c.ShutdownDelay) + timeout
		case t.Status == v1.TaskAssigned:
			limit += timeout
		case !c.PartitionPolicy.Reschedule && !h.hostChanged[host].IsZero(): // "wait for the instance to return" (job-file.md)
			return
		default:
			limit += h.lossTime() + time.Duration(c.PartitionPolicy.Delay)
			if actual := h.find(t.ID); actual != nil && actual.isStoppingAt(time.Now()) && !host.isReachable() {
				limit += time.Duration(actual.Spec.FinalizationWait) // it was stopping by itself before its host was lost
			}
		}
		newest = t
	}
	h.suspect(limit, "%s/%d runs nowhere, and no task is pending; the scheduler has %q %s", j.Key, instance, newest.ID, newest.Status)
}

// mayOverlap reports whether a revision of a job, which may be nil, has overlap.
func (h *history) mayOverlap(j *job) bool {
	return j == nil || slices.ContainsFunc(j.revisions, func(r v1.Revision) bool { return updateConfig(h.config(j, r.Revision)).Overlap })
}

// checkDuplicates checks that an instance has several tasks only until an overlap has passed its watch.
func (h *history) checkDuplicates(j *job, tasks []*Task) {
	isUnproven := func(t *Task) bool { return h.mayBeOnWatch(j, t) || t.health().CrashLoop != "" }
	first, last := tasks[0], tasks[len(tasks)-1]
	// "While the new task of an update does not serve, the old revision keeps running" (deployments.md).
	oldWasReplaced := h.assigned[last.ID].Revision < h.assigned[first.ID].Revision
	awaitsNewTask := isUnproven(last) || (oldWasReplaced && isUnproven(first))
	rollingBack := j.isUpdating() && j.rolledBack() // the newest task may be waiting for its turn to stop
	if len(tasks) > 2 || !h.mayOverlap(j) || (!awaitsNewTask && !rollingBack) {
		h.suspect(2*time.Minute, "one instance has the tasks %v", tasks)
	}
}

// checkCoverage checks that a job with instances: all runs on every host, unless something is in the way.
func (h *history) checkCoverage(j *job) {
	covered := map[*Host]bool{}
	for _, inst := range j.Each {
		tasks := h.running(j.Key, inst.Instance)
		if inst.Wanted != v1.InstanceAbsent && (len(tasks) != 1 || h.drained[tasks[0].Host.Name]) { // it may be meant for the host
			return
		}
		for _, t := range tasks {
			covered[t.Host] = true
		}
	}
	for _, host := range h.Hosts {
		if h.isExcluded(host, j, h.policyConfig(j)) {
			continue
		}
		if !covered[host] && !h.drained[host.Name] && h.isSteady(host, 0) && h.quota.Limits.CPU == nil && len(j.OtherRevisions) == 0 {
			h.suspect(6*time.Minute, "%s has no instance on %s", j.Key, host.Name)
		}
	}
}

// recordLoss records that the scheduler has lost contact with a task, and checks that a fault explains it.
func (h *history) recordLoss(id string, at time.Time) {
	h.lost[id] = at
	if t := h.find(id); t != nil && t.isAlive() && h.hostChanged[t.Host].IsZero() && t.Launched.After(later(h.lossyUntil, h.duplicatesUntil)) && !h.masterRestarted && !h.restored {
		h.failf("the scheduler considers %s lost, although its host has had no fault", t)
	}
}

// checkPartitionPolicy checks that an unreachable task is not given up too early.
func (h *history) checkPartitionPolicy(lost v1.Task, at time.Time) {
	t, j := h.find(lost.ID), h.jobs[lost.Job]
	if t == nil || j == nil || !t.isAlive() || h.status[t.ID] != v1.TaskPartitioned || h.stops[t.ID] != nil || t.Launched.Before(h.forgotAt) {
		return
	}
	if policy := h.config(j, lost.Revision).PartitionPolicy; !policy.Reschedule || at.Sub(h.lost[t.ID]) < time.Duration(policy.Delay) {
		h.failf("%s was given up against its partition_policy", t)
	}
}

// checkLaunches checks the tasks that have reached a host since the last call.
func (h *history) checkLaunches() {
	for ; h.checkedLaunches < len(h.tasks); h.checkedLaunches++ {
		t := h.tasks[h.checkedLaunches]
		j, assigned := h.jobs[t.Job], h.assigned[t.ID]
		if j == nil || !assigned.Since.After(h.forgotAt) || assigned.Since.Before(j.Created) {
			continue
		}
		var siblings []*Task // that the scheduler had to take into account
		for _, other := range h.tasks[:h.checkedLaunches] {
			known := h.lost[other.ID].IsZero() && h.assigned[other.ID].Since.After(h.forgotAt) && !h.assigned[other.ID].Since.After(assigned.Since)
			if other.Job == t.Job && known && !hasHappened(other.ended, t.Launched) {
				siblings = append(siblings, other)
			}
		}
		c := h.config(j, assigned.Revision)
		if version(&t.Spec) != version(&c.Task) {
			h.failf("%s does not run its revision %d", t, assigned.Revision)
		}
		if !h.mayOverlap(j) && slices.ContainsFunc(siblings, func(other *Task) bool { return other.Instance == t.Instance }) {
			h.failf("%s was started before the previous task of its instance had terminated", t)
		}
		// Constraints "determine where the volumes of an instance are created. They are ignored afterward" (volumes.md).
		if len(t.Volumes) == 0 {
			h.checkConstraints(t, c, siblings)
		} else if assigned.Revision == 1 && h.launched(t.Job, t.Instance)[0] == t {
			// A sibling without storage has a later revision, and may have come after the volumes.
			h.checkConstraints(t, c, slices.DeleteFunc(siblings, func(other *Task) bool { return len(other.Volumes) == 0 }))
		}
		h.checkAvoidance(j, t, c)
		if in := h.intents[t.Job]; in != nil && !c.Service && c.CronSchedule == "" {
			h.checkRetry(t, c, later(in.instances[t.Instance].started, h.forgotAt))
		}
	}
}

func (h *history) checkConstraints(t *Task, c *task.Job, siblings []*Task) {
	constraints := c.Constraints
	if c.Everywhere {
		constraints = map[string]string{"host": "limit:1"}
		maps.Copy(constraints, c.Constraints)
	}
	for name, constraint := range constraints {
		alike := map[int]bool{t.Instance: true}
		for _, other := range siblings {
			if other.Host.attribute(name) == t.Host.attribute(name) {
				alike[other.Instance] = true
			}
		}
		limit, err := strconv.Atoi(strings.TrimPrefix(constraint, "limit:"))
		if (err == nil && len(alike) > limit) || (err != nil && constraint != t.Host.attribute(name)) {
			h.failf("%s violates the constraint %s: %s", t, name, constraint)
		}
	}
}

// checkRetry checks that a batch job is not repeated after its success or its last allowed failure.
func (h *history) checkRetry(t *Task, c *task.Job, since time.Time) {
	failures := 0
	for _, other := range h.launched(t.Job, t.Instance) {
		if !h.assigned[other.ID].Since.After(since) || !hasHappened(other.ended, t.Launched) || !h.lost[other.ID].IsZero() {
			continue
		}
		if other.hasFailed() && !other.started.IsZero() {
			failures++
		}
		restarting := h.intents[t.Job].instances[t.Instance].restartWanted // it resets the failures when its turn comes
		if !restarting && !h.wasStopped(other) && (failures >= c.MaxTaskFailures || other.latest.GetState() == mesos.TASK_FINISHED) {
			h.failf("%s was started, although its instance was done after %s", t, other)
		}
	}
}

// wasStopped reports whether the scheduler has asked a task to stop before it began to do so by itself.
func (h *history) wasStopped(t *Task) bool {
	return h.stops[t.ID] != nil && !t.isStoppingAt(h.stops[t.ID].at)
}
