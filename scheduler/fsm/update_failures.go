package fsm

import (
	"fmt"
	"slices"
	"strings"
)

// A bad revision does not always make its tasks exit: the executor may restart a failing process
// inside a task that stays RUNNING. And a task that does exit may be the victim of its host. This
// file decides what counts as a failure of an instance in an update. It raises Instance.Failures,
// which evaluateInstance compares with max_per_instance_failures.

// maxHostFaults is the number of consecutive early exits after which a task that never ran, or lost
// its shim, counts as a failure even if its host is blamed. Otherwise an image whose pull is killed on
// every host would keep an update waiting forever.
const maxHostFaults = 5

// IsRollingBack reports whether the update of a job is rolling back.
func (s *State) IsRollingBack(key Key) bool {
	u := s.Jobs[key].Update
	return u != nil && u.IsRollingBack()
}

// MeetsWatchCondition reports whether a task, which may be nil, is in the state that it must keep
// throughout its watch. Normally, it must be ready and not in a crash loop.
//
// A rollback demands less, because it must be able to restore a revision in which a process was
// failing all along. It accepts a RUNNING task whose checks pass, unless the task is still
// starting, or would replace a task that serves while it does not.
func (s *State) MeetsWatchCondition(t *Task) bool {
	if t == nil || !s.IsRollingBack(t.Job) {
		return t.Ready() && !t.CrashLooping()
	}
	if t.Status != TaskRunning || t.checksFail() {
		return false
	}
	neverListed := t.Health != nil && !t.Health.Listed && t.ListedUntil.IsZero()
	starting := s.Format >= PacedFormat && neverListed && !t.HasProcessFailures()
	return !starting && !s.onlyOtherTaskServes(t)
}

// newFailures returns the number of process failures between two versions of a task. Failures
// that stop the task are left out, because its exit counts.
func newFailures(old, t *Task) int {
	switch {
	case t.Health == nil || t.Health.Stopping:
		return 0
	case old.Health == nil:
		return t.Health.Failures
	}
	return max(0, t.Health.Failures-old.Health.Failures)
}

// countProcessFailures counts the process failures in the summary of an active task against an
// update that rolls forward. old is the task before the report. A crash loop fails the instance at
// once, even after it has passed. Other failures count only in flight and once the watch has begun,
// because a process may fail while it waits for another to start.
func (ap *applier) countProcessFailures(old, t *Task) {
	if t.Health == nil || !ap.runsNewVersion(t) {
		return
	}
	inst := *ap.Instances[t.Slot()]
	allowed := ap.Jobs[t.Job].UpdateConfig().MaxPerInstanceFailures
	switch failures := newFailures(old, t); {
	case t.Health.CrashLoop != "":
		if !inst.IsInFlight() && !ap.reopen(t, &inst) {
			return
		}
		inst.Failures = allowed + 1
		ap.recordUpdateFailure(t, "crash loop: "+DescribeLastFailure(t), "")
	case failures > 0 && inst.IsInFlight() && ap.watchBegan(old):
		inst.Failures += min(failures, allowed+1)
		inst.Updating = ap.now
		ap.recordUpdateFailure(t, DescribeLastFailure(t), "")
	default:
		return
	}
	ap.Instances[t.Slot()] = &inst
}

// runsNewVersion reports whether t is the wanted task of its instance, and belongs to an update
// that rolls forward or is paused on that way.
func (s *State) runsNewVersion(t *Task) bool {
	u, inst := s.Jobs[t.Job].Update, s.Instances[t.Slot()]
	if u == nil || u.IsRollingBack() || t.Revision != u.Revision {
		return false
	}
	if inst == nil || inst.Wanted != Runs {
		return false
	}
	return inst.Task == t.ID && t.Number >= inst.First && t.KillReason == ""
}

// watchBegan reports whether a task has ever been ready, other than while it was fresh. A task
// without checks is watched from its start, even if its first failure came before its first status update.
func (ap *applier) watchBegan(t *Task) bool {
	return !ap.Config(t).HasChecks() || ap.wasReadyAfterMinRun(t, ap.now)
}

func (c *Config) HasChecks() bool {
	for range c.Job.Task.AllChecks() {
		return true
	}
	return false
}

// DescribeLastFailure returns the last process failure in the summary of a task.
func DescribeLastFailure(t *Task) string {
	failure := t.Health.LastFailure.Value()
	switch {
	case failure.Process == "":
		return "a process failed"
	case failure.Output == "":
		return fmt.Sprintf("process %s %s", failure.Process, failure.Exit)
	}
	return fmt.Sprintf("process %s %s; last output: %s", failure.Process, failure.Exit, failure.Output)
}

// countExit counts an exit against the update of its job, if there is one. inst is the caller's
// copy of the instance, and failures is its Failures before the exit. A host fault counts only
// after maxHostFaults short runs. An instance that has already passed is put back in flight.
func (ap *applier) countExit(inst *Instance, failures int, t *Task, r Reported) {
	executorStarted := t.Health != nil || r.ShimLost
	blamesHost := r.HostFault && (executorStarted || ap.Format >= HostFaultFormat)
	switch {
	case blamesHost && inst.ShortRuns < maxHostFaults:
		return
	case !inst.IsInFlight():
		before := *inst
		before.Failures = failures
		mayBeOwnFault := !r.HostFault || r.ShimLost
		if ap.Format < HealthFormat || !mayBeOwnFault || !ap.runsNewVersion(t) {
			return
		}
		if reopened := ap.reopen(t, &before); !reopened {
			return
		}
	}
	inst.Failures = failures + 1
	inst.Updating = ap.now
	if r.ShimLost {
		inst.Failures = max(inst.Failures, ap.Jobs[t.Job].UpdateConfig().MaxPerInstanceFailures+1)
	}
	ap.recordUpdateFailure(t, strings.TrimSuffix(string(t.Status)+": "+r.Message, ": "), r.Stderr)
}

// reopen puts an instance that has passed its watch back in flight, so that it is judged again.
// It returns false if the update has already counted the instance as failed. The caller stores
// inst.
func (ap *applier) reopen(t *Task, inst *Instance) bool {
	job := ap.Jobs[t.Job]
	u := *job.Update
	if job.HasFailed(inst) || !slices.Contains(u.Started(), t.Instance) {
		return false
	}
	inst.Updating = ap.now
	u.InFlight++
	if u.Status == ForwardPaused && len(u.Failures) < maxRecordedFailures {
		u.setStatus(ap, t.Job, ForwardPaused, fmt.Sprintf("instance %d failed after its watch period", t.Instance))
	}
	ap.setUpdate(t.Job, &u)
	return true
}

// recordUpdateFailure adds a failure to the history of an update.
func (ap *applier) recordUpdateFailure(t *Task, message, stderr string) {
	if ap.Format >= HostFaultFormat {
		message = WithHost(t, message)
	}
	if u := *ap.Jobs[t.Job].Update; len(u.Failures) < maxRecordedFailures {
		u.Failures = append(slices.Clip(u.Failures), Failure{ap.now, t.Instance, t.ID, message, stderr})
		ap.setUpdate(t.Job, &u)
		ap.rememberFailure(t, t.Agent, longAvoidDuration)
	}
}

// WithHost adds the host of a task, if it has one, to a message about the task.
func WithHost(t *Task, message string) string {
	if t.Host == "" {
		return message
	}
	return message + " (on " + t.Host + ")"
}
