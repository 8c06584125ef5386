package taskview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// Cause returns one line with the reason why a task has finished or is stopping, or "" for an
// active task. A failure is described from the recorded facts rather than from the stored reason,
// whose wording depends on the version that wrote it.
func Cause(v *taskdir.View) string {
	s := &v.State
	switch v.FailureRule {
	case machine.FailedByHealthCheck:
		if c := FailedCheck(s); c != nil {
			return DescribeCheck(s.Unhealthy.CheckID, c)
		}
	case machine.FailedByDiskLimit:
		return fmt.Sprintf("disk limit exceeded: sandbox and logs use %s of %s", format.Size(s.Disk.Used), format.Size(s.Disk.Allowed))
	case machine.FailedByOOM, machine.FailedByMaxFailures, machine.FailedByDeadlock, machine.FailedByFinal:
		if p, run := FatalRun(v); run != nil {
			return DescribeRun(v, p.Name, run)
		}
	}
	reason := s.Reason
	if undo, ok := s.UndoCause(); ok {
		reason = strings.Replace(reason, s.Kill.Reason, undo.Describe(), 1)
	}
	return reason + FinalFailureSuffix(s)
}

// LastOutput returns the quoted output of the task's most recent failure if a cause describes that run, and
// otherwise "".
func LastOutput(v *taskdir.View, cause string) string {
	last := v.Summary().LastFailure.Value()
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		if run := LastExitedRun(p); p.Name == last.Process && run != nil && cause == DescribeRun(v, p.Name, run) {
			return quoteLastLine(last)
		}
	}
	return ""
}

// FinalFailureSuffix returns what to append to the reason of a task whose final processes have failed,
// or "". The stored reason names them only if they have changed the result. s may be nil.
func FinalFailureSuffix(s *machine.State) string {
	if s == nil || s.FinalFailed {
		return ""
	}
	var names []string
	for i := range s.Processes {
		if p := &s.Processes[i]; p.Final && p.Retired == machine.RetiredFailed {
			names = append(names, p.Name)
		}
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return "; final process " + names[0] + " failed"
	}
	return "; final processes " + AbbreviateList(names) + " failed"
}

// FatalRun returns the earliest run whose failure made the task fail. It returns nil if the task
// failed for another reason or has not failed.
func FatalRun(v *taskdir.View) (process *machine.ProcessState, run *machine.Run) {
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		last := LastExitedRun(p)
		if last == nil || last.State != machine.RunFailed || p.Final != v.State.FinalFailed {
			continue
		}
		fatal := false
		switch v.FailureRule {
		case machine.FailedByOOM:
			fatal = last.OOM != nil && last.OOM.Kills > 0
		case machine.FailedByMaxFailures, machine.FailedByDeadlock, machine.FailedByFinal:
			fatal = p.Retired == machine.RetiredFailed
		}
		if fatal && (run == nil || failedFirst(last, run)) {
			process, run = p, last
		}
	}
	return process, run
}

// failedFirst reports whether the failure of a preceded that of b. An OOM victim fails before the
// runs that are killed with it, even if it takes longer to exit.
func failedFirst(a, b *machine.Run) bool {
	if a.OOM != nil && b.OOM != nil && (a.OOM.Kills > 0) != (b.OOM.Kills > 0) {
		return a.OOM.Kills > 0
	}
	return a.Ended.Wall < b.Ended.Wall
}

// FailedCheck returns the check that made the task fail, or nil if there is none or its results
// are no longer retained.
func FailedCheck(s *machine.State) *machine.CheckState {
	if s.Unhealthy == nil {
		return nil
	}
	checks := s.Checks
	for _, p := range s.Processes {
		for i := range p.History {
			if run := &p.History[i]; p.Name == s.Unhealthy.Process && run.Run == s.Unhealthy.Run {
				checks = run.Checks
			}
		}
	}
	return findUnhealthy(checks, s.Unhealthy.Check)
}

func findUnhealthy(checks []machine.CheckState, name string) *machine.CheckState {
	for i := range checks {
		if c := &checks[i]; c.Name == name && c.Judged.Verdict == judge.Unhealthy {
			return c
		}
	}
	return nil
}

