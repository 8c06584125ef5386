package job

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

type revertOptions struct {
	jobutil.ChangeOptions
	key     string
	request v1.Revert
}

func newRevertCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &revertOptions{ChangeOptions: jobutil.NewChangeOptions(streams, newClient)}
	cmd := &cobra.Command{
		Use:   "revert KEY",
		Short: "Start a rolling update to an earlier revision",
		Long: `Update a service or cron job to an earlier revision, keeping its current instance count.
Without --to, undo the newest deployment, once. If that is already undone or is itself a
revert, or if nothing would change, exit with status 5 and list the choices for --to.
"dewar job revisions" shows the default.

The revert creates a new revision, and follows the update_config of the earlier one.
The exit status with --wait is the same as for "dewar job update".`,
		Example: "  dewar job revert --wait www/prod/web\n  dewar job revert --to 4 www/prod/web",
		Args: func(cmd *cobra.Command, args []string) error {
			if revision, err := strconv.Atoi(cmdutil.OptionalArg(args, 1)); err == nil {
				return jobutil.UsageErrorf(`unexpected argument "%d"; use --to %[1]d`, revision)
			}
			return cmdutil.RangeArgs(1, 1, "a KEY")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("to") && opts.request.Revision < 1 {
				return jobutil.UsageErrorf("--to must be at least 1")
			}
			opts.key = args[0]
			return runRevert(cmd.Context(), opts)
		},
	}
	cmd.Flags().IntVar(&opts.request.Revision, "to", 0, "revert to `REVISION`")
	cmd.Flags().BoolVar(&opts.request.DryRun, "dry-run", false, "print the target and the differences, and change nothing")
	jobutil.AddReasonFlag(cmd, &opts.request.Reason)
	opts.Confirm.AddFlag(cmd, "revert")
	opts.AddFlags(cmd, 0)
	return cmd
}

func runRevert(ctx context.Context, opts *revertOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	targets, err := resolveWholeJobs(ctx, c, []string{opts.key}, nil, "reverted")
	if err != nil {
		return err
	}
	if len(targets) > 1 && opts.request.Revision != 0 {
		return jobutil.UsageErrorf("--to requires a single job, but %s matches %d", opts.key, len(targets))
	}
	if opts.request.DryRun {
		return opts.preview(ctx, c, targets)
	}
	var responses []*v1.Done
	changed, err := opts.ChangeTargets(c, targets, func(c *client.Client, t jobutil.Target) (*v1.Done, error) {
		done, err := c.RevertJob(ctx, t.Key, opts.request)
		if err == nil {
			responses = append(responses, done)
		}
		return done, err
	})
	if len(changed) == 0 {
		return err
	}
	return errors.Join(err, opts.WaitForRollouts(ctx, c, responses))
}

// preview prints what reverting each of the targets would change.
func (o *revertOptions) preview(ctx context.Context, c *client.Client, targets []jobutil.Target) error {
	var errs []error
	for _, t := range targets {
		done, err := c.RevertJob(ctx, t.Key, o.request)
		if err == nil {
			err = o.Print(done, fmt.Sprintf("job %s: %s\n%s", done.Job, done.Said, jobs.Changes(done.Diff)))
		}
		errs = append(errs, jobutil.WithExitCode(err))
	}
	return jobutil.JoinDistinct(errs...)
}

func newRevisionsCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revisions KEY...",
		Short: "List the revisions of jobs, newest first",
		Long: `List the retained revisions of jobs, with who submitted each one, when, and with what
result. A job retains its last ten revisions, the previous complete one, and any that
its tasks use.`,
		Args: cmdutil.MinArgs(1, "at least one KEY"),
	}
	withDiffs := cmd.Flags().Bool("diff", false, "compare each revision with the one that was running before it")
	return jobutil.NewQueryCommand(cmd, streams, newClient, func(ctx context.Context, opts *jobutil.QueryOptions) error {
		return runRevisions(ctx, opts, *withDiffs)
	})
}

func runRevisions(ctx context.Context, opts *jobutil.QueryOptions, withDiffs bool) error {
	return opts.ForEachJob(ctx, func(c *client.Client, t jobutil.Target) error {
		read := c.ListRevisions
		if withDiffs {
			read = c.DiffRevisions
		}
		list, err := read(ctx, t.Key)
		if err != nil {
			return err
		}
		return opts.Print(list, jobs.Revisions(list))
	})
}
