package why

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// maxFailingProcesses limits the number of failing processes that are explained in full.
const maxFailingProcesses = 4

func (x *explainer) explainTask() {
	switch s := &x.view.State; {
	case s.State == "":
		return
	case s.State == machine.Active:
		x.explainActive()
	default:
		x.explainResult()
		x.explainShutdown()
		x.explainFailingProcesses()
		x.quoteUndoneChecks()
	}
	for i := range x.view.State.Processes {
		if p := &x.view.State.Processes[i]; !x.explained[p.Name] {
			x.explainLatestEvidence(p)
		}
	}
	if undo := x.view.State.Undo; undo != "" {
		x.add("note", undo)
	}
	for _, note := range taskview.ToleratedSteps(x.view) {
		x.add("warning", note)
	}
	for _, note := range taskview.EnvironmentNotes(x.view) {
		x.add("note", note)
	}
}

// explainResult explains why a task has finished or is stopping.
func (x *explainer) explainResult() {
	v, s := x.view, &x.view.State
	if p, run := taskview.FatalRun(v); run != nil {
		x.explainFailure(p, run, true)
		return
	}
	if s.Result == machine.Success && slices.ContainsFunc(s.Processes, func(p machine.ProcessState) bool { return p.Retired == machine.RetiredFailed && !p.Final }) {
		x.addCause("finished with tolerated failures") // each is explained below
		x.addf("rule", "the task's max_failures (%d) was not reached", v.Launch.Task.MaxFailures)
		return
	}
	x.addCause(taskview.Cause(v))
	x.undoCause, _ = s.UndoCause()
	switch v.FailureRule {
	case machine.FailedByHealthCheck:
		if c := taskview.FailedCheck(s); c != nil && c.Why != "" {
			x.add("rule", c.Why+", so the task failed")
		}
		x.explainProbe(s.Unhealthy.CheckID)
		if s.Unhealthy.Process != "" {
			if run := x.process(s.Unhealthy.Process).FindRun(s.Unhealthy.Run); run != nil {
				x.explainOutput(s.Unhealthy.Process, run)
			}
			x.addLogsCommand(s.Unhealthy.Process, nil)
		} else {
			x.explainCheckedProcess(x.taskCheckTarget())
		}
	case machine.FailedByDiskLimit:
		x.add("rule", "exceeding resources.disk fails the task")
	case machine.FailedByFinal:
		x.add("rule", finalRule)
	}
	if s.Detached != "" && v.Finished() {
		x.addDetail("fix", taskview.DetachedFix)
	}
	if s.EndedByShutdown() && v.Container == nil {
		x.addDetail("fix", v.ResumeAdvice())
	}
}

// explainShutdown explains what a task that is being stopped is still waiting for.
func (x *explainer) explainShutdown() {
	progress := x.view.StopProgress(x.now)
	switch s := &x.view.State; {
	case len(progress) == 0:
	case s.ResultDependsOnFinals:
		x.addf("result", "the task will be %s if its final processes succeed", s.Result)
	default:
		x.addf("result", "the task will be %s", s.Result)
	}
	for _, line := range progress {
		x.add("stopping", line)
	}
}

// explainUnkillable names the processes of an active task that have survived SIGKILL. For a task that
// is being stopped, explainShutdown does that.
func (x *explainer) explainUnkillable() {
	if s := &x.view.State; s.State == machine.Active {
		for _, description := range machine.DescribeUnkillable(s.Unkillable) {
			x.add("warning", description) // not the Cause, because OneLine would reveal its arguments
			x.Operational = false
		}
	}
}

