package why

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

func isLive(p *machine.ProcessState) bool {
	last := p.Last()
	return last != nil && last.Live()
}

// explainProcess explains the state of a process, and then of those that it is waiting for.
func (x *explainer) explainProcess(p *machine.ProcessState) {
	if x.explained[p.Name] || x.view.State.State == "" {
		return
	}
	x.explainStopped(p)
	x.explainShortRuns(p)
	exited := taskview.LastExitedRun(p)
	switch waiting := x.describeWaiting(p); {
	case p.Failing(x.now.Wall) != nil:
		_, fatal := taskview.FatalRun(x.view)
		x.explainFailure(p, exited, exited == fatal)
		if isLive(p) {
			x.explainChecks(p.Name, p.Checks)
		}
	case isLive(p):
		x.explainLiveRun(p)
		x.explainEarlierRun(p, exited)
	case p.HeldBy != "" && !x.view.Finished():
		x.explainHeld(p)
		x.explainEarlierRun(p, exited)
	case waiting != "":
		x.addCause(waiting)
		x.explainEarlierRun(p, exited)
	case exited != nil:
		x.addRunCause(p.Name, exited)
		if exited.State == machine.RunFailed {
			x.explainOutput(p.Name, exited)
			x.add("rule", x.describeRetryRule(p))
		}
		x.explainRunDetails(p.Name, exited)
	default:
		x.addCause(p.Name + " has not run")
	}
	x.explained[p.Name] = true
	x.explainRestartBudget(p.Name)
	if isLive(p) {
		x.explainSnoozes(p.Name)
	}
	for _, d := range x.view.UnmetDependencies(p.Name) {
		if len(x.facts) < maxDetails {
			x.explainProcess(x.process(d.Process))
		}
	}
}

// explainFailure explains the failed run of a process. fatal is set if the run made the task
// fail.
func (x *explainer) explainFailure(p *machine.ProcessState, run *machine.Run, fatal bool) {
	x.explained[p.Name] = true
	x.addRunCause(p.Name, run)
	switch {
	case run.State != machine.RunSuccess:
	case !leftNoProcesses(run):
		x.add("hint", backgroundHint(p.Name))
	case taskview.Definition(x.view, p.Name).StayUp:
		x.add("hint", health.StayUpAdvice)
	}
	hasOutput := x.explainOutput(p.Name, run)
	if fatal {
		x.add("rule", x.describeFatalRule(p))
	} else {
		x.add("rule", x.describeRetryRule(p))
	}
	x.explainBlocked(p.Name)
	x.explainRunDetails(p.Name, run)
	if hasOutput {
		x.addLogsCommand(p.Name, run)
	}
	x.explainOrigin(p, run)
}

// explainOutput adds the last output of a run, preceded by a diagnosis if it contains a common
// error. It reports whether there is any output.
func (x *explainer) explainOutput(process string, run *machine.Run) bool {
	if run.Unhealthy != nil {
		x.explainProbe(run.Unhealthy.CheckID)
	}
	o := x.readOutput(process, run)
	if x.inspectHost {
		if hint := diagnose(x.view, o); hint != "" {
			x.add("hint", hint)
		} else if x.undiagnosed == nil && run.OOM == nil {
			x.undiagnosed = &o
			x.hintIndex = len(x.facts)
		}
	}
	x.addOutput(o)
	x.addTails(o)
	return len(o.streams) > 0
}

