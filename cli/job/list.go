package job

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/sorting"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

func newListCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	return jobutil.NewQueryCommand(&cobra.Command{
		Use:     "list [KEY]",
		Aliases: []string{"ls"},
		Short:   "List jobs",
		Long: `List jobs with their state and its cause. On a terminal, jobs that need attention come
first. "dewar job ls" is the same command.`,
		Args: cmdutil.RangeArgs(0, 1, "at most one KEY"),
	}, streams, newClient, runList)
}

func runList(ctx context.Context, opts *jobutil.QueryOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	var pattern string
	if len(opts.Args) == 1 {
		if pattern, err = jobutil.ListPattern(opts.Args[0]); err != nil {
			return err
		}
	}
	list, err := c.ListJobs(ctx, pattern)
	switch {
	case err != nil:
		return err
	case opts.JSON:
		for _, job := range list {
			if err := opts.IO.PrintJSON(job); err != nil {
				return err
			}
		}
		return nil
	case len(list) == 0:
		opts.IO.Logf("no jobs found%s", prefixHint(ctx, c, cmdutil.OptionalArg(opts.Args, 0)))
		return nil
	}
	if opts.IO.IsStdoutTTY() {
		sorting.Stable(list, func(a, b v1.Job) int { return b.Severity - a.Severity })
	}
	causes := jobutil.CapacityCauses(ctx, c, list)
	for i, job := range list {
		list[i].Cause = cmp.Or(causes[job.Key], job.Cause)
	}
	return opts.IO.Printf("%s", jobs.ListWithin(list, time.Now(), opts.IO.TerminalWidth()))
}

// prefixHint returns the end of a message about a name that matches no job, if it is a role or
// ROLE/ENVIRONMENT.
func prefixHint(ctx context.Context, c *client.Client, name string) string {
	missing := 2 - strings.Count(name, "/")
	if name == "" || missing <= 0 {
		return ""
	}
	pattern := name + strings.Repeat("/*", missing)
	if list, err := c.ListJobs(ctx, pattern); err != nil || len(list) == 0 {
		return ""
	}
	return "; to select all jobs whose keys start with " + name + ", use '" + pattern + "'"
}
