package aurora

import (
	"context"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

// target is a job that the key of a verb selects, with a client for its scheduler.
type target struct {
	jobutil.Target
	client  *client.Client
	streams *cmdio.IOStreams
}

// forEachJob calls fn for each job that key selects.
func (p *program) forEachJob(ctx context.Context, key string, fn func(target) error) error {
	return p.queryOptions(key, false).ForEachJob(ctx, func(c *client.Client, t jobutil.Target) error {
		return fn(target{t, c, p.IO})
	})
}

// loadJob returns the job that the key of a verb selects in the file that follows the key.
func (p *program) loadJob(ctx context.Context, args arguments) (*task.Job, target, error) {
	selector, err := jobutil.ParseSelector(args.key)
	if err != nil {
		return nil, target{}, err
	}
	specs, err := p.loader.LoadPinned(ctx, args.rest[0], []string{p.cluster + "/" + selector.Pattern})
	if err != nil {
		return nil, target{}, err
	}
	c, err := p.newClient()
	return specs[0], target{jobutil.Target{Key: client.JobKey(specs[0]), Instances: selector.Instances}, c, p.IO}, err
}

// loadNonCronJob is loadJob for the verbs that Aurora rejects for a cron job.
func (p *program) loadNonCronJob(ctx context.Context, args arguments) (*task.Job, target, error) {
	spec, t, err := p.loadJob(ctx, args)
	if err == nil && spec.CronSchedule != "" {
		err = jobutil.FailureErrorf(`job %s has a cron_schedule; use "aurora cron schedule"`, t.Key)
	}
	return spec, t, err
}

// listJobs returns the jobs that match pattern, which may be none, and the client that was used.
func (p *program) listJobs(ctx context.Context, pattern string) (*client.Client, []v1.Job, error) {
	c, err := p.newClient()
	if err != nil {
		return nil, nil, err
	}
	matches, err := c.ListJobs(ctx, pattern)
	return c, matches, err
}

// report prints the result of a request that changed the job.
func (t target) report(done *v1.Done, err error) error {
	if err != nil {
		return err
	}
	printer := jobutil.Printer{IO: t.streams}
	return printer.PrintChange(done)
}

// waitFor waits without a timeout until instances, or all if there are none, have reached goal.
func (t target) waitFor(ctx context.Context, goal jobs.Goal, instances []int) error {
	return jobutil.WatchJob(ctx, t.client, t.Key, func(status *v1.JobStatus) (bool, error) {
		return jobs.ComputeProgress(status, goal, instances).Done(), nil
	})
}
