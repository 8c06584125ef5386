package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// To Mesos, a task stays RUNNING while a readiness check fails or a process waits for its restart.
// Rollouts and service discovery must not treat such a task as healthy, so its executor sends a
// health summary with each report. The summary says whether the task is ready and whether it is
// listed. For an executor that sends none, both mean that the checks pass.
//
// Each change of readiness is a Step of the task, so for a ready task, Task.Since is how long it
// has been ready. Other changes of the summary replace Task.Health without a Step.

// crashLoopRecovery is how long a task that was THROTTLED must run to end its instance's crash loop.
const crashLoopRecovery = time.Minute

// Ready reports whether a task is RUNNING and not known to be unready. t may be nil.
func (t *Task) Ready() bool { return t != nil && t.Status == TaskRunning && !t.WasUnready() }

// Listed reports whether a task belongs in service discovery. It includes the scheduler's decision
// about a task that is waiting to restart. t may be nil.
func (t *Task) Listed() bool {
	if t == nil || t.Health == nil {
		return t.Ready()
	}
	unlistedByScheduler := t.Restart != nil && t.Restart.Wait.Unlisted
	return t.Status == TaskRunning && t.Health.Listed && !unlistedByScheduler
}

// CrashLooping reports whether a process of a task is in a crash loop. t may be nil.
func (t *Task) CrashLooping() bool {
	if t == nil || t.Health == nil {
		return false
	}
	return t.Status.IsStartingOrRunning() && t.Health.CrashLoop != ""
}

// HasProcessFailures reports whether a process of the task is known to have failed.
func (t *Task) HasProcessFailures() bool { return t.Health != nil && t.Health.Failures != 0 }

// CrashLooping reports whether an instance is in a crash loop: either a process keeps failing
// inside its newest task, or its tasks keep exiting early, so that the newest one was THROTTLED
// and has not yet run for crashLoopRecovery.
func (s *State) CrashLooping(slot Slot, now time.Time) bool {
	inst := s.Instances[slot]
	if inst == nil || inst.Wanted != Runs {
		return false
	}
	t := s.Tasks[inst.Task]
	if t == nil || t.KillReason != "" {
		return false
	}
	recovered := !t.Ran.IsZero() && now.Sub(t.Ran) >= crashLoopRecovery
	keepsExiting := t.Events[0].Status == TaskThrottled && !recovered
	return t.CrashLooping() || keepsExiting
}

// WasUnready reports whether the task was not ready when it was last RUNNING.
func (t *Task) WasUnready() bool {
	for _, step := range slices.Backward(t.Events) {
		if step.Status == TaskRunning {
			return step.Unready
		}
	}
	return false
}

// checksFail reports whether a check of the task is known to fail, whatever its processes do.
func (t *Task) checksFail() bool {
	if t.Health == nil {
		return t.WasUnready()
	}
	return t.ChecksFail
}

// changesHealth reports whether a status update changes the health of an active task.
func (r *Reported) changesHealth(t *Task) bool {
	switch {
	case t == nil || !t.Status.Active():
		return false
	case t.Unconfirmed, r.changesSummary(t):
		return true
	case r.NoHealth && t.Health != nil:
		return true
	case t.AwaitsReport && r.IsFromExecutor():
		return true
	}
	staysRunning := r.Status == TaskRunning && t.Status == TaskRunning
	return staysRunning && r.Ready != nil && *r.Ready == t.checksFail()
}

// changesSummary reports whether a status update has a summary that the task lacks so far.
func (r *Reported) changesSummary(t *Task) bool {
	switch {
	case r.Health == nil:
		return false
	case t.Health == nil || t.FromBackup:
		return true
	}
	return *t.Health != *r.Health || r.NotApplied != t.NotApplied
}

// storeHealth copies the summary of a status update into a copy of a task. An update from the
// master has none, and leaves the stored one as it is.
func (ap *applier) storeHealth(t *Task, r *Reported) {
	t.Unconfirmed = false
	t.FromBackup = t.FromBackup && r.Health == nil && !r.NoHealth
	if r.Health != nil || r.NoHealth {
		t.NotApplied = r.NotApplied
	}
	if r.NoHealth && t.Health != nil {
		r.Ready = cmp.Or(r.Ready, new(!t.ChecksFail))
		t.Health = nil
		t.ChecksFail = false
	}
	if r.Health == nil && t.Health == nil {
		return
	}
	t.ChecksFail = ap.checksFailAfter(t, r)
	t.Health = cmp.Or(r.Health, t.Health)
}

