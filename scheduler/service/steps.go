package service

import (
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task/health"
)

// ExplainingStep returns the event that best explains a task's status: the last one, or, for a
// task that the scheduler killed, the request to kill it. It is zero if there are no events yet.
func ExplainingStep(t *fsm.Task) fsm.Step {
	e := statusStep(t)
	if isUnkillable(t) {
		e.Message = strings.TrimPrefix(e.Message+"; "+t.Health.Reason, "; ")
	}
	return e
}

// isUnkillable reports whether a task that is being killed has a process that survives SIGKILL.
func isUnkillable(t *fsm.Task) bool {
	return t != nil && t.Status == fsm.TaskKilling && t.Health != nil && t.Health.Cause == health.CauseUnkillable
}

// statusStep is like ExplainingStep, but omits what delays a kill.
func statusStep(t *fsm.Task) (e fsm.Step) {
	n := len(t.Events)
	if n > 0 {
		e = t.Events[n-1]
	}
	onlyHostKnows := t.KillReason == "" && e.Message != ""
	if n > 1 && e.Status == fsm.TaskKilled && !onlyHostKnows {
		if request := t.Events[n-2]; request.Status == fsm.TaskKilling && request.Message != "" {
			request.Message = health.WithForcedStops(stepMessage(request), t.ListForcedStops())
			e = request
		}
	}
	e.Message = stepMessage(e)
	e.Reason = StepReason(e)
	if reason := unreadyReason(t); reason != "" && !onlyStepHasResult(t) {
		e.Message = "not ready: " + reason // the step has only the first reason
	}
	return e
}

// stepMessage returns the message of a step in the current wording.
func stepMessage(step fsm.Step) string {
	return health.RewordUnreadyStep(wording.Reword(step.Message))
}

// onlyStepHasResult reports whether the last step of a task has the result of a failing check, and its
// summary, which must not be nil, lacks it.
func onlyStepHasResult(t *fsm.Task) bool {
	kind := t.Health.Why().Kind
	lacksResult := kind == health.CheckUnhealthy || kind == health.CheckPending
	return t.ChecksFail && lacksResult && t.Events[len(t.Events)-1].FailingCheck() != ""
}

// unreadyReason returns the current reason why a live task is not ready, if its executor sends one.
func unreadyReason(t *fsm.Task) string {
	isLive := t.Status == fsm.TaskRunning || t.Status == fsm.TaskStarting
	if !isLive || t.Health == nil || t.Health.Ready {
		return ""
	}
	return t.Health.Reason
}

// StepReason returns Mesos' reason for a step if it explains something. For a live task the
// reason only says what triggered the status update, such as a health check.
func StepReason(step fsm.Step) string {
	if step.Status == fsm.TaskRunning || step.Status == fsm.TaskStarting {
		return ""
	}
	return step.Reason
}

// StatusMessage returns the message of a task's status for people, with any advice, but without Mesos' reason.
func StatusMessage(t *fsm.Task) string { return describeStatusStep(t).Message }

// describeStatusStep is statusStep with a message for people.
func describeStatusStep(t *fsm.Task) fsm.Step {
	e := statusStep(t)
	e.Message = health.Reword(e.Message)
	neverReported := len(t.Events) > 1 && t.Events[len(t.Events)-2].Status == fsm.TaskAssigned
	if neverReported && e.Reason == leader.ReasonExecutorTerminated && !leader.WasDropped(t) {
		e.Message += " before sending its first message; check that dewar-shim and dewar-executor are installed on this agent at the scheduler's --shim and --executor paths"
	}
	return e
}

// statusDetail returns the explanation of a task's status, including the executor's message.
func statusDetail(t *fsm.Task) string {
	switch e := describeStatusStep(t); {
	case e.Message != "" && e.Reason != "":
		return fmt.Sprintf(": %s (%s)", e.Message, e.Reason)
	case e.Message+e.Reason != "":
		return ": " + e.Message + e.Reason
	}
	return ""
}
