package job

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

type removeOptions struct {
	jobutil.ChangeOptions
	keys   []string
	reason string
}

func newRemoveCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &removeOptions{ChangeOptions: jobutil.NewChangeOptions(streams, newClient)}
	cmd := &cobra.Command{
		Use:   "rm KEY...",
		Short: "Remove stopped jobs",
		Long: `Remove stopped or finished jobs from the scheduler, with their revisions and task history.
Nothing is deleted on the agents. Without this command, a batch job is removed when its
task history expires, and a service or cron job stays. For the retention times, see
reference/scheduler/jobs.md in the manual.`,
		Example: "  dewar job stop --wait www/prod/web && dewar job rm www/prod/web",
		Args:    cmdutil.MinArgs(1, "at least one KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.keys = args
			return runRemove(cmd.Context(), opts)
		},
	}
	jobutil.AddReasonFlag(cmd, &opts.reason)
	opts.Confirm.AddFlag(cmd, "remove")
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	return cmd
}

func runRemove(ctx context.Context, opts *removeOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	targets, err := resolveWholeJobs(ctx, c, opts.keys, nil, "removed")
	if err != nil {
		return err
	}
	_, err = opts.ChangeTargets(c, targets, func(c *client.Client, t jobutil.Target) (*v1.Done, error) {
		return c.RemoveJob(ctx, t.Key, opts.reason)
	})
	return err
}