// markTasksFromBackup marks the active tasks of a State that was restored. Their health is outdated,
// because executors report only changes, and reconciliation includes no summaries.
func (s *State) markTasksFromBackup() {
	for id, old := range s.Tasks {
		if s.Format >= PacedFormat && old.Status.Active() {
			t := *old
			t.FromBackup = true
			s.Tasks[id] = &t
		}
	}
}

// checksFailAfter returns the value that checksFail has after a report. The master's response to a
// reconciliation says nothing about checks, and may show a task as RUNNING before its executor
// does. If an update or overlap depends on that task, its readiness checks count as failing until
// the executor reports them. Otherwise the previous value stays.
func (ap *applier) checksFailAfter(t *Task, r *Reported) bool {
	inst := ap.Instances[t.Slot()]
	switch {
	case r.Ready != nil:
		return !*r.Ready
	case t.Ran.IsZero() && inst != nil && ap.IsOnWatch(t.Slot()):
		return HasReadiness(&ap.Config(t).Job)
	}
	return t.checksFail()
}

// setStepReadiness records readiness in the step with which a task becomes or stays RUNNING.
func (ap *applier) setStepReadiness(step *Step, t *Task, r *Reported) {
	if ap.Format >= HealthFormat {
		step.Reason = "" // it only names what triggered the update
	}
	if t.Health != nil {
		step.Unready = !t.Health.Ready
		if step.Unready {
			reason, check := unreadyReason(t, r)
			step.Message = "not ready: " + reason
			step.Check = check
		}
		return
	}
	step.Unready = ap.checksFailAfter(t, r)
	if step.Unready {
		reason := ap.message(wording.ReadinessFails)
		if r.Ready != nil && r.Message != "" {
			reason = r.Message
		}
		step.Message = ap.message(wording.NotReady, reason)
	}
}

// unreadyReason explains a summary that is not ready. The message of an update about a failing
// check is more detailed than the summary, because it includes the result of the probe. check names
// the check that the reason is about, if the summary has such fields.
func unreadyReason(t *Task, r *Reported) (reason, check string) {
	checkFails := r.Ready != nil && !*r.Ready
	if checkFails && r.Message != "" && t.Health.CrashLoop == "" {
		return r.Message, t.Health.FailingCheck
	}
	return cmp.Or(t.Health.Reason, "no reason was reported"), t.Health.Problem.Value().CheckName()
}

// refreshHealth stores t, a copy of old whose health has changed but whose status has not. It also
// restarts or ends the task's watch.
func (ap *applier) refreshHealth(old, t *Task, r Reported) {
	if t.Status == TaskRunning {
		if step := ap.newStep(t, TaskRunning, r); step.Unready != old.WasUnready() {
			t.appendStep(step)
		}
		if ap.Format >= PacedFormat && old.Listed() && !t.Listed() {
			t.ListedUntil = ap.now
		}
		conditionChanged := ap.MeetsWatchCondition(t) != ap.MeetsWatchCondition(old)
		failureCounts := newFailures(old, t) > 0 && !ap.IsRollingBack(t.Job)
		if old.Unconfirmed || conditionChanged || failureCounts {
			t.setDeadline(ap.updateDeadline(t)) // the watch starts over
		} else if t.AwaitsReport && r.IsFromExecutor() {
			t.setDeadline(time.Time{}) // the watch has passed
		}
	}
	servingChanged := t.Ready() != old.Ready() || t.Listed() != old.Listed()
	if servingChanged || t.CrashLooping() != old.CrashLooping() || t.AwaitsReport != old.AwaitsReport {
		ap.saveTask(t)
		return
	}
	ap.putTask(t.ID, t) // not in the Outcome, so that each restart in a crash loop is not an event for users
	ap.touched = append(ap.touched, t.Slot())
}

// HasReadiness reports whether the task of a job has a readiness check.
func HasReadiness(j *task.Job) bool {
	for _, c := range j.Task.AllChecks() {
		if c.Role == task.Readiness {
			return true
		}
	}
	return false
}

// instanceReady reports whether the newest task of an instance is ready.
func (s *State) instanceReady(slot Slot) bool { return s.Tasks[s.Instances[slot].Task].Ready() }
