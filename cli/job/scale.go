package job

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

type scaleOptions struct {
	jobutil.ChangeOptions
	key       string
	instances int
	force     bool
}

func newScaleCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &scaleOptions{ChangeOptions: jobutil.NewChangeOptions(streams, newClient)}
	cmd := &cobra.Command{
		Use:   "scale KEY COUNT",
		Short: "Change the number of instances of a job",
		Long: `Set the number of instances of a job to COUNT, which may be 0. The instances with the
highest numbers are added or removed. Stopped instances stay stopped.

Unless you pass --force, the command changes nothing and exits with status 5 if instances
of a service would remain, but only the removed ones serve. If all remaining instances are
stopped, it warns, or with --wait fails likewise. A stopped service is not scaled to 0,
because scaling it back would start it.`,
		Example: "  dewar job scale --wait www/prod/web 5\n  dewar job scale www/staging/web 0",
		Args:    cmdutil.RangeArgs(2, 2, "a KEY and an instance COUNT"),
		RunE: func(cmd *cobra.Command, args []string) error {
			count, err := strconv.ParseUint(args[1], 10, 31)
			if err != nil {
				return jobutil.UsageErrorf("invalid instance count %s: expected the total number, without a sign (example: 3)", task.Quote(args[1]))
			}
			opts.key = args[0]
			opts.instances = int(count)
			return runScale(cmd.Context(), opts)
		},
	}
	cmd.Flags().BoolVar(&opts.force, "force", false, "scale even if no remaining instance runs or serves")
	opts.Confirm.AddFlag(cmd, "scale down")
	opts.AddFlags(cmd, jobutil.DefaultWaitTimeout)
	return cmd
}

func runScale(ctx context.Context, opts *scaleOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	targets, err := resolveWholeJobs(ctx, c, []string{opts.key}, jobutil.HasExpiredTasks, "scaled")
	if err != nil {
		return err
	}
	if targets[0].Short {
		status, err := c.JobStatus(ctx, targets[0].Key)
		if err != nil {
			return jobutil.WithExitCode(err)
		}
		if opts.instances >= status.Instances { // nothing is stopped
			opts.Confirm.Yes = true
		}
	}
	awaited := map[string][]int{}
	changed, err := opts.ChangeTargets(c, targets, func(c *client.Client, t jobutil.Target) (*v1.Done, error) {
		status, err := c.JobStatus(ctx, t.Key)
		if err != nil {
			return nil, err
		}
		awaited[t.Key] = instancesNotStopped(status, opts.instances)
		return opts.scale(ctx, c, status)
	})
	if opts.instances == 0 {
		return errors.Join(err, opts.WaitForJobs(ctx, c, changed, jobs.Terminated))
	}
	for i, t := range changed {
		changed[i].Instances = awaited[t.Key]
	}
	changed = slices.DeleteFunc(changed, func(t jobutil.Target) bool { return len(t.Instances) == 0 })
	return errors.Join(err, opts.WaitForJobs(ctx, c, changed, jobs.Settled))
}

// scale sends the request for one job. If only stopped instances would be left of a service, a
// script may be about to start them, so that is an error only if the command would wait for them,
// or would forget the stop.
func (o *scaleOptions) scale(ctx context.Context, c *client.Client, status *v1.JobStatus) (*v1.Done, error) {
	if o.force {
		return c.ForceScaleJob(ctx, status.Key, o.instances)
	}
	size := cmp.Or(o.instances, status.Instances)
	if !status.Service || size == 0 || len(instancesNotStopped(status, size)) > 0 {
		return c.ScaleJob(ctx, status.Key, o.instances)
	}
	const remedy = `run "dewar job start %[1]s" first, or pass --force to change only the count`
	switch {
	case o.instances == 0:
		return nil, jobutil.ConflictErrorf("job %s is stopped, and scaling it back from 0 would start it; "+remedy, status.Key)
	case o.Wait:
		return nil, jobutil.ConflictErrorf("nothing of job %s would run, because scaling does not start stopped instances; "+remedy, status.Key)
	}
	done, err := c.ScaleJob(ctx, status.Key, o.instances)
	if err == nil {
		o.IO.Logf(`warning: nothing of job %s runs, because scaling does not start stopped instances; run "dewar job start %[1]s"`, status.Key)
	}
	return done, err
}

// instancesNotStopped returns the instances that a job has at the given size, except the stopped ones.
func instancesNotStopped(status *v1.JobStatus, size int) (found []int) {
	for i := range min(size, task.MaxInstances) {
		if i >= len(status.Each) || status.Each[i].Wanted != v1.InstanceStopped {
			found = append(found, i)
		}
	}
	return found
}

// resolveWholeJobs is jobutil.ResolveForChangeSkipping for a command that cannot apply to
// individual instances. participle names the command's effect in the error.
func resolveWholeJobs(ctx context.Context, c *client.Client, args []string, skip jobutil.SkipFunc, participle string) ([]jobutil.Target, error) {
	targets, err := jobutil.ResolveForChangeSkipping(ctx, c, args, skip)
	for _, t := range targets {
		if len(t.Instances) > 0 {
			return nil, jobutil.UsageErrorf("%s selects instances, but only a whole job can be %s; use %s", task.Quote(t.String()), participle, t.Key)
		}
	}
	return targets, err
}
