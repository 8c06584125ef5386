package update

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

// NewCommand returns "dewar update".
func NewCommand(streams *cmdio.IOStreams, getenv func(string) string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "update",
		Short:   "Monitor and control rolling updates",
		Example: "  dewar update status www/prod/web",
		Long:    "Monitor and control rolling updates. To start one, run \"dewar job run\".\n\n" + jobutil.KeyHelp,
	}
	newClient := jobutil.NewGroup(cmd, streams, getenv)
	cmd.AddCommand(newStatusCommand(streams, newClient), newListCommand(streams, newClient))
	for _, a := range actions {
		cmd.AddCommand(newControlCommand(streams, newClient, a))
	}
	return cmd
}

func newStatusCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	return jobutil.NewQueryCommand(&cobra.Command{
		Use:   "status [KEY...]",
		Short: "Show the status of each job's latest update",
		Long:  "Show the status of each job's latest update. Without KEY, show all updates in progress.",
	}, streams, newClient, runStatus)
}

func runStatus(ctx context.Context, opts *jobutil.QueryOptions) error {
	all, found := len(opts.Args) == 0, false
	err := opts.ForEachJob(ctx, func(c *client.Client, t jobutil.Target) error {
		updates, err := c.ListUpdates(ctx, t.Key)
		switch {
		case err != nil:
			return err
		case all && (len(updates) == 0 || updates[0].Over):
			return nil
		case len(updates) == 0:
			return jobutil.ConflictErrorf("job %s has never been updated", t.Key)
		}
		found = true
		waiting := ""
		if !opts.JSON {
			waiting = findCapacityCauses(ctx, c, updates[:1])[t.Key]
		}
		return opts.Print(v1.Updates{Updates: updates[:1]}, jobs.Update(&updates[0], waiting))
	})
	if err == nil && !found {
		opts.IO.Logf(`no update is in progress; "dewar update list" shows past ones`)
	}
	return err
}

func newListCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	return jobutil.NewQueryCommand(&cobra.Command{
		Use:   "list [KEY...]",
		Short: "List the updates of the given jobs, or of all, newest first",
	}, streams, newClient, runList)
}

// runList prints one table for all jobs, or one line of JSON per job.
func runList(ctx context.Context, opts *jobutil.QueryOptions) error {
	var rows []v1.Update
	var used *client.Client // a second one would read the token file again, which may be a pipe
	err := opts.ForEachJob(ctx, func(c *client.Client, t jobutil.Target) error {
		used = c
		updates, err := c.ListUpdates(ctx, t.Key)
		if err != nil {
			return err
		}
		if opts.JSON {
			return opts.IO.PrintJSON(v1.Updates{Updates: updates})
		}
		rows = append(rows, updates...)
		return nil
	})
	if opts.JSON || err != nil && len(rows) == 0 {
		return err
	}
	return errors.Join(err, opts.IO.Printf("%s", jobs.Updates(rows, findCapacityCauses(ctx, used, rows), time.Now())))
}

// findCapacityCauses returns jobutil.CapacityCauses for the jobs of the updates that are in progress.
func findCapacityCauses(ctx context.Context, c *client.Client, updates []v1.Update) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, jobutil.ExplainTimeout)
	defer cancel()
	var updating []v1.Job
	for _, u := range updates {
		if u.Over {
			continue
		}
		list, err := c.ListJobs(ctx, u.Job)
		if err != nil {
			return nil // the causes only add detail
		}
		updating = append(updating, list...)
	}
	return jobutil.CapacityCauses(ctx, c, updating)
}
