package clusterdeploy

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/cli/schedutil"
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

// failedTask identifies the log that follows the cause of a failure.
type failedTask struct {
	job     string
	id      string
	process string // the one that failed last; "" if unknown

	storedStderr string // the end of stderr that the scheduler has stored with the failure, if any
}

// logLinePrefix begins each line that an error quotes from a log.
const logLinePrefix = "  | "

// appendLog appends what readLines returns to the error of a failure, and the command that prints the whole
// log. If that cannot be read, for example because the host has no observer, it appends storedStderr.
func (f failedTask) appendLog(ctx context.Context, c *client.Client, spec *task.Task, err error) error {
	lines := f.readLines(ctx, c, spec)
	if len(lines) == 0 {
		return withStoredLog(err, f.storedStderr)
	}
	return fmt.Errorf("%w\n%s", withLog(err, lines), f.logsAdvice())
}

func (f failedTask) logsAdvice() string {
	return fmt.Sprintf(`for the whole log, run "dewar job logs %s"`, text.ShellQuote(f.id))
}

// QuoteFailedUpdate returns the lines that the deployment of a job's last update has quoted, as far as they can
// still be read, and the command that prints the whole log. It returns "" unless the first failure of that update
// has a log and concerns instance, which may be client.AllInstances.
func QuoteFailedUpdate(ctx context.Context, c *client.Client, job string, instance int) string {
	ctx, cancel := context.WithTimeout(ctx, runsTimeout)
	defer cancel()
	updates, err := c.ListUpdates(ctx, job)
	if err != nil || len(updates) == 0 || len(updates[0].Failures) == 0 {
		return ""
	}
	failure := updates[0].Failures[0]
	if failure.Host == "" || (instance != client.AllInstances && instance != failure.Instance) {
		return ""
	}
	f := failedTask{job: job, id: failure.Task, process: failure.Process}
	var b strings.Builder
	if lines := f.readLines(ctx, c, readCurrentTask(ctx, c, job)); len(lines) > 0 {
		b.WriteString("the task that failed the update had logged:\n")
		for _, l := range lines {
			b.WriteString(text.Printable(formatLogLine(l)) + "\n")
		}
	}
	return b.String() + text.Printable(f.logsAdvice()) + "\n"
}

// readCurrentTask returns the task of a job's current configuration, or an empty one after an error.
func readCurrentTask(ctx context.Context, c *client.Client, job string) *task.Task {
	var file struct {
		Jobs []struct {
			Task task.Task `json:"task"`
		} `json:"jobs"`
	}
	config, err := c.JobConfig(ctx, job)
	if err != nil || json.Unmarshal(config, &file) != nil || len(file.Jobs) == 0 {
		return &task.Task{}
	}
	return &file.Jobs[0].Task
}

// readLines returns the lines that explain each suspect, and then the rest of the task's last lines, because
// another process may have logged the cause.
func (f failedTask) readLines(ctx context.Context, c *client.Client, spec *task.Task) []v1.LogLine {
	ctx, cancel := context.WithTimeout(ctx, schedutil.ExplainTimeout)
	defer cancel()
	all := f.readLastLines(ctx, c)
	if len(all) == 0 {
		return nil
	}
	runs := readRuns(ctx, c, f.id)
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

// withLog appends lines of a log to an error, unless it quotes all of them already.
func withLog(err error, lines []v1.LogLine) error {
	var b strings.Builder
	isRedundant := true
	for _, l := range lines {
		b.WriteString("\n" + formatLogLine(l))
		isRedundant = isRedundant && jobs.QuotesOutput(err.Error(), displayLine(l.Line))
	}
	if isRedundant {
		return err
	}
	return fmt.Errorf("%w%s", err, b.String())
}

// withStoredLog is like withLog for the text of failedTask.storedStderr.
func withStoredLog(err error, stderr string) error {
	for line := range strings.Lines(stderr) {
		err = fmt.Errorf("%w\n%s%s", err, logLinePrefix, displayLine(strings.TrimSuffix(line, "\n")))
	}
	return err
}

func formatLogLine(l v1.LogLine) string {
	return logLinePrefix + l.Process + ": " + displayLine(l.Line)
}

// displayLine returns a line without colors and long sandbox paths, and decodes it if it is JSON.
func displayLine(line string) string {
	return logscan.ShortenSandboxPaths(logscan.Decode(text.StripEscapes(line)))
}

// suspects returns the processes whose lines a busy sibling must not displace: the one that has failed
// or, since a check can fail a task without failing a run, those with checks, or else the only one.
func (f failedTask) suspects(spec *task.Task) (names []string) {
	if f.process != "" {
		return []string{f.process}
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
func (f failedTask) readLastLines(ctx context.Context, c *client.Client, processes ...string) []v1.LogLine {
	var lines []v1.LogLine
	query := v1.LogQuery{Task: f.id, Processes: processes, Lines: new(searchedLines)}
	err := c.Logs(ctx, f.job, query, func(batch *v1.LogBatch) error {
		lines = append(lines, batch.Lines...)
		return nil
	})
	if err != nil {
		return nil
	}
	return lines
}
