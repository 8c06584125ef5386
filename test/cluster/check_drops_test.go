package cluster

import (
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// This file checks the backoff from an agent that cannot create sandboxes; see
// leader/drops.go.

// wasDropped reports whether a task, which may be nil, has got no sandbox.
func (t *Task) wasDropped() bool {
	return t != nil && t.defect == NoSandbox && t.latest.GetState() == mesos.TASK_DROPPED
}

// mayBackOff reports whether a host has dropped a task of a job so recently that the job need not use it.
func (h *history) mayBackOff(j *job, host *Host) bool {
	const maxBackoff = 30 * time.Second
	return slices.ContainsFunc(h.tasks, func(t *Task) bool {
		return t.Job == j.Key && t.Host == host && t.wasDropped() && time.Since(t.ended) <= maxBackoff
	})
}

// checkDrops limits the tasks of an instance that each host drops.
func (h *history) checkDrops(j *job, instance int) {
	const period = 2 * time.Minute
	limit := 7 // after 0, 5, 15, 35, 65 and 95 seconds, and one whose drop was not reported
	if u := j.update; u != nil && (j.isUpdating() || time.Since(u.Steps[len(u.Steps)-1].At) <= period) {
		limit = 25 // one every five seconds
	}
	since := later(time.Now().Add(-period), later(j.Created, h.forgotAt))
	drops := map[string]int{} // by agent ID
	for _, t := range h.launched(j.Key, instance) {
		if !t.wasDropped() || t.Launched.Before(since) {
			continue
		}
		agent := t.info.AgentID.Value
		drops[agent]++
		if drops[agent] > limit {
			h.failf("%s has dropped more than %d tasks of %s/%d in %v", t.Host.Name, limit, j.Key, instance, period)
			return
		}
	}
}
