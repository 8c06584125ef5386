package taskview

import (
	"slices"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// healthWord condenses the task's Summary to one word for Status.Health. It returns "" for a
// terminated task, and for a task without checks unless a process is down.
func (s Status) healthWord(v *taskdir.View) string {
	down := s.Summary.CrashLoop != "" || len(s.Failing) > 0 ||
		slices.ContainsFunc(s.Processes, func(p machine.ProcessState) bool { return p.HeldBy != "" })
	running := !s.Summary.Stopping && s.Paused == nil
	switch {
	case s.State == "" || s.State.IsTerminal():
		return ""
	case len(s.Unhealthy()) > 0:
		return "unhealthy"
	case down && s.Summary.Listed && !s.Summary.Ready:
		return "degraded"
	case down && running && !s.Summary.Ready:
		return "unhealthy"
	case !s.hasChecks():
		return ""
	case s.Summary.Ready:
		return "healthy"
	case v.Stale() || v.Quarantine != nil:
		return "unknown"
	case s.Summary.Stopping:
		return "stopping"
	case s.Paused != nil:
		return "paused"
	}
	return "starting"
}

// hasChecks reports whether the task, or any process that may still run, has a check.
func (s Status) hasChecks() bool {
	return len(s.Checks) > 0 || slices.ContainsFunc(s.Processes, func(p machine.ProcessState) bool {
		return len(p.Checks) > 0 && p.Retired == ""
	})
}

// summaryRows returns the Summary of an active task as name-value rows.
func (s Status) summaryRows() format.Table {
	if s.State.IsTerminal() || s.Summary == (health.Summary{}) {
		return nil
	}
	ready := "yes"
	if !s.Summary.Ready {
		ready = "no: " + text.Printable(s.Summary.Reason)
	}
	if s.Summary.Listed && !s.Summary.Ready {
		ready += " (still listed)"
	}
	rows := format.Table{{"ready", ready}}
	last := s.Summary.LastFailure.Value()
	stillFailing := slices.ContainsFunc(s.Failing, func(f FailingProcess) bool { return f.Process == last.Process })
	if last.Process != "" && !stillFailing { // otherwise it is shown first, as the cause
		rows = append(rows, []string{"last failure", text.Printable(DescribeFailure(last))})
	}
	return rows
}

// DescribeFailure returns a failure in one line: `web exited with status 1; last output: "no route"`.
func DescribeFailure(f health.Failure) string {
	return f.Describe() + outputSuffix(f)
}

// lastOutput returns the outputSuffix of a process if it had the task's most recent failure.
func (s Status) lastOutput(process string) string {
	if f := s.Summary.LastFailure.Value(); f.Process == process {
		return outputSuffix(f)
	}
	return ""
}

func outputSuffix(f health.Failure) string { return health.WithOutput("", quoteLastLine(f)) }

func quoteLastLine(f health.Failure) string {
	f.Output = LastLine(text.StripEscapes(f.Output))
	return f.QuoteOutput()
}
