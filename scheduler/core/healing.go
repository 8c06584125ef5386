package core

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/internal/health"
)

// The restart budget (restart_budget.go) and reschedule_after (reschedule.go) both need to remember
// how long an instance has been in trouble, which a health summary does not say. This file derives
// the part for the budget from successive summaries. The request of an executor is waiting,
// granted, or timed out, which means that it has restarted without a response.

// Healing is the state of a task under its job's restart_budget and reschedule_after. Each field is
// zero unless it applies, and Task.Healing is nil if all are.
//
// Invariant: in an active task, Wait is set exactly if the summary has a waiting request.
type Healing struct {
	Wait      RestartWait `json:"wait,omitzero"`
	Hold      RestartHold `json:"hold,omitzero"`
	CrashLoop CrashLoop   `json:"crash_loop,omitzero"`
}

// RestartWait is what the scheduler has decided about the waiting request in a task's summary.
type RestartWait struct {
	Since    time.Time `json:"since"`              // when the scheduler learned of the wait
	Queued   time.Time `json:"queued"`             // orders the queue: Since, or when the last grant expired
	Granted  bool      `json:"granted,omitempty"`  // the task has a grant that is not known to be used
	Renewals int       `json:"renewals,omitempty"` // number of grants that reached the executor too late
	Reviewed bool      `json:"reviewed,omitempty"` // Unlisted has been decided

	// Unlisted takes the task out of service discovery while it waits.
	Unlisted bool `json:"unlisted,omitempty"`
}

// RestartHold records that an instance holds the restart budget: it has restarted because of a
// check, and has not recovered since. A task passes it on to its replacement, unless a user or an
// update replaces the task.
type RestartHold struct {
	Since    time.Time `json:"since"`
	Process  string    `json:"process,omitempty"`
	Check    string    `json:"check"`
	TimedOut bool      `json:"timed_out,omitempty"` // the executor acted without a grant
}

// Statuses of a Change about a restart.
const (
	RestartWaiting   = "waiting"
	RestartWithdrawn = "withdrawn"
	RestartGranted   = "granted"
	RestartExpired   = "expired" // the grant was not used in time
	RestartBegun     = "restarting"
	RestartTimedOut  = "timed_out" // the executor acted without a grant
	RestartRecovered = "recovered"
	Rescheduling     = "rescheduling"
	RestartFailed    = "failed" // a rolling restart has ended early
)

// healing returns a copy of t.Healing, or the zero value. t may be nil.
func (t *Task) healing() Healing {
	if t == nil || t.Healing == nil {
		return Healing{}
	}
	return *t.Healing
}

// setHealing sets Healing in a copy of a task.
func (t *Task) setHealing(h Healing) {
	t.Healing = nil
	if h != (Healing{}) {
		t.Healing = new(h)
	}
}

// restartRequest returns the request in the summary of a task, or the zero value.
func (t *Task) restartRequest() health.RestartRequest {
	if t.Health == nil {
		return health.RestartRequest{}
	}
	return t.Health.Restart.Request()
}

// WaitsForRestart reports whether a task is waiting for permission to restart, and can be
// reached. t may be nil.
func (t *Task) WaitsForRestart() bool {
	if t == nil || t.Healing == nil {
		return false
	}
	return !t.Healing.Wait.Since.IsZero() && t.Status.isStartingOrRunning()
}

// isRestarting reports whether the executor has acted on a request and is not ready again.
func isRestarting(r health.RestartRequest) bool {
	return r.State == health.RestartGranted || r.State == health.RestartTimedOut
}

// trackRestart updates Healing in a copy of a task that has its new summary and is about to get
// the status next. Status updates are merged, so any number of requests may lie between the two
// summaries.
func (ap *applier) trackRestart(old, t *Task, next Status) {
	previous, request := old.restartRequest(), t.restartRequest()
	if t.Healing == nil && request.State == "" {
		return
	}
	h := t.healing()
	stopsWaiting := !h.Wait.Since.IsZero() && request.State == ""
	isReady := next.Active() && t.Health != nil && t.Health.Ready
	if stopsWaiting && isReady && t.Health.Restarts == old.Health.Restarts {
		ap.recordHealingChange(t, RestartWithdrawn, "no longer needs a restart: check %s has recovered", previous.Check)
	}
	h.Wait = ap.nextWait(h.Wait, previous, request)
	h.Hold = ap.nextHold(t, h.Hold, previous, request)
	if !next.Active() && h.Wait.Granted { // the executor did not report what became of the grant
		h.Wait.Granted = false
		h.Hold = cmp.Or(h.Hold, RestartHold{Since: ap.now, Process: request.Process, Check: request.Check})
	}
	t.setHealing(h)
}

