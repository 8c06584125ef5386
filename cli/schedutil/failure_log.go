package schedutil

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

const (
	searchedLines = 1000 // at the end of a log; a stack trace can have hundreds
	maxSuspects   = 3
)

// FailedTask identifies the log that explains a failure.
type FailedTask struct {
	Job     string
	ID      string
	Process string // the one that failed last; "" if unknown

	StoredStderr string // the end of stderr that the scheduler has stored with the failure, if any
}

// QuoteLog returns the lines of the log that explain the failure, and the command that prints the whole log. If
// that cannot be read, for example because the host has no observer, it quotes StoredStderr. It omits the lines
// that cause quotes already, and returns "" if there is nothing to print.
func (f FailedTask) QuoteLog(ctx context.Context, c *client.Client, spec *task.Task, cause string) string {
	const heading = "from the log of the task that failed:"
	if lines := f.readLines(ctx, c, spec); len(lines) > 0 {
		return formatLog(heading, lines, cause) + f.logsAdvice()
	}
	var stored []v1.LogLine
	for line := range strings.Lines(f.StoredStderr) {
		stored = append(stored, v1.LogLine{Line: strings.TrimSuffix(line, "\n")})
	}
	return strings.TrimSuffix(formatLog(heading, stored, cause), "\n")
}

func (f FailedTask) logsAdvice() string {
	return text.Printable(fmt.Sprintf(`for the whole log, run "dewar job logs %s"`, text.ShellQuote(f.ID)))
}

// QuoteFailedUpdate returns the lines that the deployment of a job's last update has quoted, as far as they can
// still be read, and the command that prints the whole log. It returns "" unless the first failure of that update
// has a log and concerns instance, which may be client.AllInstances.
func QuoteFailedUpdate(ctx context.Context, c *client.Client, job string, instance int) string {
	ctx, cancel := context.WithTimeout(ctx, RunsTimeout)
	defer cancel()
	updates, err := c.ListUpdates(ctx, job)
	if err != nil || len(updates) == 0 || len(updates[0].Failures) == 0 {
		return ""
	}
	failure := updates[0].Failures[0]
	if failure.Host == "" || (instance != client.AllInstances && instance != failure.Instance) {
		return ""
	}
	f := FailedTask{Job: job, ID: failure.Task, Process: failure.Process}
	current, _ := ReadJob(ctx, c, job) // without it, only the failed process is a suspect
	return formatLog("the task that failed the update had logged:", f.readLines(ctx, c, &current.Task), "") + f.logsAdvice() + "\n"
}

// formatLog returns a heading and the quotations of the lines that cause does not quote, each with a newline. It
// returns "" if there are none.
func formatLog(heading string, lines []v1.LogLine, cause string) string {
	var b strings.Builder
	for _, l := range lines {
		quoted := logscan.ShortenSandboxPaths(logscan.Quote(l.Line))
		if jobs.QuotesOutput(cause, quoted) {
			continue
		}
		if l.Process != "" {
			quoted = text.Printable(l.Process) + ": " + quoted
		}
		b.WriteString("  | " + quoted + "\n")
	}
	if b.Len() == 0 {
		return ""
	}
	return heading + "\n" + b.String()
}

// readLines returns the lines that explain each suspect, and then the rest of the task's last lines, because
// another process may have logged the cause.
func (f FailedTask) readLines(ctx context.Context, c *client.Client, spec *task.Task) []v1.LogLine {
	ctx, cancel := context.WithTimeout(ctx, ExplainTimeout)
	defer cancel()
	all := f.readLastLines(ctx, c)
	if len(all) == 0 {
		return nil
	}
	runs := ReadRuns(ctx, c, f.ID)
	rest := runs.selectLastLines(all)
	var first []v1.LogLine
	for _, process := range f.suspects(spec) {
		if own := f.readLastLines(ctx, c, process); len(own) > 0 {
			first = append(first, runs.selectOwnLines(own)...)
			rest = slices.DeleteFunc(rest, func(l v1.LogLine) bool { return l.Process == process })
		}
	}
	return slices.Concat(first, rest)
}

// suspects returns the processes whose lines a busy sibling must not displace: the one that has failed
// or, since a check can fail a task without failing a run, those with checks, or else the only one.
func (f FailedTask) suspects(spec *task.Task) (names []string) {
	if f.Process != "" {
		return []string{f.Process}
	}
	for _, p := range spec.Processes {
		if len(p.Checks) > 0 && len(names) < maxSuspects {
			names = append(names, p.Name)
		}
	}
	if len(names) == 0 && len(spec.Processes) == 1 {
		return []string{spec.Processes[0].Name}
	}
	return names
}

// readLastLines returns the last lines of some processes, by default of all, or nil after an error.
func (f FailedTask) readLastLines(ctx context.Context, c *client.Client, processes ...string) []v1.LogLine {
	var lines []v1.LogLine
	query := v1.LogQuery{Task: f.ID, Processes: processes, Lines: new(searchedLines)}
	err := c.Logs(ctx, f.Job, query, func(batch *v1.LogBatch) error {
		lines = append(lines, batch.Lines...)
		return nil
	})
	if err != nil {
		return nil
	}
	return lines
}