// explainOrigin adds the failure that began a crash loop, if it differs from the latest. The
// first is often the cause, and the others come from what it left behind, such as a lock file.
func (x *explainer) explainOrigin(p *machine.ProcessState, latest *machine.Run) {
	first := originOf(p)
	if first == nil || failureKind(first, first.ErrorMessage()) == failureKind(latest, latest.ErrorMessage()) {
		return
	}
	start := len(x.facts)
	began := "the failures began " + x.since(first.Ended) + " ago"
	origin := fact{
		label:   "first",
		text:    fmt.Sprintf("%s, when %s (run %d)", began, taskview.DescribeRun(x.view, p.Name, first), first.Run),
		process: p.Name,
		run:     first,
		check:   taskview.ReportStoppingCheck(x.view, p.Name, first),
	}
	if origin.check != (taskview.CheckReport{}) && origin.check == x.causeFact.check {
		origin.shortText = fmt.Sprintf("%s, with other output (run %d)", began, first.Run)
	}
	x.appendCause(origin)
	o := x.readOutput(p.Name, first)
	o.omitsKnownStart = true
	x.addOutput(o)
	x.addTails(o)
	x.explainRunDetails(p.Name, first)
	if len(o.streams) > 0 {
		x.addLogsCommand(p.Name, first)
	}
	if decodedFailureKind(first) == decodedFailureKind(latest) {
		x.restrictFrom(start, forScripts)
		x.Excerpts = slices.DeleteFunc(x.Excerpts, func(e Excerpt) bool { return e.RunID == o.id })
	}
}

// originOf returns the run that began the current failures of a process, or nil.
func originOf(p *machine.ProcessState) *machine.Run {
	if p.Streak.Count == 0 {
		return nil
	}
	return p.FindRun(p.Streak.Origin)
}

// failureKind returns a text that is equal for runs that failed in the same way. It ignores the
// numbers in their errors, such as times and PIDs.
func failureKind(r *machine.Run, message string) string {
	return fmt.Sprint(taskview.DescribeExit(r.Exit, r.Signal, r.Core), r.OOM != nil, r.StoppedFor(), numberRE.ReplaceAllString(message, ""))
}

// decodedFailureKind is like failureKind, but also ignores the fields of JSON log lines that are not shown.
func decodedFailureKind(r *machine.Run) string {
	return failureKind(r, health.DecodeOutput(r.ErrorMessage()))
}

// isOOMVictim reports whether a run, which may be nil, ran out of memory itself, as opposed to
// being killed together with one that did.
func isOOMVictim(r *machine.Run) bool { return r != nil && r.OOM != nil && r.OOM.Kills > 0 }

const finalRule = "the task fails unless its final processes succeed or are ephemeral"

// describeFatalRule describes the rule by which the failure of a process failed the task.
func (x *explainer) describeFatalRule(p *machine.ProcessState) string {
	switch limit := x.view.Launch.Task.MaxFailures; {
	case x.view.FailureRule == machine.FailedByOOM:
		return "an OOM kill fails the whole task (oom: task)"
	case x.view.FailureRule == machine.FailedByDeadlock:
		return x.describeRetryRule(p) + " and no other process could start, so the task failed"
	case x.view.FailureRule == machine.FailedByFinal:
		return x.describeRetryRule(p) + "; " + finalRule
	case limit > 1:
		return fmt.Sprintf("%s; the task failed after %d failed processes (task max_failures: %d)", x.describeRetryRule(p), limit, limit)
	}
	return x.describeRetryRule(p) + ", so the task failed"
}

// describeRetryRule describes what follows from the failures of a process.
func (x *explainer) describeRetryRule(p *machine.ProcessState) string {
	limit := taskview.Definition(x.view, p.Name).MaxFailures
	rule := fmt.Sprintf("no retries left (max_failures: %d)", limit)
	failing := p.Failing(x.now.Wall)
	switch {
	case p.Retired == machine.RetiredFailed:
		return rule
	case p.Tolerated:
		return "the step had succeeded before a deployment was undone, so its failure is tolerated"
	case p.Retired == machine.RetiredFinished:
		return rule + "; the process is ephemeral, so the task is not affected"
	case failing != nil && failing.Last.State == machine.RunSuccess:
		rule = fmt.Sprintf("%d consecutive exits without becoming ready", failing.Count)
	case p.Tolerable:
		rule = fmt.Sprintf("the step had succeeded before a deployment was undone, so it is tolerated after at most %s of retries", machine.StepRetryTime)
	case p.RetryUntil != 0:
		rule = fmt.Sprintf("the step had succeeded before the host went down, so it is retried for %s", machine.BootRetryTime)
	case limit > 0:
		rule = fmt.Sprintf("%s (max_failures: %d)", text.Count(p.Failures, "failure"), limit)
	case failing != nil && failing.Count > 1:
		rule = fmt.Sprintf("%d consecutive failures", failing.Count)
	default:
		rule = text.Count(p.Failures, "failure")
	}
	if x.view.Health.InCrashLoop(p.Name, x.now.Boot) {
		rule = "crash loop: " + rule
	}
	switch remaining, delayed := x.until(p.NextStart); {
	case x.view.State.State != machine.Active || x.view.Stale():
		return rule
	case isLive(p):
		return fmt.Sprintf("%s; restarted %s ago", rule, x.since(p.Last().Forked))
	case delayed:
		return rule + "; retrying in " + remaining
	case len(p.WaitReasons) > 0 && p.NextStart == 0:
		return rule + "; " + p.Name + " " + p.WaitReasons[0]
	}
	return rule + "; retrying"
}

