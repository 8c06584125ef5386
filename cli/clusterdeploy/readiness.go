package clusterdeploy

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

const (
	crashLoopRecovery = time.Minute      // how long a successful attempt may still be reported as a crash loop
	stopMargin        = time.Minute      // how much longer than its settings allow a task may take to stop
	minHostAbsence    = 15 * time.Second // a task that is pending for less may only be waiting for an offer
	surplusLifetime   = 12 * time.Minute // with instances: all, how long the instance of a departed host may stay pending
)

// readiness decides from successive statuses whether a service works. It performs no I/O.
//
// A service works if every instance that is meant to run is ready with the job's configuration, and no update
// or restart is in progress. An instance with a watched revision must have been ready for watch; for the
// others, one moment is enough. The service has failed if an instance:
//
//   - fails more than max_per_instance_failures times during its watch,
//   - is in a crash loop, and an attempt to run it has begun and failed during the wait, or
//   - is not ready within start_timeout (verdict.overdue).
//
// An older crash loop proves nothing, because this deployment may have repaired its cause. In this file, an
// attempt is a task of an instance, or a run of a process in one.
type readiness struct {
	spec      *task.Job
	watched   map[int]bool  // the revisions whose tasks must stay ready for watch
	ignored   []int         // instances that are not awaited
	extension time.Duration // of start_timeout

	start     time.Time // when start_timeout began; it starts over while the service cannot make an attempt
	instances map[int]*attempts
}

// attempts is what a wait has seen of one instance.
type attempts struct {
	task     string // its newest task, as of the last status
	isOld    bool   // that task was launched before the wait
	restarts int    // InstanceHealth.Restarts when the task was first seen
	retried  bool   // an attempt has begun and failed during the wait
	excused  bool   // its crash loop has postponed start_timeout

	oldFailures int  // failures of the runs that had begun when the task was first seen
	sawNoLoop   bool // the task was seen outside a crash loop during the wait

	hostless bool // with instances: all, it has waited for a host for minHostAbsence
	returned bool // it has got one since, which postpones start_timeout once

	watchBegan bool
	failures   int // when the watch began
}

// verdict is the state of a wait after one status.
type verdict struct {
	jobs.Progress // Done means that the service works, unless Failed is set

	failure string        // why the service has failed, or ""
	overdue bool          // an instance has missed start_timeout
	recheck time.Duration // until the last watch ends; 0 if there is none
	notice  string        // when a crash loop makes its next attempt; set once for each instance
}

func updateConfig(spec *task.Job) *task.UpdateConfig {
	return cmp.Or(spec.Update, new(task.DefaultUpdateConfig()))
}

// revisionsToWatch returns the revisions that have not passed watch. Those that were rolled out without
// one, as to a new service, are exempt unless the file specifies it.
func revisionsToWatch(revisions []v1.Revision, updates []v1.Update, explicit bool) map[int]bool {
	watched := map[int]bool{}
	for _, r := range revisions {
		watched[r.Revision] = explicit || !r.Complete
		for _, u := range updates {
			hasWatchedTasks := u.Touched > len(u.Skipped)+u.Removed
			if r.Complete && u.Revision == r.Revision && hasWatchedTasks {
				watched[r.Revision] = u.Failed > 0 // the update has tolerated failures
			}
		}
	}
	return watched
}

// judge returns the verdict for a status that was read at now.
func (r *readiness) judge(status *v1.JobStatus, now time.Time) verdict {
	v := verdict{Progress: jobs.ComputeProgress(status, jobs.Serving, nil)}
	config := updateConfig(r.spec)
	if r.instances == nil {
		r.instances = map[int]*attempts{}
		r.start = now.Add(r.extension)
	}
	if status.Stale != nil {
		r.postpone(now)
	}
	var watch time.Duration
	unproven := 0 // instances that are ready, but do not count yet
	surplus := 0  // instances that the scheduler may be about to remove
	maxStopTime := time.Duration(r.spec.ShutdownDelay+r.spec.Task.FinalizationWait) + stopMargin
	for n := range status.Each {
		i := &status.Each[n]
		if !hasWantedTask(i) || status.Stale.Affects(n) {
			continue
		}
		a := r.track(i)
		if a.hostless && !a.returned && i.Task.Agent != "" {
			a.returned = true
			r.postpone(now)
		}
		if r.watched[i.Task.Revision] {
			watch = time.Duration(config.Watch)
		}
		age := statusAge(status, i.Task)
		awaitsHost := i.Task.Status == v1.TaskPending && i.Older == nil
		switch {
		case a.watchBegan && failuresOf(i)-a.failures > config.MaxPerInstanceFailures:
			v.failure = fmt.Sprintf("instance %s/%d failed within %s (watch)%s", status.Key, n, config.Watch, describeLastFailure(i))
		case jobs.CrashLooping(i) && a.retried && status.Rolling == "":
			v.failure = fmt.Sprintf("instance %s/%d is in a crash loop%s; the scheduler keeps retrying", status.Key, n, describeLastFailure(i))
		case jobs.CrashLooping(i):
			v.notice = cmp.Or(v.notice, r.awaitAttempt(i, a, now))
		case slices.Contains(r.ignored, n):
			v.Wanted--
			if jobs.Serves(i) {
				unproven++
			}
		case i.Task.Status == v1.TaskKilling && age < maxStopTime: // its successor cannot start yet
			r.postpone(now)
		case awaitsHost && r.spec.Everywhere && age < surplusLifetime:
			surplus++
			a.hostless = age >= minHostAbsence
		case !jobs.Serves(i):
			// It is not among v.Reached.
		case isOutdated(status, n):
			unproven++
		case r.watched[i.Task.Revision]:
			if remaining := a.remainingWatch(i, watch, status.Time); remaining > 0 {
				v.recheck = max(v.recheck, remaining)
				unproven++
			}
		}
		if v.failure != "" {
			v.Blocking = i
			return v
		}
	}
	v.Reached = max(0, v.Reached-unproven)
	if v.recheck > 0 {
		v.Summary += fmt.Sprintf("; must stay ready for %s (watch)", config.Watch)
	}
	awaitsRemoval := v.Reached > 0 && v.Reached+surplus == v.Wanted
	isLate := now.Sub(r.start)-watch >= time.Duration(config.StartTimeout)
	v.overdue = isLate && !v.Done() && !awaitsRemoval
	return v
}

