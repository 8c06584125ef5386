package job

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

func newStartCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := jobutil.NewChangeOptions(streams, newClient)
	var reason string
	cmd := &cobra.Command{
		Use:     "start KEY[/INSTANCES]...",
		Short:   "Start the stopped instances of services",
		Long:    "Start the stopped instances of services, all at once. Other instances are not affected.",
		Example: "  dewar job start --wait www/prod/web",
		Args:    cmdutil.MinArgs(1, "at least one KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return opts.ChangeJobs(cmd.Context(), args, jobs.Settled, func(c *client.Client, t jobutil.Target) (*v1.Done, error) {
				return startStopped(cmd.Context(), c, t, reason)
			})
		},
	}
	jobutil.AddReasonFlag(cmd, &reason)
	opts.AddFlags(cmd, jobutil.DefaultWaitTimeout)
	return cmd
}

// startStopped restarts the selected instances that are stopped.
func startStopped(ctx context.Context, c *client.Client, t jobutil.Target, reason string) (*v1.Done, error) {
	status, err := c.JobStatus(ctx, t.Key)
	if err != nil {
		return nil, err
	}
	if status.Each, err = t.Filter(status.Each); err != nil {
		return nil, err
	}
	stopped := jobutil.InstancesThatAre(status, v1.InstanceStopped)
	switch {
	case status.Cron != "":
		return nil, jobutil.ConflictErrorf(`job %s is a cron job, not a service; run "dewar cron start %[1]s" or "dewar cron resume %[1]s"`, t.Key)
	case !status.Service:
		return nil, jobutil.ConflictErrorf(`job %s is a batch job, not a service; to run it again, use "dewar job restart %[1]s"`, t.Key)
	case status.Instances == 0:
		return nil, jobutil.ConflictErrorf(`job %s has no instances; run "dewar job scale %[1]s COUNT"`, t.Key)
	case len(stopped) == 0:
		return &v1.Done{Job: t.Key, Said: "no stopped instances", Cursor: status.Cursor, Unchanged: true}, nil
	case status.Rolling != "": // the request would replace a restart in progress
		return nil, jobutil.ConflictErrorf(`job %s has a rollout in progress (%s); run "dewar job wait --ready %[1]s" first`, t.Key, status.Rolling)
	}
	done, err := c.RestartJob(ctx, t.Key, v1.Restart{Instances: stopped, AtOnce: len(stopped), Reason: reason})
	if err != nil {
		return nil, err
	}
	done.Said = "starting " + jobs.FormatInstances(stopped)
	return done, nil
}