func (x *explainer) explainActive() {
	s := &x.view.State
	causes := len(x.causes)
	if s.Pause != nil {
		x.addCause(fmt.Sprintf("paused by %s %s ago", s.Pause.By, x.since(s.Pause.At)))
		x.addDetail("fix", fmt.Sprintf(`run "dewar unpause %s" to unfreeze its processes`, x.ID))
	}
	if s.Kill != nil {
		x.addCause("kill requested " + s.Kill.Describe())
	}
	for i := range s.Processes {
		x.explainStopped(&s.Processes[i])
	}
	x.explainExhausted(labelFiles, labelPids)
	x.explainFailingProcesses()
	for i := range s.Processes {
		x.explainShortRuns(&s.Processes[i])
	}
	x.explainChecks("", s.Checks)
	for i := range s.Processes {
		switch p := &s.Processes[i]; {
		case isLive(p):
			x.explainChecks(p.Name, p.Checks)
		case p.HeldBy != "":
			x.explainHeld(p)
		}
	}
	x.explainExhausted(labelMemory) // last, because a process can work well close to this limit
	x.Operational = x.Cause == ""
	x.explainSkippedSteps()
	if len(x.causes) == causes {
		x.addCause(x.describeHealthy())
	}
	x.explainRestartBudget("")
	x.explainActiveNotes()
}

// describeHealthy summarizes an active task in which nothing is failing.
func (x *explainer) describeHealthy() string {
	description := taskview.FormatCounts(x.view.State.Counts)
	if summary := x.view.Summary(); !summary.Ready && summary.Reason != "" && len(x.problems) == 0 {
		description += "; not ready: " + summary.Reason
	}
	return description
}

// explainActiveNotes adds the facts about an active task that are not failures.
func (x *explainer) explainActiveNotes() {
	s := &x.view.State
	lastFailed := x.lastFailedProcess()
	for i := range s.Processes {
		p := &s.Processes[i]
		switch {
		case isLive(p):
			x.explainOOMKills(p.Name, p.Last())
		case !x.explained[p.Name] && !p.Final:
			if reason := x.describeWaiting(p); reason != "" {
				x.add("waiting", reason)
			}
		}
		if run := taskview.LastExitedRun(p); p.Name == lastFailed && !x.explained[p.Name] && run != nil && run.State == machine.RunFailed {
			x.addf("earlier", "%s ago, %s", x.since(run.Ended), taskview.DescribeRun(x.view, p.Name, run))
		}
	}
	x.explainSnoozes("")
	if s.Disk != nil {
		x.addf("warning", "disk limit exceeded: sandbox and logs use %s of %s", format.Size(s.Disk.Used), format.Size(s.Disk.Allowed))
	}
	if s.PreviousKill != nil {
		x.add("note", "the task was restarted after being stopped "+s.PreviousKill.Describe())
	}
}

// lastFailedProcess names the process that failed last or, if that was killed because another one
// ran out of memory, the other one.
func (x *explainer) lastFailedProcess() string {
	name := x.view.Summary().LastFailure.Value().Process
	if p := x.process(name); p != nil {
		if run := taskview.LastExitedRun(p); run != nil && run.OOM != nil && x.process(run.OOM.Victim) != nil {
			return run.OOM.Victim
		}
	}
	return name
}

// explainFailingProcesses explains the processes whose most recent runs failed, first those that
// ran out of memory, which may have brought down the others, and then those in a crash loop.
func (x *explainer) explainFailingProcesses() {
	var victims, looping, others []*machine.ProcessState
	for i := range x.view.State.Processes {
		switch p := &x.view.State.Processes[i]; {
		case x.explained[p.Name] || p.Failing(x.now.Wall) == nil:
		case isOOMVictim(taskview.LastExitedRun(p)) || isOOMVictim(originOf(p)):
			victims = append(victims, p)
		case x.view.Health.InCrashLoop(p.Name, x.now.Boot):
			looping = append(looping, p)
		default:
			others = append(others, p)
		}
	}
	failing := slices.Concat(victims, looping, others)
	for _, p := range failing[:min(len(failing), maxFailingProcesses)] {
		x.explainFailure(p, taskview.LastExitedRun(p), false)
	}
	if more := len(failing) - maxFailingProcesses; more > 0 {
		x.addf(labelAlso, `%s failed; run "dewar status %s"`, text.Count(more, "more process"), x.ID)
	}
}