// hasWantedTask reports whether an instance is meant to run, and has a task.
func hasWantedTask(i *v1.Instance) bool { return i.Wanted == v1.InstanceRunning && i.Task != nil }

// isOutdated reports whether an instance runs another configuration than the job's.
func isOutdated(status *v1.JobStatus, instance int) bool {
	return slices.ContainsFunc(status.OtherRevisions, func(use v1.RevisionUse) bool { return slices.Contains(use.Instances, instance) })
}

// statusAge returns how long a task has had its status, by the scheduler's clock.
func statusAge(status *v1.JobStatus, t *v1.Task) time.Duration {
	return status.Time.Sub(cmp.Or(t.StatusSince, t.Since))
}

// postpone makes start_timeout begin no earlier than start.
func (r *readiness) postpone(start time.Time) {
	if start.After(r.start) {
		r.start = start
	}
}

// track records the status of an instance.
func (r *readiness) track(i *v1.Instance) *attempts {
	restarts := cmp.Or(i.Health, &v1.InstanceHealth{}).Restarts
	a := r.instances[i.Instance]
	switch {
	case a == nil:
		a = &attempts{task: i.Task.ID, isOld: i.Task.Agent != "", restarts: restarts}
		r.instances[i.Instance] = a
	case a.task != i.Task.ID:
		replacesOldTask := a.isOld && i.Task.Ancestor == a.task
		if !replacesOldTask {
			a.retried = true
		}
		a.task = i.Task.ID
		a.isOld = false
		a.sawNoLoop = false
		a.restarts = restarts
	}
	if restarts == a.restarts {
		a.oldFailures = max(failuresOf(i), restarts+1) // a run in progress may yet fail
	}
	if failuresOf(i) > a.oldFailures {
		a.retried = true
	}
	// Runs that exit at once with status 0 form a crash loop with a LastFailure, but are not counted as
	// failures. Each lasts less than a second, so if a task enters such a loop during the wait, its last run
	// counts as a new attempt.
	switch {
	case !jobs.CrashLooping(i):
		a.sawNoLoop = true
	case a.sawNoLoop && failuresOf(i) == 0 && i.Health.LastFailure != nil:
		a.retried = true
	}
	return a
}

// awaitAttempt keeps the backoff of a crash loop from counting toward start_timeout. The first call for
// an instance returns when its next attempt is due.
func (r *readiness) awaitAttempt(i *v1.Instance, a *attempts, now time.Time) string {
	var backoff task.Duration
	due := "an attempt is in progress"
	switch {
	case i.Task.Status == v1.TaskThrottled:
		due = jobs.Message(i.Task.Message) // which ends with the delay
	case a.excused:
		return ""
	case i.Task.Status == v1.TaskRunning, i.Task.Status == v1.TaskStarting:
		for _, p := range r.spec.Task.Processes {
			backoff = max(backoff, p.MinDuration, cmp.Or(p.Backoff, &task.Backoff{}).Max)
		}
		due = fmt.Sprintf("the next attempt is due within %s", backoff)
	}
	if !a.retried {
		r.postpone(now.Add(time.Duration(backoff)).Add(crashLoopRecovery))
	}
	if a.excused {
		return ""
	}
	a.excused = true
	return fmt.Sprintf("instance %s/%d has failed before; waiting for a new attempt (%s)", i.Task.Job, i.Instance, due)
}

// remainingWatch returns how much longer a ready instance must stay so. now is on the scheduler's clock.
func (a *attempts) remainingWatch(i *v1.Instance, watch time.Duration, now time.Time) time.Duration {
	t := i.Task
	if jobs.Ready(i.Older) {
		t = i.Older
	}
	remaining := watch - now.Sub(t.Since)
	if remaining > 0 && !a.watchBegan {
		a.watchBegan = true
		a.failures = failuresOf(i)
	}
	return remaining
}

// failuresOf counts the failed processes and tasks of an instance.
func failuresOf(i *v1.Instance) int {
	if i.Health == nil {
		return 0
	}
	return i.Health.Restarts + i.Health.PendingRestarts
}

func describeLastFailure(i *v1.Instance) string {
	if i.Health == nil || i.Health.LastFailure == nil {
		return ""
	}
	return ": " + text.Printable(i.Health.LastFailure.String())
}

// remainingStartTime returns how much of start_timeout is left for the instances that are neither ready
// nor ignored. It returns 0 if the service has a crash loop.
func remainingStartTime(status *v1.JobStatus, ignored []int, startTimeout time.Duration) (remaining time.Duration) {
	for _, i := range status.Each {
		switch {
		case !hasWantedTask(&i), slices.Contains(ignored, i.Instance):
		case jobs.CrashLooping(&i):
			return 0
		case !jobs.Serves(&i):
			remaining = max(remaining, startTimeout-statusAge(status, i.Task))
		}
	}
	return remaining
}
