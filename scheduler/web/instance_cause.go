package web

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/taskview"
)

// "dewar job why" lists the status of an instance's newest task and the end of each earlier one, and
// then adds what the host says. A banner has a few lines, so this file selects from those causes, and
// puts the one that the others follow from first. What has happened to the tasks comes from the state,
// so that a follower, which gets no explanation from the leader, shows it too.

const (
	notReadyPrefix = "not ready: "

	// recentFailureAge is how long a banner mentions the failure of the previous task, unless that is the cause.
	recentFailureAge = time.Hour
)

// explain returns the page's banner. why is empty on a follower, and overview is empty unless the task's
// observer has responded. showOutput reports whether the visitor may see the details in the overview.
//
// The banner is gray if the instance is not in trouble now, as after a failure from which it has
// recovered. If the observer does not respond, it has the cause that the task last reported.
func (p *instancePage) explain(why v1.Why, overview taskview.Overview, showOutput bool) banner {
	b := p.explainTasks(why, overview, showOutput)
	if p.Task != nil {
		p.newExplainer(p.Task, overview, showOutput).addAwaitedCheck(&b)
	}
	return b
}

func (p *instancePage) explainTasks(why v1.Why, overview taskview.Overview, showOutput bool) banner {
	isRemoved := p.newest == nil && p.Task != nil && len(why.Instances) == 0 // by scaling down
	if p.Earlier || isRemoved {
		b := banner{severity: service.SeverityOf(service.TaskState(p.Task))}
		b.add(strings.TrimPrefix(statusMessage(p.Task), notReadyPrefix))
		return b
	}
	b := banner{severity: service.SeverityOf(p.State)}
	if len(why.Instances) == 0 {
		why = v1.Why{Instances: []v1.WhyInstance{{}}}
	}
	instance := &why.Instances[0]
	if p.newest != nil {
		e := p.newExplainer(p.newest, overview, showOutput)
		instance.Causes = p.orderCauses(instance, e)
		if old := p.previous; old != nil && old.Status == fsm.TaskRunning && !old.Ready() {
			sentences := p.newExplainer(old, overview, showOutput).explain(statusMessage(old))
			instance.Causes = append(instance.Causes, "the old task is not ready: "+cmp.Or(sentences...))
		}
		if e.describeFailedProbe() != "" {
			b.severity = max(b.severity, service.SeverityWaiting)
		}
	}
	b.add(flattenWhy(withoutJobStatus(why))...)
	return b
}

// newExplainer returns the explainer for t. overview is that of the page's task.
func (p *instancePage) newExplainer(t *fsm.Task, overview taskview.Overview, showOutput bool) taskExplainer {
	e := taskExplainer{task: t, config: p.job.Configs[t.Revision], showOutput: showOutput}
	if t == p.Task {
		e.overview = overview
	}
	return e
}

// flattenWhy returns the sentences of a Why for one instance. Those about the job follow those about the
// instance, unless the instance is part of an incident that involves the restart budget.
func flattenWhy(why v1.Why) []string {
	var aboutInstance, aboutJob []string
	for _, e := range jobs.ExplainWith(&why, spellVeto) {
		sentences := append([]string{e.Cause}, e.Lines...)
		if e.Subject == "job "+why.Job {
			aboutJob = append(aboutJob, sentences...)
		} else {
			aboutInstance = append(aboutInstance, sentences...)
		}
	}
	usesBudget := func(c v1.Cause) bool { return c.Code == v1.CauseBudgetWaiting || c.Code == v1.CauseBudgetHeld }
	if slices.ContainsFunc(why.Instances[0].Details, usesBudget) && why.RestartBudget.SharedCause != "" {
		return slices.Concat(aboutJob[:1], aboutInstance, aboutJob[1:])
	}
	return append(aboutInstance, aboutJob...)
}

// spellVeto returns a reason why agents do not fit as a sentence.
func spellVeto(v v1.Veto) string { return text.Count(v.Agents, "agent") + ": " + v.Reason }

