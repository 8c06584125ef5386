package hostdeploy

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// Readiness describes one instant. A worker that crashes after three seconds is ready until then,
// and so is a server that prints its usage and is due to run again. With --atomic, a task that has
// become ready (or has succeeded) is therefore on trial. It must pass two tests, side by side:
//
//   - The watch test: one of up to three watches must pass. A watch is a period that passes if no
//     run fails in it. The next one begins when the task is ready again, so a single crash does
//     not undo a release.
//   - The exit test: its servers must not merely exit with status 0.
//
// This file decides, without I/O or a clock. observation.go provides the facts.
//
// The rules are frozen. Some healthy and broken releases look the same, so a stricter rule would undo
// healthy ones. Users decide those cases with their own tests, and go back (go_back.go).

const (
	// DefaultWatch is the default length of a watch.
	DefaultWatch = 10 * time.Second

	// maxFailedWatches is the number of failed watches at which the test fails, unless a job has more
	// retries.
	maxFailedWatches = 3

	// maxImmediateExits is the number of immediate exits at which a process keeps exiting.
	maxImmediateExits = 3
)

// trial judges the new task of an atomic deployment.
type trial struct {
	id          string        // of the task, for messages
	watchLength time.Duration // 0 passes the watch at once
	deadline    time.Time     // when --timeout expires

	// replacesServer is true if the previous task was a server that stayed up; see isServing. Only
	// then does a failed exit test reject the release, because a poller fails that test too.
	replacesServer bool

	// watchEnd is when the current watch passes. It is zero after a failed watch, until the next one
	// begins.
	watchEnd       time.Time
	failedWatches  int
	failedRuns     int // as of the last observation
	earlierCrashes int // before the first watch

	// The results so far. A test that has a result is not repeated.
	watchTest, exitTest testResult
}

// testResult is the result of one test. The zero value means that there is none yet.
type testResult struct {
	done    bool
	failed  bool
	message string // why it has failed, or a warning about a pass
}

var passed = testResult{done: true}

func passedWith(format string, args ...any) testResult {
	return testResult{done: true, message: fmt.Sprintf(format, args...)}
}

func failedWith(format string, args ...any) testResult {
	return testResult{done: true, failed: true, message: fmt.Sprintf(format, args...)}
}

// verdict is what becomes of a release.
type verdict int

const (
	undecided verdict = iota
	accepted          // the task stays, and the messages of both tests are warnings
	rejected          // the deployment is undone
	abandoned         // another command has stopped the task, so nothing is undone
)

// begin starts the first watch. Runs that have failed before do not count.
func (t *trial) begin(o observation) {
	t.watchEnd = o.at.Add(t.watchLength)
	t.failedRuns = o.failedRuns
	t.earlierCrashes = o.crashes
}

// judge takes the next observation into account, and returns the verdict. From the deadline on, that
// is never undecided.
func (t *trial) judge(o observation) verdict {
	if o.stopped {
		return abandoned
	}
	if !t.exitTest.done {
		t.exitTest = t.testExits(o)
	}
	if o.hasFailed() { // also after the watch, while the exit test is open
		t.watchTest = failedWith("task %s is %s", t.id, o.result)
	}
	if !t.watchTest.done {
		t.watchTest = t.continueWatch(o)
	}
	switch {
	case t.exitTest.failed && t.replacesServer && o.canUndo:
		return rejected
	case t.watchTest.failed && o.canUndo:
		return rejected
	case t.watchTest.failed: // nothing better could run, and the task may yet recover
		return accepted
	case t.watchTest.done && t.exitTest.done:
		return accepted
	}
	return undecided
}

// continueWatch counts only failed runs. A watch passes although a readiness check fails, or an
// operator stops a process.
func (t *trial) continueWatch(o observation) testResult {
	if o.result == machine.Success {
		return passed
	}
	if o.failedRuns > t.failedRuns && t.isWatching() {
		t.failedWatches++
		t.watchEnd = time.Time{}
	}
	t.failedRuns = o.failedRuns
	switch {
	case o.crashLoop != "":
		return failedWith("%s of task %s is in a crash loop", o.crashLoop, t.id)
	case t.failedWatches >= max(maxFailedWatches, o.allowedFailures):
		return failedWith("task %s failed in %d watches", t.id, t.failedWatches)
	}
	mayBegin := o.ready || o.hasRestingProcess || (o.hasFailedSideJob && !o.awaitsRecovery)
	if !t.isWatching() && mayBegin {
		t.watchEnd = o.at.Add(t.watchLength)
	}
	switch {
	case t.isWatchOver(o):
		return t.passWatch(o)
	case !o.at.Before(t.deadline):
		return t.cutWatchShort(o)
	}
	return testResult{}
}

func (t *trial) isWatching() bool { return !t.watchEnd.IsZero() }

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

func (t *trial) passWatch(o observation) testResult {
	if o.ready {
		return passed
	}
	return passedWith("task %s has passed its watch, but is not ready now: %s", t.id, o.whyNotReady)
}

// cutWatchShort returns the result of the watch test at the deadline. The deadline alone does not fail
// a task that was ready in time.
func (t *trial) cutWatchShort(o observation) testResult {
	isProlonged := t.isWatching() && o.at.After(t.watchEnd) && o.awaitsCheck
	switch {
	case isProlonged && o.failingCheck != "":
		return failedWith("check %s of task %s kept failing until the timeout", o.failingCheck, t.id)
	case t.failedWatches == 0:
		return t.passWatch(o)
	case o.crashes == t.earlierCrashes: // a server may exit to reload, or to become a standby
		return passedWith(`a server of task %s exited with status 0, and no watch has passed before the timeout; see "dewar why %[1]s"`, t.id)
	case t.failedWatches > 1:
		return failedWith("task %s failed in %d watches before the timeout", t.id, t.failedWatches)
	case t.isWatching():
		return passedWith("task %s failed once, and the timeout has cut its second watch short", t.id)
	}
	return failedWith("task %s failed in its watch, and was not ready again before the timeout", t.id)
}

// testExits passes at the first observation unless the task has succeeded without serving, or its
// processes have so far only exited at once. Later exits with status 0 do not count.
func (t *trial) testExits(o observation) testResult {
	switch {
	case o.unserved != "":
		return failedWith(`task %s finished before %s passed its check; see "dewar logs %[1]s"; a server must stay in the foreground`, t.id, o.unserved)
	case o.immediateExits == 0:
		return passed
	case o.immediateExits >= maxImmediateExits:
		return failedWith(`the processes of task %s keep exiting at once; see "dewar logs %[1]s"; a server must stay in the foreground, and a periodic process must set min_duration`, t.id)
	case !o.at.Before(t.deadline):
		return failedWith("the processes of task %s did not stay up before the timeout", t.id)
	}
	return testResult{}
}

// messages returns what the tests have found.
func (t *trial) messages() (messages []string) {
	for _, result := range []testResult{t.exitTest, t.watchTest} {
		if result.message != "" {
			messages = append(messages, result.message)
		}
	}
	return messages
}
