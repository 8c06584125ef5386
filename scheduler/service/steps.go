package service

import (
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/scheduler/core"
)

// ExplainingStep returns the event that best explains a task's status: the last one, or, for a
// task that the scheduler killed, the request to kill it. It is zero if there are no events yet.
func ExplainingStep(t *core.Task) core.Step {
	e := statusStep(t)
	if isUnkillable(t) {
		e.Message = strings.TrimPrefix(e.Message+"; "+t.Health.Reason, "; ")
	}
	return e
}

// isUnkillable reports whether a task that is being killed has a process that survives SIGKILL.
func isUnkillable(t *core.Task) bool {
	return t != nil && t.Status == core.TaskKilling && t.Health != nil && t.Health.HasCause(health.CauseUnkillable)
}

// statusStep is like ExplainingStep, but omits what delays a kill.
func statusStep(t *core.Task) (e core.Step) {
	n := len(t.Events)
	if n > 0 {
		e = t.Events[n-1]
	}
	onlyHostKnows := t.KillReason == "" && e.Message != ""
	if n > 1 && e.Status == core.TaskKilled && !onlyHostKnows {
		if request := t.Events[n-2]; request.Status == core.TaskKilling && request.Message != "" {
			for _, stop := range health.ForcedStops(e.Message) {
				request.Message = health.AppendForcedStop(stepMessage(request), stop)
			}
			e = request
		}
	}
	e.Message = stepMessage(e)
	e.Reason = StepReason(e)
	if reason := unreadyReason(t); reason != "" && !onlyStepHasResult(t, e) {
		e.Message = "not ready: " + reason // the step has only the first reason
	}
	return e
}

// unreadyReason returns the current reason why a live task is not ready, if its executor sends one.
func unreadyReason(t *core.Task) string {
	isLive := t.Status == core.TaskRunning || t.Status == core.TaskStarting
	if !isLive || t.Health == nil || t.Health.Ready {
		return ""
	}
	return t.Health.Reason
}

// StepReason returns Mesos' reason for a step if it explains something. For a live task the
// reason only says what triggered the status update, such as a health check.
func StepReason(step core.Step) string {
	if step.Status == core.TaskRunning || step.Status == core.TaskStarting {
		return ""
	}
	return step.Reason
}

// statusDetail returns the explanation of a task's status, including the executor's message.
func statusDetail(t *core.Task) string {
	e := statusStep(t)
	e.Message = health.Reword(e.Message)
	neverReported := len(t.Events) > 1 && t.Events[len(t.Events)-2].Status == core.TaskAssigned
	if neverReported && e.Reason == core.ReasonExecutorTerminated && !t.WasDropped() {
		e.Message += " before sending its first message; check that dewar-shim and dewar-executor are installed on this agent at the scheduler's --shim and --executor paths"
	}
	switch {
	case e.Message != "" && e.Reason != "":
		return fmt.Sprintf(": %s (%s)", e.Message, e.Reason)
	case e.Message+e.Reason != "":
		return ": " + e.Message + e.Reason
	}
	return ""
}
