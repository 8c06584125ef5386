package why

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/sorting"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

const (
	maxSuspects     = 3
	maxSiblingLines = 100 // of each stream, before repeats are folded
)

// TaskLine is a line of a process's output.
type TaskLine struct {
	logscan.Line
	Process string
}

// QuoteTask returns the lines that explain the failure of a Mesos task to a user on another host, as printable
// text. failed is the process that has failed, or "". Its lines come first, and then the last lines of the
// others, because one of them may have logged the cause.
func QuoteTask(v *taskdir.View, failed string) []TaskLine {
	x := newExplainer(v, AllProcesses, false, allowAll)
	x.requiresSecrets = true
	suspects := findSuspects(v, failed)
	var own, others []TaskLine
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		if slices.Contains(suspects, p.Name) {
			own = append(own, x.quoteFirstOutput(p.Name, lastFailedRun(p), p.Last(), taskview.LastExitedRun(p))...)
		} else {
			others = append(others, x.quoteSibling(p)...)
		}
	}
	sorting.Stable(others, func(a, b TaskLine) int { return a.At.Compare(b.At) })
	return append(own, others[max(0, len(others)-maxTailLines):]...)
}

// findSuspects returns the processes whose lines a busy sibling must not displace: the one that has failed
// or, since a check can fail a task without failing a run, those with checks, or else the only one.
func findSuspects(v *taskdir.View, failed string) (names []string) {
	if failed != "" {
		return []string{failed}
	}
	for _, p := range v.State.Processes {
		if len(taskview.Definition(v, p.Name).Checks) > 0 || len(v.State.Processes) == 1 {
			names = append(names, p.Name)
		}
	}
	return names[:min(len(names), maxSuspects)]
}

func lastFailedRun(p *machine.ProcessState) *machine.Run {
	for i, run := range slices.Backward(p.History) {
		if run.State == machine.RunFailed {
			return &p.History[i]
		}
	}
	return nil
}

// quoteFirstOutput quotes the first of the runs that has any output. A run may be nil.
func (x *explainer) quoteFirstOutput(process string, runs ...*machine.Run) []TaskLine {
	for _, run := range runs {
		if quoted := toTaskLines(process, x.selectLines(process, run, maxTailLines)); len(quoted) > 0 {
			return quoted
		}
	}
	return nil
}

// quoteSibling quotes the last two runs of a process, because its restart may have made another process fail.
func (x *explainer) quoteSibling(p *machine.ProcessState) []TaskLine {
	var lines []logscan.Line
	for i := max(0, len(p.History)-2); i < len(p.History); i++ {
		lines = append(lines, x.selectLines(p.Name, &p.History[i], maxSiblingLines)...)
	}
	return toTaskLines(p.Name, lines)
}

// selectLines returns the errors and about n last lines of a run, which may be nil, oldest first.
func (x *explainer) selectLines(process string, run *machine.Run, n int) (lines []logscan.Line) {
	if run == nil {
		return nil
	}
	o := x.readOutput(process, run)
	hasFailedByItself := run.State == machine.RunFailed && run.Stop == nil && run.Kill == ""
	for _, s := range o.streams {
		if hasFailedByItself {
			lines = append(lines, s.ClosingError()...)
		} else { // a server may also exit with status 0 after an error
			first, last := s.FirstAndLastErrors()
			lines = slices.Concat(lines, first, last)
		}
		lines = append(lines, s.Last(n/len(o.streams))...)
	}
	sorting.Stable(lines, func(a, b logscan.Line) int { return a.At.Compare(b.At) })
	return lines
}

// toTaskLines returns each message once, as printable text.
func toTaskLines(process string, lines []logscan.Line) (quoted []TaskLine) {
	for _, l := range logscan.FoldRepeats(lines, logscan.Line.Key) {
		l.Text = logscan.ShortenSandboxPaths(l.String())
		if strings.TrimSpace(l.Text) != "" && l.Text != logscan.Omission {
			quoted = append(quoted, TaskLine{Line: l, Process: process})
		}
	}
	return quoted
}
