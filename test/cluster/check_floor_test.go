package cluster

import (
	"reflect"
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// This file checks "Instances that do not serve" (deployments.md).

// lapsed returns the instances that the scheduler must know to run the version of an update without serving,
// although it no longer watches them: they have passed, or an earlier update has given them that version.
func (h *history) lapsed(j *job, u *deployment, at time.Time) (instances []int) {
	target := h.config(j, j.update.Revision).Task
	isCurrent := version(&h.config(j, j.Revision).Task) == version(&target)
	for _, i := range j.wanted() {
		t := h.liveTask(j.Key, i)
		if t == nil || u.skipped[i] || !u.after.instances[i].mustRun || h.bestOf(j, i, at, nil) > down {
			continue
		}
		if !h.isUndisturbed(t) || !t.isAlive() || h.drained[t.Host.Name] || len(h.alive(j.Key, i)) > 1 {
			continue
		}
		hasPassed := slices.Contains(u.begun, i) && h.assigned[t.ID].Revision == j.update.Revision &&
			t.wasReadyFor(time.Duration(u.Watch), u.began, at)
		isUnchanged := !slices.Contains(u.begun, i) && !isCurrent && t.Launched.Before(u.began) &&
			reflect.DeepEqual(h.config(j, h.assigned[t.ID].Revision).Task, target)
		if hasPassed || isUnchanged {
			instances = append(instances, i)
		}
	}
	return instances
}

// checkFloor checks that the lapsed instances leave a place in the batch for a serving task.
func (h *history) checkFloor(j *job, u *deployment, t *Task, at time.Time) {
	if u.forced || h.belief(t, at).worst == down {
		return
	}
	if lapsed := h.lapsed(j, u, at); len(lapsed) >= u.MaxFailures+u.maxBatchSize() {
		h.failf("an update replaces %s, although the instances %v have its version and do not serve", t, lapsed)
	}
}

// checkFloorAtEnd checks that an update that has replaced a task succeeds only within max_failures.
func (h *history) checkFloorAtEnd(j *job, u *deployment, at time.Time) {
	replaces := slices.ContainsFunc(u.begun, func(i int) bool { return !u.skipped[i] && u.after.instances[i].mustRun })
	if lapsed := h.lapsed(j, u, at); replaces && !u.forced && len(lapsed) > u.MaxFailures {
		h.failf("the update of %s has succeeded, although the instances %v do not serve", j.Key, lapsed)
	}
}

// mayFailForFloor reports whether an update blames an instance that does not serve, and the hosts confirm that.
func (h *history) mayFailForFloor(j *job, u *deployment, at time.Time) bool {
	blamesInstance := slices.ContainsFunc(j.update.Steps, func(step v1.UpdateStep) bool {
		return strings.Contains(step.Message, "has the new revision, but does not serve")
	})
	if !blamesInstance || at.Sub(u.began) < time.Duration(u.StartTimeout) {
		return false
	}
	return slices.ContainsFunc(h.tasks, func(t *Task) bool {
		isRecent := t.isAlive() || t.ended.After(u.began)
		return t.Job == j.Key && u.isTarget(t) && isRecent && (t.mayLookUnready(at) || !h.isUndisturbed(t))
	})
}
