package job

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

func newStatusCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	return jobutil.NewQueryCommand(&cobra.Command{
		Use:   "status [KEY[/INSTANCES]...]",
		Short: "Show the status of jobs and their instances",
		Long:  "Show the status of jobs and their instances. Without KEY, show one line for each job.",
	}, streams, newClient, RunStatus)
}

// RunStatus prints the status of the selected jobs, or the list of jobs if none is selected.
func RunStatus(ctx context.Context, opts *jobutil.QueryOptions) error {
	if len(opts.Args) == 0 {
		return runList(ctx, opts)
	}
	return opts.ForEachJob(ctx, func(c *client.Client, t jobutil.Target) error {
		status, err := c.JobStatus(ctx, t.Key)
		if err != nil {
			return err
		}
		selected, err := t.Filter(slices.Clone(status.Each))
		if err != nil {
			return err
		}
		if opts.JSON {
			status.Each = selected
			return opts.IO.PrintJSON(status)
		}
		if status.OlderRunning > 0 {
			status.Cause = cmp.Or(jobutil.CapacityCauses(ctx, c, []v1.Job{status.Job})[t.Key], status.Cause)
		}
		return opts.Print(status, jobs.Status(status, time.Now(), t.Instances...))
	})
}

func newHistoryCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	return jobutil.NewQueryCommand(&cobra.Command{
		Use:   "history KEY[/INSTANCES]...",
		Short: "Show the task history of jobs, newest first",
		Args:  cmdutil.MinArgs(1, "at least one KEY"),
	}, streams, newClient, runHistory)
}

func runHistory(ctx context.Context, opts *jobutil.QueryOptions) error {
	return forEachInstance(ctx, opts, func(c *client.Client, key string, instance int) error {
		tasks, err := c.JobHistory(ctx, key, instance)
		if err != nil {
			return err
		}
		return opts.Print(v1.Tasks{Tasks: tasks}, jobs.History(tasks))
	})
}

func newWhyCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	return jobutil.NewQueryCommand(&cobra.Command{
		Use:   "why [KEY[/INSTANCES]...]",
		Short: "Explain why instances are not ready",
		Long: `Explain why instances of a job are not ready. For a failing instance, the output starts
with the process, its exit status and its last line of output. For a pending instance,
it shows why no agent can run the instance, based on the last ten minutes of offers.

With KEY, observers add what "dewar why" finds on the hosts of up to ten instances, also
of ready ones. Name an instance to see its full report. They also name all instances that
run with an outdated secret. Without KEY, the command asks no hosts, and explains the
problems of all jobs, except stopped or successful instances.`,
	}, streams, newClient, runWhy)
}

func runWhy(ctx context.Context, opts *jobutil.QueryOptions) error {
	if len(opts.Args) == 0 {
		return explainAllJobs(ctx, opts)
	}
	return forEachInstance(ctx, opts, func(c *client.Client, key string, instance int) error {
		why, err := c.InspectJob(ctx, key, instance)
		if err != nil {
			return err
		}
		report := jobs.Why(why)
		isUpdateFailure := func(cause v1.Cause) bool { return cause.Code == v1.CauseUpdateFailed }
		if !opts.JSON && slices.ContainsFunc(why.Details, isUpdateFailure) {
			report += jobutil.QuoteFailedUpdate(ctx, c, key, instance)
		}
		return opts.Print(why, report)
	})
}

// forEachInstance calls fn for each selected instance, or once with client.AllInstances for a job
// that is selected as a whole.
func forEachInstance(ctx context.Context, opts *jobutil.QueryOptions, fn func(c *client.Client, key string, instance int) error) error {
	return opts.ForEachJob(ctx, func(c *client.Client, t jobutil.Target) error {
		if len(t.Instances) == 0 {
			return fn(c, t.Key, client.AllInstances)
		}
		for _, instance := range t.Instances {
			if err := fn(c, t.Key, instance); err != nil {
				return err
			}
		}
		return nil
	})
}
