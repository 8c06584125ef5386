package web

import (
	"path"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/taskview"
)

// An executor reports why its task is not ready now. Once the supervisor reacts to a failure, that reason
// is only a consequence: the process is being stopped, or its check has not passed since the restart.
// This file finds the failure behind it.

// taskExplainer explains the status of a task.
type taskExplainer struct {
	task       *fsm.Task
	config     *fsm.Config
	overview   taskview.Overview // may be empty
	showOutput bool
}

// explain returns the sentences that replace the message of the task's status, the cause first. Some may be empty.
func (e taskExplainer) explain(status string) []string {
	t := e.task
	status = strings.TrimPrefix(status, notReadyPrefix)
	isLive := t.Status == fsm.TaskRunning || t.Status == fsm.TaskStarting
	switch {
	case !t.Status.Active():
		return splitConsequence(status, t)
	case t.Status == fsm.TaskPartitioned:
		return []string{"the agent is unreachable, so the task may or may not be running", status}
	case t.CrashLooping() && t.Health.Cause == health.CauseLastFailure:
		return []string{ownFailure(t)} // the status would only repeat the task's state
	case t.Ready():
		return []string{e.describeFailedProbe(), status}
	case t.WaitsForRestart() || !isLive || t.Health == nil:
		return []string{status}
	case t.Health.Why().Kind == health.TaskStopping, t.Health.Why().Kind == health.ProcessStopping:
		return e.explainStop()
	case t.CrashLooping(), t.Health.Cause == health.CauseLastFailure:
		return []string{ownFailure(t), status}
	case e.awaitsCheckAfterRestart():
		return []string{ownFailure(t), "since the restart, " + t.Health.Reason}
	}
	return []string{status}
}

// explainStop explains why the task or one of its processes is being stopped.
func (e taskExplainer) explainStop() []string {
	reason := e.task.Health.Reason
	process := e.task.Health.Why().Process
	if check := e.describeFailingCheck(); check != "" {
		return []string{check, reason}
	}
	for _, p := range e.overview.Processes {
		if p.Name == process && p.StopReason != "" {
			return []string{reason + ": " + p.StopReason}
		}
		hasNoRetries := p.Name == e.task.Health.LastFailure.Value().Process && p.State == string(machine.RunFailed)
		if hasNoRetries && e.task.Health.Stopping {
			return []string{ownFailure(e.task), reason}
		}
	}
	return []string{reason}
}

// describeFailingCheck describes the unhealthy check that stops a process or the task, or returns "".
// The observer has its latest result. The scheduler has only the first reason why the task was not ready.
func (e taskExplainer) describeFailingCheck() string {
	step := e.task.Events[len(e.task.Events)-1]
	for process, c := range e.config.Job.Task.AllChecks() {
		if c.Action == task.NoAction {
			continue
		}
		name := path.Join(process, c.Name)
		live := e.findCheck(name)
		isStored := e.task.ChecksFail && step.FailingCheck() == name
		switch {
		case live.Broken && (e.showOutput || !isStored):
			return e.describeFailing(live)
		case isStored && (live.Broken || live.Name == ""):
			return strings.TrimPrefix(storedMessage(step.Message), notReadyPrefix)
		}
	}
	return ""
}

// describeFailedProbe describes a check that is still healthy although its last probe has failed, or
// returns "". That is the first sign of a hang, and only the observer knows of it.
func (e taskExplainer) describeFailedProbe() string {
	for _, c := range e.overview.Checks {
		if c.Verdict == taskview.Verdict(judge.Healthy) && c.Outcome == string(judge.Fail) {
			return e.withReason("check "+c.Name+" failed its last probe", c)
		}
	}
	return ""
}

// addAwaitedCheck puts the check that a process has never passed before a cause that is only its
// ready_timeout, unless the banner names that check.
func (e taskExplainer) addAwaitedCheck(b *banner) {
	if len(b.sentences) == 0 {
		return
	}
	process := e.findReadyTimeout(b.sentences[0])
	i := slices.IndexFunc(e.overview.Checks, func(c taskview.CheckOverview) bool {
		return path.Dir(c.Name) == process && c.Outcome == string(judge.Fail)
	})
	if i < 0 {
		return
	}
	if check := e.overview.Checks[i]; !b.has(" " + check.Name + " ") {
		b.sentences = slices.Insert(b.sentences, 0, sanitize(e.describeFailing(check)))
	}
}

// findReadyTimeout returns the process that has reached its ready_timeout, if cause has the text of that
// event, and otherwise "".
func (e taskExplainer) findReadyTimeout(cause string) (process string) {
	for _, p := range e.overview.Processes {
		if p.StoppingBy == health.StoppedByReadyTimeout && strings.Contains(cause, p.StopReason) {
			return p.Name
		}
	}
	if h := e.task.Health; h != nil {
		if rule, reason := h.LastFailure.Value().Stop(); rule == health.StoppedByReadyTimeout && strings.Contains(cause, reason) {
			return h.LastFailure.Value().Process
		}
	}
	return ""
}

// describeFailing describes a check of the overview that is failing.
func (e taskExplainer) describeFailing(c taskview.CheckOverview) string {
	process, name := path.Split(c.Name)
	return e.withReason(health.Problem{Kind: health.CheckUnhealthy, Process: process, Check: name}.Describe(""), c)
}

// withReason appends the reason of a check's last probe to a sentence, if the visitor may see it.
func (e taskExplainer) withReason(sentence string, c taskview.CheckOverview) string {
	if e.showOutput && c.Reason != "" {
		return sentence + ": " + c.Reason
	}
	return sentence
}

// awaitsCheckAfterRestart reports whether the task is not ready because the process that failed last has
// not passed a check since.
func (e taskExplainer) awaitsCheckAfterRestart() bool {
	problem := e.task.Health.Why()
	if problem.Check == "" || problem.Process == "" || problem.Process != e.task.Health.LastFailure.Value().Process {
		return false
	}
	return problem.Kind == health.CheckPending || e.findCheck(problem.CheckName()).Verdict == taskview.Verdict(judge.Starting)
}

// findCheck returns a check of the overview, or the zero value.
func (e taskExplainer) findCheck(name string) taskview.CheckOverview {
	i := slices.IndexFunc(e.overview.Checks, func(c taskview.CheckOverview) bool { return c.Name == name })
	if i < 0 {
		return taskview.CheckOverview{}
	}
	return e.overview.Checks[i]
}