// orderCauses returns the sentences about an instance that has a task, the cause first.
func (p *instancePage) orderCauses(instance *v1.WhyInstance, e taskExplainer) []string {
	t := p.newest
	var first, last []string
	status := statusMessage(t)
	failure := ownFailure(t)
	for _, cause := range instance.Details {
		switch cause.Code {
		case v1.CausePreviousTask, v1.CauseProcessFailed, v1.CauseLastFailure: // taken from the tasks
		case v1.CauseUnkillable, v1.CauseOldExecutor, v1.CauseBudgetWaiting, v1.CauseBudgetHeld:
			first = append(first, cause.Message)
		case v1.CauseAvoidingAgent:
			if t.Host == "" {
				last = append(last, cause.Message)
			}
		default:
			if cause.Heading == service.StatusHeading(t.Status, t.Host) { // the top of the page has that
				status = withoutMesosReason(cause.WithoutHeading(), t)
			} else {
				last = append(last, cause.Message)
			}
		}
	}
	if instance.Vetoes != nil && statusMessage(t) == "" && hasCause(instance, v1.CausePending) {
		status = "" // the vetoes say what it is waiting for
	}
	sentences := e.explain(status)
	if failure != "" && !slices.Contains(sentences, failure) {
		last = append(last, "last failure: "+failure)
	}
	switch previous := p.previous; {
	case previous == nil || previous.Status.Active() || !t.Status.Active():
	case p.State == service.StateCrashLoop && failure == "":
		first = append(first, p.explainPrevious())
	case p.Task == previous, hasFailedRecently(previous):
		last = append(last, p.explainPrevious())
	}
	return slices.DeleteFunc(slices.Concat(first, sentences, last), func(s string) bool { return s == "" })
}

func hasFailedRecently(t *fsm.Task) bool {
	return (t.Status == fsm.TaskFailed || t.Status == fsm.TaskLost) && time.Since(t.Since()) < recentFailureAge
}

func hasCause(instance *v1.WhyInstance, code string) bool {
	return slices.ContainsFunc(instance.Details, func(c v1.Cause) bool { return c.Code == code })
}

// explainPrevious describes how the task before the newest has ended.
func (p *instancePage) explainPrevious() string {
	t := p.previous
	message := cmp.Or(service.StatusMessage(t), statusMessage(t))
	if p.Task == t && t.Status == fsm.TaskFailed && p.State == service.StateCrashLoop {
		return message // the page says which task, where and when
	}
	heading := "the previous task " + strings.ToLower(string(t.Status))
	if t.Status == fsm.TaskLost || t.Status == fsm.TaskKilled {
		heading = "the previous task was " + strings.ToLower(string(t.Status))
	}
	if p.Task != t && t.Host != "" {
		heading = fmt.Sprintf("%s on %s at %s", heading, t.Host, formatTime(t.Since()))
	}
	return strings.TrimSuffix(heading+": "+message, ": ")
}

// withoutMesosReason removes the name of Mesos' reason from a sentence about the status of t. If there is
// no other message, it spells the name as words.
func withoutMesosReason(sentence string, t *fsm.Task) string {
	reason := service.ExplainingStep(t).Reason
	if reason == "" {
		return sentence
	}
	sentence = strings.Replace(sentence, " ("+reason+")", "", 1)
	return strings.Replace(sentence, reason, enumWords(reason), 1)
}

// ownFailure describes the last failure of a process in a task, or returns "". It also does so if the task
// has failed, because its final message then has the cause, which need not be that process.
func ownFailure(t *fsm.Task) string {
	if t.Health == nil || t.Health.LastFailure.Value().Process == "" || t.Status == fsm.TaskFailed {
		return ""
	}
	return t.Health.LastFailure.Value().DescribeWithOutput()
}

// splitConsequence separates the message of a task that has ended from what the scheduler has made of it.
func splitConsequence(status string, t *fsm.Task) []string {
	message := text.RedactURLs(jobs.Message(service.ExplainingStep(t).Message))
	if consequence, ok := strings.CutPrefix(text.RedactURLs(status), message+"; "); ok {
		return []string{message, consequence}
	}
	return []string{status}
}
