package deploy

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/health"
)

// Readiness describes one instant: a worker that crashes after three seconds is ready until then. So a task
// that has become ready is on trial. It is accepted once its steps have succeeded, and it has then stayed
// ready for the watch.
//
// The watch starts over after each interruption, so that a single crash or a failed probe does not undo a
// release. The trial fails as soon as waiting is pointless, and otherwise at the deadline.
//
// This file decides, without I/O or a clock. observation.go provides the facts, and package machine defines
// "step", "up" and "ready", also for the updates of jobs.

const (
	// DefaultWatch is the default length of a watch.
	DefaultWatch = 10 * time.Second

	// maxFailedWatches is the number of watches with a failure at which a release is rejected.
	maxFailedWatches = 3
)

// trial judges the new task of an atomic deployment.
type trial struct {
	id          string        // of the task, for messages
	watchLength time.Duration // 0 accepts a ready task as soon as its steps have succeeded
	deadline    time.Time     // when --timeout expires

	watchEnd      time.Time // when the current watch passes; zero while there is none
	watches       int       // how many have begun
	failedWatches int       // how many of those a failure has ended or followed
	hasFailure    bool      // the latest watch is among the failedWatches
	failures      int       // observation.failures as of the last observation

	rejection *rejectionError // set with the verdict rejected
}

// verdict is what becomes of a release.
type verdict int

const (
	undecided verdict = iota
	accepted
	rejected  // the new task is stopped, and the previous one is started again
	abandoned // another command has stopped the task, so nothing is undone
)

// judge takes the next observation into account, and returns the verdict. From the deadline on, that
// is never undecided.
func (t *trial) judge(o observation) verdict {
	hasNewFailure := o.failures > t.failures
	t.updateWatch(o)
	switch {
	case o.stopped:
		return abandoned
	case o.unserved != "":
		return t.reject("a server must stay in the foreground", "task %s finished before %s passed its check", t.id, o.unserved)
	case o.result == machine.Success:
		return accepted
	case o.result != "":
		return t.rejectInWatch(crashAdvice, "task %s is %s", t.id, o.result)
	case o.foreignPort != 0 && (hasNewFailure || t.isOverdue(o)):
		return t.reject(portAdvice, "another program listens on port %d instead of task %s", o.foreignPort, t.id)
	case o.crashLoop != "":
		return t.rejectInWatch(adviseOn(o), "%s of task %s is in a crash loop", o.crashLoop, t.id)
	case t.failedWatches >= maxFailedWatches:
		return t.rejectInWatch(adviseOn(o), "task %s failed in %d watches", t.id, t.failedWatches)
	case t.isWatchOver(o):
		return accepted
	case t.isOverdue(o):
		return t.judgeAtDeadline(o)
	}
	return undecided
}

// updateWatch ends the current watch if the task has had a failure or is not ready, and begins one if it can.
func (t *trial) updateWatch(o observation) {
	if o.failures > t.failures {
		t.watchEnd = time.Time{}
		if !t.hasFailure { // processes that fail together are one incident
			t.failedWatches++
		}
		t.hasFailure = true
	}
	t.failures = o.failures
	switch {
	case !o.ready || o.step != "" || o.foreignPort != 0:
		t.watchEnd = time.Time{}
	case !t.isWatching():
		t.watchEnd = o.at.Add(t.watchLength)
		t.watches++
		t.hasFailure = false
	}
}

func (t *trial) isWatching() bool { return !t.watchEnd.IsZero() }

func (t *trial) isOverdue(o observation) bool { return !o.at.Before(t.deadline) }

// isWatchOver reports whether the current watch has lasted long enough. It continues while a check is
// failing, because a check's grace period and tolerated failures can outlast a watch. It also awaits a
// probe that became due in the watch, which is the only one if a check has the default interval.
func (t *trial) isWatchOver(o observation) bool {
	if !t.isWatching() || o.at.Before(t.watchEnd) {
		return false
	}
	if t.watchLength == 0 {
		return true
	}
	isAwaited := func(p nextProbe) bool { return p.due.Before(t.watchEnd) && o.at.Before(t.watchEnd.Add(p.maxDelay)) }
	return !o.awaitsCheck && !slices.ContainsFunc(o.nextProbes, isAwaited)
}

// judgeAtDeadline accepts a task that is in its first or second watch, because the deadline alone must not
// fail a release that was ready in time.
func (t *trial) judgeAtDeadline(o observation) verdict {
	switch {
	case o.step != "":
		return t.reject(stepAdvice, "step %s of task %s did not finish before the timeout", o.step, t.id)
	case t.isWatching() && o.failingCheck != "":
		return t.rejectInWatch(standbyAdvice, "check %s of task %s kept failing until the timeout", o.failingCheck, t.id)
	case t.isWatching() && t.watches <= 2:
		return accepted
	case t.failedWatches > 0:
		return t.rejectInWatch(adviseOn(o), "task %s failed, and did not stay ready before the timeout", t.id)
	}
	return t.rejectInWatch(standbyAdvice, "task %s did not stay ready before the timeout", t.id)
}

// reject rejects a release whose watch could not begin.
func (t *trial) reject(advice, format string, args ...any) verdict {
	t.rejection = &rejectionError{finding: fmt.Sprintf(format, args...), advice: advice}
	return rejected
}

// rejectInWatch rejects a release that has not stayed ready.
func (t *trial) rejectInWatch(advice, format string, args ...any) verdict {
	t.rejection = &rejectionError{finding: fmt.Sprintf(format, args...), advice: advice, inWatch: true}
	return rejected
}

// adviseOn returns the advice for a task whose processes keep failing or exiting.
func adviseOn(o observation) string {
	if o.exitedWithZero {
		return health.StayUpAdvice
	}
	return crashAdvice
}
