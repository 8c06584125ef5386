package fsm

import (
	"slices"
	"time"
)

// A task that keeps failing must not be restarted in a tight loop, and a batch instance has only
// max_task_failures attempts. But many exits are not the task's fault, and must cost it neither
// time nor attempts. This file decides whom an exit counts against.

const (
	MinSuccessfulRun = 5 * time.Minute  // a run of at least this length counts as successful
	InitialBackoff   = 30 * time.Second // backoff after the second consecutive short run
	MaxBackoff       = 5 * time.Minute
)

// notLaunchedReasons lists the Mesos reasons for losing a task that was never launched: its
// offers were no longer valid, or the call never reached the master.
var notLaunchedReasons = []string{"REASON_INVALID_OFFERS", "REASON_RECONCILIATION"}

// handleTaskExit updates an instance after its task t has exited: its backoff, the agent it
// avoids, and whether it is done. previous is the status of t before the exit. A requested kill
// is not a failure, and the exit of a replaced task changes nothing, with two exceptions: when
// any task of a non-service job succeeds, its instance is done, and the old task of a hold or of
// an update's overlap has a backoff too.
func (ap *applier) handleTaskExit(t *Task, previous Status, r Reported) {
	if ap.Instances[t.Slot()] == nil {
		return
	}
	if t.Status == TaskLost {
		ap.markSkippable(t, previous)
	}
	if previous.Active() {
		ap.restartTimeoutsAfterKill(t)
	}
	inst := *ap.Instances[t.Slot()]
	service := ap.Config(t).Job.Service
	isWanted := t.Number >= inst.First && inst.Wanted == Runs
	isUnrequested := (t.KillReason == "" || t.launchTimedOut()) && r.Vanished == nil
	switch {
	case t.Status == TaskFinished && !service && isWanted:
		inst.Wanted = Done
		inst.Task = t.ID
		if ap.keepsFailedOn(ap.Config(t)) {
			inst.removeFailedOn(t.Agent)
		}
		ap.recordSuccess(t)
	case ap.isOldTaskOfHold(t) && previous.Active() && isUnrequested:
		ap.recordHeldExit(&inst, t, previous, r)
	case inst.IsFallbackTask(t) && previous.Active():
		ap.recordFallbackExit(&inst, t, previous, r, isUnrequested)
	case t.ID != inst.Task || !previous.Active():
		return
	case isWanted && ap.HasUnknownResult(t):
		inst.Wanted = Done
	default:
		inst.After = time.Time{}
		inst.Avoid = ""
		if ap.ranLong(t) && !ap.Jobs[t.Job].IsMoving(t.Instance) && !ap.keepsFailedOn(ap.Config(t)) {
			inst.FailedOn = nil
		}
		if isUnrequested {
			failures := inst.Failures
			if own := ap.attributeExit(&inst, t, previous, r); own {
				ap.countExit(&inst, failures, t, r)
			}
		}
		maxFailures := ap.Config(t).Job.MaxTaskFailures
		outOfAttempts := maxFailures > 0 && inst.Failures >= maxFailures
		if !service && outOfAttempts && inst.Wanted == Runs {
			inst.Wanted = Done
		}
	}
	ap.Instances[t.Slot()] = &inst
}

// attributeExit records an exit that the scheduler did not request in inst, the caller's copy of
// the instance. It reports whether the exit may count against an update; countExit decides that.
//
//   - If the host has shut down, someone else has killed the task, the task was unreachable before
//     it was lost, or it was never launched, the exit counts against nobody.
//   - Any other host fault counts against the agent. If it may repeat on every host, it also causes
//     a backoff, and may count against an update.
//   - The task's own exit may count against an update, and causes a backoff after a short run. If
//     the status is FAILED, it raises Instance.Failures, and counts against the agent too unless
//     the task is a service's and ran long.
//
// As an exception, a first short run that the executor rejected (wasRejected) neither raises
// Failures nor counts against an update.
func (ap *applier) attributeExit(inst *Instance, t *Task, previous Status, r Reported) (own bool) {
	long := ap.ranLong(t)
	if long {
		inst.ShortRuns = 0
	}
	// The executor may be missing on every agent, and a task may kill its shim on every host.
	failedToStart := t.Status == TaskFailed && t.Ran.IsZero()
	lostShimEarly := r.ShimLost && !long
	mayRepeat := failedToStart || lostShimEarly
	switch {
	case r.HostShutdown:
		if inst.IsInFlight() { // the next task gets the full start_timeout
			inst.Updating = ap.now
		}
		return false
	case t.Status == TaskKilled: // by an operator
		return false
	case previous == TaskPartitioned && r.HostFault: // caused by the network
		return false
	case previous == TaskAssigned && slices.Contains(notLaunchedReasons, r.Reason):
		return false
	case r.HostFault:
		ap.recordFailure(inst, t, true)
		if mayRepeat {
			ap.backOff(inst, t)
		}
	case !long:
		ap.backOff(inst, t)
		if t.Status == TaskFailed {
			ap.recordFailure(inst, t, false)
		}
		if ap.wasRejected(t) && inst.ShortRuns == 1 { // another host may accept it
			return false
		}
	case t.Status == TaskFailed && ap.Format >= HostFaultFormat && !ap.Config(t).Job.Service: // another failure could cost a run
		ap.recordFailure(inst, t, false)
	}
	if t.Status == TaskFailed && !r.HostFault {
		inst.Failures++
	}
	return !r.HostFault || mayRepeat
}

// wasRejected reports whether the executor has rejected a task before starting any process, as it does
// if the host lacks the task's user.
func (s *State) wasRejected(t *Task) bool {
	return s.Format >= HostFaultFormat && t.Status == TaskFailed && t.Ran.IsZero() && t.Events[len(t.Events)-1].Reason == "REASON_TASK_INVALID"
}

// ranLong reports whether a task that just exited ran for at least MinSuccessfulRun.
func (ap *applier) ranLong(t *Task) bool {
	return !t.Ran.IsZero() && ap.now.Sub(t.Ran) >= MinSuccessfulRun
}

// backOff counts a short run and sets the back-off.
func (ap *applier) backOff(inst *Instance, t *Task) {
	inst.ShortRuns++
	inst.After = ap.now.Add(backoffDelay(inst.ShortRuns, t.Number))
}

// backoffDelay returns the backoff after the given number of consecutive short runs: 0, 30s, then
// doubling up to 5 minutes. Up to 25% of jitter, derived from the task number, is subtracted so
// that tasks that exited together do not restart together.
func backoffDelay(short int, number uint64) time.Duration {
	if short < 2 {
		return 0
	}
	d := min(InitialBackoff<<min(short-2, 8), MaxBackoff)
	return d - time.Duration(SplitMix64(number)%uint64(d/4))
}

// runsElsewhere reports whether the job of t also runs on a different agent. If
// so, the agent of t may be the cause of its failure.
func (ap *applier) runsElsewhere(t *Task) bool {
	if ap.Jobs[t.Job].Update != nil {
		return ap.versionRunsElsewhere(t)
	}
	running := ap.jobs[t.Job].running
	if _, onAgent := running[t.Agent]; onAgent {
		return len(running) > 1
	}
	return len(running) > 0
}

// CopyAgent returns a copy of the agent with the given ID, or a new agent if it is unknown.
func (s *State) CopyAgent(id string) Agent {
	if a := s.Agents[id]; a != nil {
		return *a
	}
	return Agent{ID: id}
}
