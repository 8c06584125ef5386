package job

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// printUnlistedJobs names the active jobs that are not in a file, but share their role and
// environment with one of its jobs. It is only a notice, so a failure does not fail the command.
func printUnlistedJobs(ctx context.Context, streams *cmdio.IOStreams, c *client.Client, fileKeys []string) {
	var patterns, unlisted []string
	for _, key := range fileKeys {
		patterns = append(patterns, path.Dir(key)+"/*")
	}
	slices.Sort(patterns)
	for _, pattern := range slices.Compact(patterns) {
		list, err := c.ListJobs(ctx, pattern)
		if err != nil {
			streams.Logf("warning: cannot list the jobs that are not in the file: %v", err)
			return
		}
		for _, j := range list {
			isScheduled := j.Cron != "" && j.CronHeld == ""
			if (isScheduled || HasActiveTasks(j.Tasks)) && !slices.Contains(fileKeys, j.Key) {
				unlisted = append(unlisted, j.Key)
			}
		}
	}
	if len(unlisted) > 0 {
		streams.Logf(`note: active jobs that are not in the file: %s; to stop one, run "dewar job stop KEY"`, strings.Join(unlisted, ", "))
	}
}

// HasActiveTasks reports whether any of a job's tasks, counted by status, is not terminal.
func HasActiveTasks(counts map[string]int) bool {
	for status, n := range counts {
		if n > 0 && !v1.IsTerminal(status) {
			return true
		}
	}
	return false
}
