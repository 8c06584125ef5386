package job

import (
	"context"
	"errors"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

type scaleOptions struct {
	schedutil.ChangeOptions
	key       string
	instances int
}

func newScaleCommand(streams *cmdutil.IOStreams, newClient schedutil.ClientFunc) *cobra.Command {
	opts := &scaleOptions{ChangeOptions: schedutil.NewChangeOptions(streams, newClient)}
	cmd := &cobra.Command{
		Use:   "scale KEY COUNT",
		Short: "Change the number of instances of a job",
		Args:  cmdutil.RangeArgs(2, 2, "a KEY and an instance COUNT"),
		RunE: func(cmd *cobra.Command, args []string) error {
			count, err := strconv.Atoi(args[1])
			if err != nil || count < 1 {
				return schedutil.UsageErrorf(`invalid instance count %s: must be at least 1; to stop a job, run "dewar job stop"`, task.Quote(args[1]))
			}
			opts.key = args[0]
			opts.instances = count
			return runScale(cmd.Context(), opts)
		},
	}
	opts.Confirm.AddFlag(cmd, "scale down")
	opts.AddFlags(cmd, schedutil.DefaultWaitTimeout)
	return cmd
}

func runScale(ctx context.Context, opts *scaleOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	targets, err := resolveWholeJobs(ctx, c, []string{opts.key}, "scaled")
	if err != nil {
		return err
	}
	if targets[0].Short {
		status, err := c.JobStatus(ctx, targets[0].Key)
		if err != nil {
			return schedutil.WithExitCode(err)
		}
		if opts.instances >= status.Instances { // nothing is stopped
			opts.Confirm.Yes = true
		}
	}
	changed, err := opts.ChangeTargets(c, targets, func(c *client.Client, t schedutil.Target) (*v1.Done, error) {
		return c.ScaleJob(ctx, t.Key, opts.instances)
	})
	if len(changed) == 0 {
		return err
	}
	return errors.Join(err, opts.WaitForJobs(ctx, c, changed, jobs.Settled))
}

// resolveWholeJobs is schedutil.Resolve for a command that cannot apply to individual instances.
// participle names the command's effect in the error.
func resolveWholeJobs(ctx context.Context, c *client.Client, args []string, participle string) ([]schedutil.Target, error) {
	targets, err := schedutil.ResolveForChange(ctx, c, args)
	for _, t := range targets {
		if len(t.Instances) > 0 {
			return nil, schedutil.UsageErrorf("%s selects instances, but only a whole job can be %s; use %s", task.Quote(t.String()), participle, t.Key)
		}
	}
	return targets, err
}