// explainBlocked lists the processes that cannot start because they depend on a failed one.
func (x *explainer) explainBlocked(failed string) {
	var names []string
	for i := range x.view.State.Processes {
		name := x.view.State.Processes[i].Name
		dependsOnFailed := func(d machine.UnmetDependency) bool { return d.Process == failed }
		if !x.explained[name] && slices.ContainsFunc(x.view.UnmetDependencies(name), dependsOnFailed) {
			x.explained[name] = true
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return
	}
	singular, plural := "is", "are"
	if x.view.State.State != machine.Active {
		singular, plural = "was", "were"
	}
	verb := plural
	if len(names) == 1 {
		verb = singular
	}
	x.addf("blocked", "%s %s waiting for %s", taskview.AbbreviateList(names), verb, failed)
}

// addLogsCommand adds the command that prints the logs of a run, or of the latest one if run is
// nil. If process is "", it prints those of all processes.
func (x *explainer) addLogsCommand(process string, run *machine.Run) {
	command := "dewar logs " + text.ShellQuote(x.ID)
	if process != "" {
		command += " " + text.ShellQuote(process)
	}
	if run != nil && run != x.process(process).Last() {
		command += fmt.Sprintf(" --run %d", run.Run)
	}
	x.appendFact(fact{label: labelLogs, text: command, process: process})
}

func (x *explainer) explainLiveRun(p *machine.ProcessState) {
	run := p.Last()
	x.explainChecks(p.Name, p.Checks)
	switch {
	case run.Kill != "":
		x.addCause(p.Name + " is being killed: " + taskview.DescribeCause(run.Kill))
	case run.Stop != nil:
		x.addCause(fmt.Sprintf("%s was sent SIG%s: %s", p.Name, run.Stop.Signal, taskview.StopReason(run)))
		if remaining, ok := x.until(run.Stop.Deadline); ok && x.view.State.State == machine.Active {
			x.addf("rule", "%s will be killed in %s (stop_timeout)", p.Name, remaining)
		}
	case run.PreStop != nil && !run.PreStop.Completed:
		x.addCause(p.Name + " is running its pre_stop hook: " + taskview.DescribeCause(run.StoppedFor()))
	default:
		x.addCause(fmt.Sprintf("%s has been running for %s (run %d)", p.Name, format.Duration(taskview.RunDuration(run, x.now)), run.Run))
		if remaining, ok := x.until(x.view.ReadyDeadline(p.Name)); ok {
			x.addf("rule", "%s must become ready or healthy within %s (ready_timeout)", p.Name, remaining)
		}
	}
	x.explainRunDetails(p.Name, run)
}

// explainEarlierRun describes the run that preceded the current state of a process, if any.
func (x *explainer) explainEarlierRun(p *machine.ProcessState, run *machine.Run) {
	if run != nil {
		x.addf("earlier", "%s ago, %s", x.since(run.Ended), taskview.DescribeRun(x.view, p.Name, run))
		if run.State == machine.RunFailed {
			x.explainOutput(p.Name, run)
		}
		x.explainRunDetails(p.Name, run)
	}
}

func (x *explainer) explainHeld(p *machine.ProcessState) {
	x.explained[p.Name] = true
	x.addCause(p.Name + " was stopped by " + p.HeldBy)
	x.addDetail("fix", fmt.Sprintf(`run "dewar start %s %s"`, x.ID, text.ShellQuote(p.Name)))
}

// describeWaiting describes why a process has not started its next run. It returns "" if the
// process is not waiting.
func (x *explainer) describeWaiting(p *machine.ProcessState) string {
	var conditions []string
	for _, d := range x.view.UnmetDependencies(p.Name) {
		conditions = append(conditions, d.Process+" "+dependencyConditions[d.When])
	}
	switch remaining, delayed := x.until(p.NextStart); {
	case len(conditions) > 0 && x.view.Finished():
		return p.Name + " was waiting for " + taskview.AbbreviateList(conditions)
	case len(conditions) > 0:
		return p.Name + " is waiting for " + taskview.AbbreviateList(conditions)
	case delayed:
		return p.Name + " will run again in " + remaining
	case len(p.WaitReasons) > 0 && (p.Last() == nil || x.view.State.State == machine.Active):
		return p.Name + " " + strings.Join(p.WaitReasons, "; ")
	}
	return ""
}

var dependencyConditions = map[task.When]string{
	task.WhenStarted: "to start",
	task.WhenReady:   "to be ready",
	task.WhenHealthy: "to be healthy",
	task.WhenExit:    "to exit",
	task.WhenSuccess: "to succeed",
}

// explainRunDetails adds a run's failed pre_stop hook, its OOM kills and its evidence.
func (x *explainer) explainRunDetails(process string, run *machine.Run) {
	x.explainPreStop(process, run)
	x.explainOOMKills(process, run)
	x.explainEvidence(process, run)
}

// recentKillAge is how long an OOM kill keeps a task from being Operational.
const recentKillAge = time.Hour

// explainOOMKills reports the OOM kills that a run has survived.
func (x *explainer) explainOOMKills(process string, run *machine.Run) {
	if kill := run.OOMKilled; kill != nil && run.OOM == nil {
		cause := taskview.DescribeSurvivedOOM(process, kill, time.Unix(0, x.now.Wall))
		if kill.Kills > 1 {
			cause += fmt.Sprintf("; %d OOM kills in this run", kill.Kills)
		}
		x.add("warning", cause)
		if time.Duration(x.now.Wall-kill.At.Wall) < recentKillAge {
			x.Operational = false
		}
	}
}

func (x *explainer) explainEvidence(process string, run *machine.Run) {
	id := task.RunID{Process: process, Run: run.Run}
	for _, e := range run.Evidence {
		if e.Failure != "" {
			x.addf("evidence", "not collected for %s (%s): %s", id, e.For, e.Failure)
		} else {
			x.appendCause(fact{label: "evidence", text: "saved in the task directory under " + id.EvidenceDir(e.For), evidence: Evidence{Run: id, For: e.For}})
			x.suggestCapture(filepath.Join(string(x.view.Dir), id.EvidenceDir(e.For)))
		}
	}
}

// suggestCapture adds the command that prints what a check has captured in a directory of evidence.
func (x *explainer) suggestCapture(dir string) {
	if !x.inspectHost {
		return
	}
	path := filepath.Join(dir, "capture.txt")
	switch info, err := os.Lstat(path); {
	case err != nil || !info.Mode().IsRegular():
	case info.Size() == 0:
		x.addDetail("note", fmt.Sprintf("the check's capture command printed nothing; it is killed after at most %s", machine.EvidenceTimeout))
	default:
		x.addDetail("next", fmt.Sprintf(`run "less %s" to see what the check captured from the process`, text.ShellQuote(path)))
	}
}

// explainLatestEvidence reports the evidence of the most recent run of a process that has any.
func (x *explainer) explainLatestEvidence(p *machine.ProcessState) {
	for i := len(p.History) - 1; i >= 0; i-- {
		if run := &p.History[i]; len(run.Evidence) > 0 {
			x.explainEvidence(p.Name, run)
			return
		}
	}
}
