package jobutil

import (
	"context"
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/view/jobs"
)

// This file prints what a host quotes from the logs of a failed task. It reads no log itself, because only the
// host can mask the task's secrets.

// FailedTask identifies the log that explains a failure.
type FailedTask struct {
	Job     string
	ID      string
	Process string // the one that failed last; "" if unknown

	StoredStderr string // the end of stderr that the scheduler has stored with the failure, if any
}

// QuoteLog returns the lines that explain the failure, and the command that prints the whole log. It omits the
// lines that cause quotes already, and returns "" if there is nothing to print.
func (f FailedTask) QuoteLog(ctx context.Context, c *client.Client, cause string) string {
	lines, mayHaveLog := f.readQuotation(ctx, c)
	quoted := formatLog("from the log of the task that failed:", lines, cause)
	if !mayHaveLog {
		return strings.TrimSuffix(quoted, "\n")
	}
	return quoted + f.logsAdvice()
}

func (f FailedTask) logsAdvice() string {
	return text.Printable(fmt.Sprintf(`for the whole log, run "dewar job logs %s"`, text.ShellQuote(f.ID)))
}

// QuoteFailedUpdate returns the lines that the deployment of a job's last update has quoted, as far as they can
// still be read, and the command that prints the whole log. It returns "" unless the first failure of that update
// has a log and concerns instance, which may be client.AllInstances.
func QuoteFailedUpdate(ctx context.Context, c *client.Client, job string, instance int) string {
	ctx, cancel := context.WithTimeout(ctx, ExplainTimeout)
	defer cancel()
	updates, err := c.ListUpdates(ctx, job)
	if err != nil || len(updates) == 0 || len(updates[0].Failures) == 0 {
		return ""
	}
	failure := updates[0].Failures[0]
	if failure.Host == "" || (instance != client.AllInstances && instance != failure.Instance) {
		return ""
	}
	f := FailedTask{Job: job, ID: failure.Task, Process: failure.Process, StoredStderr: failure.Stderr}
	lines, _ := f.readQuotation(ctx, c)
	return formatLog("the task that failed the update had logged:", lines, "") + f.logsAdvice() + "\n"
}

// readQuotation returns the lines that the task's host quotes, or else the lines in StoredStderr. A host that
// has failed to quote a log may still serve it.
func (f FailedTask) readQuotation(ctx context.Context, c *client.Client) (lines []v1.QuotedLine, mayHaveLog bool) {
	ctx, cancel := context.WithTimeout(ctx, ExplainTimeout)
	defer cancel()
	quotation, err := c.TaskQuotation(ctx, f.Job, f.ID, f.Process)
	if err == nil && len(quotation.Lines) > 0 {
		return quotation.Lines, true
	}
	for line := range strings.Lines(f.StoredStderr) {
		lines = append(lines, v1.QuotedLine{Text: logscan.ShortenSandboxPaths(logscan.Quote(strings.TrimSuffix(line, "\n")))})
	}
	return lines, client.IsNotFound(err)
}

// formatLog returns a heading and the lines that cause does not quote, each with a newline. It returns "" if
// there are none.
func formatLog(heading string, lines []v1.QuotedLine, cause string) string {
	var b strings.Builder
	for _, l := range lines {
		if jobs.QuotesOutput(cause, l.Text) {
			continue
		}
		quoted := l.Text
		if l.Process != "" {
			quoted = l.Process + ": " + quoted
		}
		b.WriteString("  | " + text.Printable(quoted) + "\n")
	}
	if b.Len() == 0 {
		return ""
	}
	return heading + "\n" + b.String()
}