// CheckReport describes a check that is not passing. The zero value stands for any other check.
type CheckReport struct {
	ID    machine.CheckID
	State string // such as "is unhealthy"
	Phase string // precedes Error, such as "connect: "; may be empty
	Error string // of its last probe that has one
}

// String returns the whole description, or "" for the zero value.
func (r CheckReport) String() string {
	if r.State == "" {
		return ""
	}
	return withReason("check "+r.ID.String()+" "+r.State, r.Phase+r.Error)
}

// DescribeCheck describes a check that is not passing, with its last error. It returns "" for
// any other check.
func DescribeCheck(id machine.CheckID, c *machine.CheckState) string {
	return ReportCheck(id, c).String()
}

// ReportCheck returns the parts of DescribeCheck.
func ReportCheck(id machine.CheckID, c *machine.CheckState) CheckReport {
	var state string
	switch j, n := c.Judged, len(c.Results); {
	case j.Verdict == judge.Unhealthy:
		state = "is unhealthy"
	case j.Failures > 0 && j.Inconclusive > 0:
		state = fmt.Sprintf("is failing (%s and at least %s)", text.Count(j.Failures, "failure"), text.Count(j.Inconclusive, "inconclusive probe"))
	case j.Failures > 0:
		state = "is failing (" + text.Count(j.Failures, "consecutive failure") + ")"
	case j.Verdict == judge.Starting && n > 0 && c.Results[n-1].Outcome == judge.Fail:
		state = "has not passed yet (failures do not count during startup)"
	case j.Inconclusive > 0:
		state = "is inconclusive (" + text.Count(j.Inconclusive, "consecutive probe") + ")"
	default:
		return CheckReport{}
	}
	return reportLastProbe(id, state, c)
}

// reportLastProbe returns a report with the reason given by the most recent probe that ran and has one.
func reportLastProbe(id machine.CheckID, state string, c *machine.CheckState) CheckReport {
	report := CheckReport{ID: id, State: state}
	for _, result := range slices.Backward(c.Results) {
		if result.Reason == "" || result.Outcome == judge.Snoozed {
			continue
		}
		// A supervisor before 0.15 has not redacted the result.
		report.Error = health.PlainText(logscan.Redact(result.Describe()))
		if !health.IsResponseTimeout(result.Reason) { // that says more than "headers"
			report.Phase = phasePrefix(result)
		}
		break
	}
	return report
}

// DescribeRun describes how a run that is no longer live exited: "migrate exited with status 5
// after 8ms".
func DescribeRun(v *taskdir.View, process string, r *machine.Run) string {
	after := ""
	if r.Started != (machine.Instant{}) {
		after = " after " + format.Duration(RunDuration(r, r.Ended))
	}
	// A run that exits by itself just before it is stopped has no reason.
	if r.State == machine.RunFailed && r.Reason != "" {
		switch def := Definition(v, process); r.StoppedFor() {
		case machine.CauseNotReady:
			return fmt.Sprintf("%s did not become ready or healthy within %s (ready_timeout)", process, def.ReadyTimeout)
		case machine.CauseRuntime:
			return fmt.Sprintf("%s did not exit within %s (max_runtime)", process, def.MaxRuntime)
		case machine.CauseHealth:
			return describeHealthStop(v, process, r)
		}
	}
	switch {
	case r.OOM != nil && r.OOM.Kills == 0:
		return process + " was killed" + after + " because " + r.OOM.DescribeVictim()
	case r.OOM != nil:
		return process + " ran out of memory" + after + " (" + describeOOMLimit(r.OOM) + ")"
	case r.State == machine.RunLost:
		return withReason(process+" was lost", r.Reason)
	case r.State == machine.RunKilled && r.Stop != nil:
		return process + " was stopped" + after + ": " + StopReason(r)
	case r.State == machine.RunKilled && r.Kill != "":
		return process + " was killed" + after + ": " + DescribeCause(r.Kill)
	case r.Signal != 0 && r.Core:
		return withReason(process+" was killed by "+signalName(r.Signal)+after+" and dumped core", r.Reason)
	case r.Signal != 0:
		return withReason(process+" was killed by "+signalName(r.Signal)+after, r.Reason)
	case r.Exit != nil:
		return withReason(fmt.Sprintf("%s exited with status %d%s", process, *r.Exit, after), r.Reason)
	}
	return withReason(process+" could not be started", r.Reason)
}

