package job

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/view/jobs"
)

type waitOptions struct {
	jobutil.ChangeOptions
	keys  []string
	ready bool
}

func newWaitCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &waitOptions{ChangeOptions: jobutil.NewChangeOptions(streams, newClient)}
	opts.Wait = true
	cmd := &cobra.Command{
		Use:   "wait KEY[/INSTANCES]...",
		Short: "Wait until jobs have stopped, or are ready",
		Long: `Wait until all selected instances have finished or were stopped. For a cron job, wait
for the run in progress, if any. As for "dewar wait", the exit status is 0 if they
succeeded, and otherwise 1 (failed), 3 (killed) or 4 (lost).

With --ready, wait until the instances of a service are ready and no update or restart
is in progress. The exit status is 1 if an instance is in a crash loop, and 3 if the
selected instances are all stopped.`,
		Example: "  dewar job wait www/prod/migrate\n  dewar job wait --ready --timeout 5m www/prod/web",
		Args:    cmdutil.MinArgs(1, "at least one KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.keys = args
			return runWait(cmd.Context(), opts)
		},
	}
	cmd.Flags().BoolVar(&opts.ready, "ready", false, "wait until services are ready instead")
	cmd.Flags().Var(&opts.Timeout, "timeout", "maximum time to wait; 0 means no limit")
	return cmd
}

func runWait(ctx context.Context, opts *waitOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	skip := jobutil.HasExpiredTasks // the tasks of a job at 0 may still be stopping
	if opts.ready {
		skip = jobutil.HasNoTasks
	}
	targets, err := jobutil.ResolveSkipping(ctx, c, opts.keys, skip)
	if err != nil {
		return err
	}
	for _, t := range targets { // report a missing job or instance before waiting for the others
		status, err := c.JobStatus(ctx, t.Key)
		if err != nil {
			return jobutil.WithExitCode(err)
		}
		if _, err := t.Filter(status.Each); err != nil {
			return err
		}
	}
	if opts.ready {
		return opts.WaitForJobs(ctx, c, targets, jobs.Serving)
	}
	return opts.WaitForJobs(ctx, c, targets, jobs.Finished)
}
