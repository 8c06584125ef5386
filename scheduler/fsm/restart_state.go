package fsm

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/task/health"
)

// The restart budget (restart_budget.go) and reschedule_after (reschedule.go) both need to remember
// how long an instance has been in trouble, which a health summary does not say. This file derives
// the part for the budget from successive summaries. The request of an executor is waiting,
// granted, or timed out, which means that it has restarted without a response.

// RestartState is the state of a task under its job's restart_budget and reschedule_after. Each field is
// zero unless it applies, and Task.Restart is nil if all are.
//
// Invariant: in an active task, Wait is set exactly if the summary has a waiting request.
type RestartState struct {
	Wait      RestartWait `json:"wait,omitzero"`
	UsedGrant UsedGrant   `json:"hold,omitzero"`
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

// UsedGrant records that an instance has restarted because of a check, and keeps its grant until it has
// recovered. A task passes it on to its replacement, unless a user or an
// update replaces the task.
type UsedGrant struct {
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

// RestartState returns a copy of t.Restart, or the zero value. t may be nil.
func (t *Task) RestartState() RestartState {
	if t == nil || t.Restart == nil {
		return RestartState{}
	}
	return *t.Restart
}

// setRestartState sets Restart in a copy of a task.
func (t *Task) setRestartState(h RestartState) {
	t.Restart = nil
	if h != (RestartState{}) {
		t.Restart = new(h)
	}
}

// RestartRequest returns the request in the summary of a task, or the zero value.
func (t *Task) RestartRequest() health.RestartRequest {
	if t.Health == nil {
		return health.RestartRequest{}
	}
	return t.Health.Restart.Value()
}

// WaitsForRestart reports whether a task is waiting for permission to restart, and can be
// reached. t may be nil.
func (t *Task) WaitsForRestart() bool {
	if t == nil || t.Restart == nil {
		return false
	}
	return !t.Restart.Wait.Since.IsZero() && t.Status.IsStartingOrRunning()
}

// IsRestarting reports whether the executor has acted on a request and is not ready again.
func IsRestarting(r health.RestartRequest) bool {
	return r.State == health.RestartGranted || r.State == health.RestartTimedOut
}

// trackRestart updates Restart in a copy of a task that has its new summary and is about to get
// the status next. Status updates are merged, so any number of requests may lie between the two
// summaries.
func (ap *applier) trackRestart(old, t *Task, next Status) {
	previous, request := old.RestartRequest(), t.RestartRequest()
	if t.Restart == nil && request.State == "" {
		return
	}
	h := t.RestartState()
	stopsWaiting := !h.Wait.Since.IsZero() && request.State == ""
	isReady := next.Active() && t.Health != nil && t.Health.Ready
	if stopsWaiting && isReady && t.Health.Restarts == old.Health.Restarts {
		ap.recordRestartChange(t, RestartWithdrawn, "no longer needs a restart: check %s has recovered", previous.Check)
	}
	h.Wait = ap.nextWait(h.Wait, previous, request)
	h.UsedGrant = ap.nextUsedGrant(t, h.UsedGrant, previous, request)
	if !next.Active() && h.Wait.Granted { // the executor did not report what became of the grant
		h.Wait.Granted = false
		h.UsedGrant = cmp.Or(h.UsedGrant, UsedGrant{Since: ap.now, Process: request.Process, Check: request.Check})
	}
	t.setRestartState(h)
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

// nextUsedGrant returns the UsedGrant of a task whose request has changed from previous to request.
func (ap *applier) nextUsedGrant(t *Task, grant UsedGrant, previous, request health.RestartRequest) UsedGrant {
	// A granted request ends only when the task has recovered, even if no update has shown that, or
	// when an operator stops the process.
	wasReady := previous.State == health.RestartGranted && request.ID != previous.ID
	switch {
	case grant.Since.IsZero():
	case wasReady, ap.hasRecovered(t, grant, request):
		ap.recordRestartChange(t, RestartRecovered, "has recovered and released the restart budget after %v", ap.now.Sub(grant.Since).Round(time.Second))
		grant = UsedGrant{}
	case grant.TimedOut && request.Waiting(): // it never had a grant, so it must wait its turn
		grant = UsedGrant{}
	}
	isUnchanged := request.ID == previous.ID && request.State == previous.State
	if !IsRestarting(request) || isUnchanged {
		return grant
	}
	timedOut := request.State == health.RestartTimedOut
	if timedOut {
		ap.recordRestartChange(t, RestartTimedOut, "is restarting without permission, because it did not hear from the scheduler (restart_budget.timeout)")
	} else {
		ap.recordRestartChange(t, RestartBegun, "is restarting because check %s fails, and holds the restart budget until it has recovered", request.Check)
	}
	return cmp.Or(grant, UsedGrant{Since: ap.now, Process: request.Process, Check: request.Check, TimedOut: timedOut})
}

// hasRecovered reports whether a task is listed again and passes the check that made it restart. Up
// to format 3, it must be ready.
func (s *State) hasRecovered(t *Task, grant UsedGrant, request health.RestartRequest) bool {
	if t.Health == nil || IsRestarting(request) {
		return false
	}
	failsAgain := request.Waiting() && request.Process == grant.Process && request.Check == grant.Check
	return t.Health.Ready || (s.Format >= PacedFormat && t.Health.Listed && !failsAgain)
}

// inheritRestartState copies the UsedGrant and CrashLoop of an instance's last task to its new task t, unless
// the last task was superseded.
func (ap *applier) inheritRestartState(t *Task, inst *Instance) {
	if last := ap.Tasks[t.Ancestor]; last != nil && last.Restart != nil && last.Number >= inst.First {
		t.setRestartState(RestartState{UsedGrant: last.Restart.UsedGrant, CrashLoop: last.Restart.CrashLoop})
	}
}

// clearRestartState makes a task that a user has restarted start over, although it is not replaced.
func (ap *applier) clearRestartState(old *Task) {
	if old.Restart != nil {
		t := *old
		t.Restart = nil
		ap.putTask(t.ID, &t)
	}
}

// recordRestartChange records a Change whose message completes a sentence about t's instance.
func (ap *applier) recordRestartChange(t *Task, status, format string, args ...any) {
	message := fmt.Sprintf("instance %d ", t.Instance) + fmt.Sprintf(format, args...)
	ap.changes = append(ap.changes, Change{About: AboutRestart, Job: t.Job, Status: status, Message: message})
}

// shiftRestartState moves the times in a copy of a task by d, so that waits keep their order and length.
func (t *Task) shiftRestartState(d time.Duration) {
	h := t.RestartState()
	for _, at := range []*time.Time{&h.Wait.Since, &h.Wait.Queued, &h.UsedGrant.Since, &h.CrashLoop.Since} {
		*at = shiftTime(*at, d)
	}
	t.setRestartState(h)
}
