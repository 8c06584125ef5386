package cron

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

// NewCommand returns "dewar cron".
func NewCommand(streams *cmdio.IOStreams, getenv func(string) string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "cron",
		Short:   "Manage cron jobs",
		Example: "  dewar cron next www/prod/backup",
		Long: `A cron job is a job with a cron_schedule. "dewar job run" sets its schedule,
and "dewar job stop" suspends it.

` + jobutil.KeyHelp,
	}
	newClient := jobutil.NewGroup(cmd, streams, getenv)
	cmd.AddCommand(
		newListCommand(streams, newClient),
		newNextCommand(streams, newClient),
		newHistoryCommand(streams, newClient),
		newControlCommand(streams, newClient, v1.ActionStart, "Run cron jobs now, in addition to their schedules"),
		newControlCommand(streams, newClient, v1.ActionPause, "Pause the schedules of cron jobs; a run in progress continues"),
		newControlCommand(streams, newClient, v1.ActionResume, "Resume the schedules of paused cron jobs"),
	)
	return cmd
}

func newListCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	return jobutil.NewQueryCommand(&cobra.Command{
		Use:   "list",
		Short: "List cron jobs with their next and last runs",
		Args:  cmdutil.NoArgs,
	}, streams, newClient, runList)
}

func runList(ctx context.Context, opts *jobutil.QueryOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	list, err := c.ListJobs(ctx, "")
	if err != nil {
		return err
	}
	var schedules []*v1.Cron
	for _, job := range list {
		if job.Cron == "" {
			continue
		}
		status, err := c.CronStatus(ctx, job.Key, 1)
		if err == nil && opts.JSON {
			err = opts.IO.PrintJSON(status)
		}
		if err == nil {
			schedules = append(schedules, status)
		} else if !client.IsNotFound(err) { // removed in the meantime
			return err
		}
	}
	switch {
	case opts.JSON:
		return nil
	case len(schedules) == 0:
		opts.IO.Logf("no cron jobs found")
		return nil
	}
	return opts.IO.Printf("%s", jobs.CronList(schedules, time.Now()))
}

func newNextCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "next KEY...",
		Short: "Show the next scheduled runs, in the job's time zone and in UTC",
		Args:  cmdutil.MinArgs(1, "at least one KEY"),
	}
	count := cmd.Flags().IntP("count", "n", client.DefaultCronTimes, "show the next `N` runs")
	return jobutil.NewQueryCommand(cmd, streams, newClient, func(ctx context.Context, opts *jobutil.QueryOptions) error {
		return RunNext(ctx, opts, *count)
	})
}

// RunNext prints the next count scheduled runs of the selected cron jobs.
func RunNext(ctx context.Context, opts *jobutil.QueryOptions, count int) error {
	return opts.ForEachJob(ctx, func(c *client.Client, t jobutil.Target) error {
		status, err := c.CronStatus(ctx, t.Key, count)
		if err != nil {
			return err
		}
		return opts.Print(status, jobs.CronNext(status, time.Now()))
	})
}

func newHistoryCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	return jobutil.NewQueryCommand(&cobra.Command{
		Use:   "history KEY...",
		Short: "Show past and skipped runs, newest first",
		Args:  cmdutil.MinArgs(1, "at least one KEY"),
	}, streams, newClient, runHistory)
}

func runHistory(ctx context.Context, opts *jobutil.QueryOptions) error {
	return opts.ForEachJob(ctx, func(c *client.Client, t jobutil.Target) error {
		status, err := c.CronStatus(ctx, t.Key, client.DefaultCronTimes)
		if err != nil {
			return err
		}
		return opts.Print(status, jobs.CronHistory(status))
	})
}

// ControlOptions are the options of "dewar cron start", "pause" and "resume".
type ControlOptions struct {
	jobutil.ChangeOptions
	Action string
	Keys   []string
	Reason string
}

func newControlCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc, action, short string) *cobra.Command {
	opts := &ControlOptions{ChangeOptions: jobutil.NewChangeOptions(streams, newClient), Action: action}
	cmd := &cobra.Command{
		Use:   action + " KEY...",
		Short: short,
		Args:  cmdutil.MinArgs(1, "at least one KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Keys = args
			return RunControl(cmd.Context(), opts)
		},
	}
	jobutil.AddReasonFlag(cmd, &opts.Reason)
	if action == v1.ActionStart {
		opts.AddFlags(cmd, jobutil.DefaultWaitTimeout)
	} else {
		cmdutil.AddJSONFlag(cmd, &opts.JSON)
	}
	return cmd
}

// RunControl applies an action to the selected cron jobs.
func RunControl(ctx context.Context, opts *ControlOptions) error {
	return opts.ChangeJobs(ctx, opts.Keys, jobs.Finished, func(c *client.Client, t jobutil.Target) (*v1.Done, error) {
		return c.ControlCron(ctx, t.Key, opts.Action, opts.Reason)
	})
}