// describeHealthStop is DescribeRun for a run that a check has stopped.
func describeHealthStop(v *taskdir.View, process string, r *machine.Run) string {
	recovered := hasRecoveredIn(v, process, r)
	description := describeUnhealthyRun(r, recovered) + "; " + process + " was stopped"
	if r.Started != (machine.Instant{}) {
		description += " after running for " + format.Duration(RunDuration(r, r.Ended))
	}
	if recovered {
		description += ", and is healthy again"
	}
	return description
}

// HasRecovered reports whether a process is running again, and passes the check that stopped an earlier run.
func HasRecovered(p *machine.ProcessState, stopped *machine.Run) bool {
	if stopped.Unhealthy == nil || !p.Last().Live() {
		return false
	}
	return slices.ContainsFunc(p.Checks, func(c machine.CheckState) bool {
		return c.Name == stopped.Unhealthy.Check && c.Judged.Verdict == judge.Healthy
	})
}

func hasRecoveredIn(v *taskdir.View, process string, stopped *machine.Run) bool {
	return slices.ContainsFunc(v.State.Processes, func(p machine.ProcessState) bool { return p.Name == process && HasRecovered(&p, stopped) })
}

// describeUnhealthyRun describes the check for which a run was stopped, in the past tense if the process
// has recovered. Only the last two runs retain their probe results; for older ones it returns the stored
// reason.
func describeUnhealthyRun(r *machine.Run, recovered bool) string {
	return cmp.Or(reportUnhealthyRun(r, recovered).String(), health.PlainText(r.Reason))
}

// ReportStoppingCheck returns the check with which DescribeRun begins for a run that a check has stopped. For
// any other run, and for one that no longer has its probe results, it returns the zero value.
func ReportStoppingCheck(v *taskdir.View, process string, r *machine.Run) CheckReport {
	if r.State != machine.RunFailed || r.Reason == "" || r.StoppedFor() != machine.CauseHealth {
		return CheckReport{}
	}
	return reportUnhealthyRun(r, hasRecoveredIn(v, process, r))
}

func reportUnhealthyRun(r *machine.Run, recovered bool) CheckReport {
	var c *machine.CheckState
	if r.Unhealthy != nil {
		c = findUnhealthy(r.Checks, r.Unhealthy.Check)
	}
	switch {
	case c == nil:
		return CheckReport{}
	case recovered:
		return reportRecoveredCheck(r.Unhealthy.CheckID, c)
	}
	return ReportCheck(r.Unhealthy.CheckID, c)
}

func reportRecoveredCheck(id machine.CheckID, c *machine.CheckState) CheckReport {
	return reportLastProbe(id, "was unhealthy", c)
}

// BlamesCheck reports whether a cause begins with the description of a check that is not passing, even if its
// process has recovered since.
func BlamesCheck(cause string, id machine.CheckID, c *machine.CheckState) bool {
	description := DescribeCheck(id, c)
	if description == "" {
		return false
	}
	return strings.HasPrefix(cause, description) || strings.HasPrefix(cause, reportRecoveredCheck(id, c).String())
}

// Definition returns the definition of a process, or the zero value if it is unknown.
func Definition(v *taskdir.View, process string) task.Process {
	if v.Launch != nil {
		for i := range v.Launch.Task.Processes {
			if p := &v.Launch.Task.Processes[i]; p.Name == process {
				return *p
			}
		}
	}
	return task.Process{}
}

// LastExitedRun returns the most recent run that has exited, or nil.
func LastExitedRun(p *machine.ProcessState) *machine.Run {
	for i := len(p.History) - 1; i >= 0; i-- {
		if !p.History[i].Live() {
			return &p.History[i]
		}
	}
	return nil
}
