package clusterdeploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/cli/schedutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

const (
	failureLogLines = 10 // quoted from a task, and from each of its suspects
	maxSuspects     = 3
)

// failedTask identifies the log that follows the cause of a failure.
type failedTask struct {
	job      string
	instance int
	id       string // the current or previous task of the instance
	process  string // the one that failed last; "" if unknown
}

// quoteLog returns the last lines of each suspect, and then the rest of the task's last lines, because
// another process may have logged the cause. It returns "" if the log cannot be read, for example
// because the host has no observer.
func (f failedTask) quoteLog(ctx context.Context, c *client.Client, spec *task.Task) string {
	ctx, cancel := context.WithTimeout(ctx, schedutil.ExplainTimeout)
	defer cancel()
	rest := f.readLastLines(ctx, c)
	if len(rest) == 0 {
		return ""
	}
	var first []v1.LogLine
	for _, process := range f.suspects(spec) {
		if own := f.readLastLines(ctx, c, process); len(own) > 0 {
			first = append(first, own...)
			rest = slices.DeleteFunc(rest, func(l v1.LogLine) bool { return l.Process == process })
		}
	}
	var b strings.Builder
	for _, l := range slices.Concat(first, rest) {
		fmt.Fprintf(&b, "%s: %s\n", l.Process, l.Line)
	}
	return b.String()
}

// suspects returns the processes whose lines a busy sibling must not displace: the one that has failed
// or, since a check can fail a task without failing a run, those with checks.
func (f failedTask) suspects(spec *task.Task) (names []string) {
	if f.process != "" {
		return []string{f.process}
	}
	for _, p := range spec.Processes {
		if len(p.Checks) > 0 && len(names) < maxSuspects {
			names = append(names, p.Name)
		}
	}
	return names
}

// readLastLines returns the last lines of some processes, by default of all, or nil after an error.
func (f failedTask) readLastLines(ctx context.Context, c *client.Client, processes ...string) []v1.LogLine {
	for _, previous := range []bool{false, true} {
		var lines []v1.LogLine
		query := v1.LogQuery{Instances: []int{f.instance}, Processes: processes, Lines: new(failureLogLines), Previous: previous}
		err := c.Logs(ctx, f.job, query, func(batch *v1.LogBatch) error {
			lines = append(lines, batch.Lines...)
			return nil
		})
		lines = slices.DeleteFunc(lines, func(l v1.LogLine) bool { return l.Task != f.id })
		if err == nil && len(lines) > 0 {
			return lines
		}
	}
	return nil
}