// nextWait returns the wait of a task whose request has changed from previous to request. A request
// with the same Since and a new ID is a renewal after a late grant, and keeps its place in the
// queue.
func (ap *applier) nextWait(w RestartWait, previous, request health.RestartRequest) RestartWait {
	switch {
	case !request.Waiting():
		return RestartWait{}
	case !previous.Waiting() || previous.Since != request.Since:
		return RestartWait{Since: ap.now, Queued: ap.now}
	case previous.ID != request.ID:
		w.Renewals++
	}
	return w
}

// nextHold returns the hold of a task whose request has changed from previous to request.
func (ap *applier) nextHold(t *Task, hold RestartHold, previous, request health.RestartRequest) RestartHold {
	// A granted request ends only when the task has recovered, even if no update has shown that, or
	// when an operator stops the process.
	wasReady := previous.State == health.RestartGranted && request.ID != previous.ID
	switch {
	case hold.Since.IsZero():
	case wasReady, ap.hasRecovered(t, hold, request):
		ap.recordHealingChange(t, RestartRecovered, "has recovered and released the restart budget after %v", ap.now.Sub(hold.Since).Round(time.Second))
		hold = RestartHold{}
	case hold.TimedOut && request.Waiting(): // it never had a grant, so it must wait its turn
		hold = RestartHold{}
	}
	isUnchanged := request.ID == previous.ID && request.State == previous.State
	if !isRestarting(request) || isUnchanged {
		return hold
	}
	timedOut := request.State == health.RestartTimedOut
	if timedOut {
		ap.recordHealingChange(t, RestartTimedOut, "is restarting without permission, because it did not hear from the scheduler (restart_budget.timeout)")
	} else {
		ap.recordHealingChange(t, RestartBegun, "is restarting because check %s fails, and holds the restart budget until it has recovered", request.Check)
	}
	return cmp.Or(hold, RestartHold{Since: ap.now, Process: request.Process, Check: request.Check, TimedOut: timedOut})
}

// hasRecovered reports whether a task is listed again and passes the check that made it restart. Up
// to format 3, it must be ready.
func (s *State) hasRecovered(t *Task, hold RestartHold, request health.RestartRequest) bool {
	if t.Health == nil || isRestarting(request) {
		return false
	}
	failsAgain := request.Waiting() && request.Process == hold.Process && request.Check == hold.Check
	return t.Health.Ready || (s.Format >= pacedFormat && t.Health.Listed && !failsAgain)
}

// inheritHealing copies the Hold and CrashLoop of an instance's last task to its new task t, unless
// the last task was superseded.
func (ap *applier) inheritHealing(t *Task, inst *Instance) {
	if last := ap.Tasks[t.Ancestor]; last != nil && last.Healing != nil && last.Number >= inst.First {
		t.setHealing(Healing{Hold: last.Healing.Hold, CrashLoop: last.Healing.CrashLoop})
	}
}

// clearHealing makes a task that a user has restarted start over, although it is not replaced.
func (ap *applier) clearHealing(old *Task) {
	if old.Healing != nil {
		t := *old
		t.Healing = nil
		ap.putTask(t.ID, &t)
	}
}

// recordHealingChange records a Change whose message completes a sentence about t's instance.
func (ap *applier) recordHealingChange(t *Task, status, format string, args ...any) {
	message := fmt.Sprintf("instance %d ", t.Instance) + fmt.Sprintf(format, args...)
	ap.changes = append(ap.changes, Change{About: AboutRestart, Job: t.Job, Status: status, Message: message})
}

// shiftHealing moves the times in a copy of a task by d, so that waits keep their order and length.
func (t *Task) shiftHealing(d time.Duration) {
	h := t.healing()
	for _, at := range []*time.Time{&h.Wait.Since, &h.Wait.Queued, &h.Hold.Since, &h.CrashLoop.Since} {
		*at = shiftTime(*at, d)
	}
	t.setHealing(h)
}
