package job

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

type revertOptions struct {
	schedutil.ChangeOptions
	key     string
	request v1.Revert

	skipped map[string]*v1.Revisions // by key, the jobs whose default target --atomic has undone
}

func newRevertCommand(streams *cmdutil.IOStreams, newClient schedutil.ClientFunc) *cobra.Command {
	opts := &revertOptions{ChangeOptions: schedutil.NewChangeOptions(streams, newClient), skipped: map[string]*v1.Revisions{}}
	cmd := &cobra.Command{
		Use:   "revert KEY",
		Short: "Start a rolling update to an earlier revision",
		Long: `Update a service or cron job to an earlier revision, keeping its current instance count.
The default is the last revision before the current one that was completely rolled out.
After an aborted or partial update, it is the current revision, to which the changed
instances return. "dewar job revisions" shows the default. Without --to, a job is skipped
if that revision is a release that "dewar job run --atomic" has undone.

The revert creates a new revision, and follows the update_config of the earlier one.
The exit status with --wait is the same as for "dewar job update".`,
		Example: "  dewar job revert --wait www/prod/web\n  dewar job revert --to 4 www/prod/web",
		Args: func(cmd *cobra.Command, args []string) error {
			if revision, err := strconv.Atoi(cmdutil.OptionalArg(args, 1)); err == nil {
				return schedutil.UsageErrorf(`unexpected argument "%d"; use --to %[1]d`, revision)
			}
			return cmdutil.RangeArgs(1, 1, "a KEY")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("to") && opts.request.Revision < 1 {
				return schedutil.UsageErrorf("--to must be at least 1")
			}
			opts.key = args[0]
			return runRevert(cmd.Context(), opts)
		},
	}
	cmd.Flags().IntVar(&opts.request.Revision, "to", 0, "revert to `REVISION`")
	cmd.Flags().BoolVar(&opts.request.DryRun, "dry-run", false, "print the target and the differences, and change nothing")
	schedutil.AddReasonFlag(cmd, &opts.request.Reason)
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
		return schedutil.UsageErrorf("--to requires a single job, but %s matches %d", opts.key, len(targets))
	}
	for _, t := range targets {
		if err := opts.checkDefaultTarget(ctx, c, t.Key); err != nil {
			return schedutil.WithExitCode(err)
		}
	}
	if opts.request.DryRun {
		return opts.preview(ctx, c, targets)
	}
	var responses []*v1.Done
	changed, err := opts.ChangeTargets(c, targets, func(c *client.Client, t schedutil.Target) (*v1.Done, error) {
		done, err := opts.revert(ctx, c, t.Key)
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

// checkDefaultTarget skips a job if a revert without --to would deploy a release that --atomic has undone.
// It warns, and requires confirmation on a terminal, if the revert would undo the release before one that
// was rolled back.
func (o *revertOptions) checkDefaultTarget(ctx context.Context, c *client.Client, key string) error {
	if o.request.Revision != 0 {
		return nil
	}
	list, err := c.ListRevisions(ctx, key)
	if client.IsNotFound(err) { // the revert reports it
		return nil
	}
	if err != nil || list.RevertTarget == 0 {
		return err
	}
	if jobs.IsUndone(list, list.RevertTarget) {
		o.skipped[key] = list
		return nil
	}
	newest := list.Revisions[0]
	running := currentRevision(list)
	if newest.Result == v1.UpdateRolledBack && newest.RevertsTo == 0 && list.RevertTarget != running {
		o.IO.Logf("warning: revision %d of %s was rolled back, so it is already undone; a revert goes further back, from revision %d to %d", newest.Revision, key, running, list.RevertTarget)
		o.Confirm.Risky = true
	}
	return nil
}

func currentRevision(list *v1.Revisions) int {
	i := slices.IndexFunc(list.Revisions, func(r v1.Revision) bool { return r.Current })
	return list.Revisions[max(0, i)].Revision
}

// revert sends the request for one job. For a skipped job, it returns a response that says so. For the sake
// of scripts, that has the fields of a revert to the current revision, which changes nothing either.
func (o *revertOptions) revert(ctx context.Context, c *client.Client, key string) (*v1.Done, error) {
	list, isSkipped := o.skipped[key]
	if !isSkipped {
		return c.RevertJob(ctx, key, o.request)
	}
	// A revert that the scheduler rejects, as during an update, must not pass for a success.
	checked, err := c.RevertJob(ctx, key, v1.Revert{DryRun: true})
	if err != nil {
		return nil, err
	}
	const format = "skipped: revision %d of %s belongs to a failed release, which --atomic has already undone; to deploy it again, specify --to %[1]d"
	done := &v1.Done{Job: key, Said: fmt.Sprintf(format, list.RevertTarget, key), Cursor: checked.Cursor, Unchanged: true}
	if previous := jobs.PreviousRelease(list); previous != 0 {
		done.Said += fmt.Sprintf("; for the release before the current one, specify --to %d", previous)
	}
	if o.request.DryRun {
		done.RevertsTo = currentRevision(list)
		done.Diff = &v1.Diff{Job: key, Lines: []string{}}
	} else {
		done.Revision = list.Revisions[0].Revision
	}
	return done, nil
}

// preview prints what reverting each of the targets would change.
func (o *revertOptions) preview(ctx context.Context, c *client.Client, targets []schedutil.Target) error {
	var errs []error
	for _, t := range targets {
		done, err := o.revert(ctx, c, t.Key)
		if err == nil {
			formatted := fmt.Sprintf("job %s: %s\n", done.Job, done.Said)
			if !done.Unchanged {
				formatted += jobs.Changes(done.Diff)
			}
			err = o.Print(done, formatted)
		}
		errs = append(errs, schedutil.WithExitCode(schedutil.ExplainOldScheduler(err, "--dry-run")))
	}
	return schedutil.JoinDistinct(errs...)
}

func newRevisionsCommand(streams *cmdutil.IOStreams, newClient schedutil.ClientFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revisions KEY...",
		Short: "List the revisions of jobs, newest first",
		Long: `List the retained revisions of jobs, with who submitted each one, when, and with what
result. A job retains its last ten revisions, the previous complete one, and any that
its tasks use.`,
		Args: cmdutil.MinArgs(1, "at least one KEY"),
	}
	withDiffs := cmd.Flags().Bool("diff", false, "compare each revision with the one that was running before it")
	return schedutil.NewQueryCommand(cmd, streams, newClient, func(ctx context.Context, opts *schedutil.QueryOptions) error {
		return runRevisions(ctx, opts, *withDiffs)
	})
}

func runRevisions(ctx context.Context, opts *schedutil.QueryOptions, withDiffs bool) error {
	return opts.ForEachJob(ctx, func(c *client.Client, t schedutil.Target) error {
		read := c.ListRevisions
		if withDiffs {
			read = c.DiffRevisions
		}
		list, err := read(ctx, t.Key)
		if err != nil {
			return schedutil.ExplainOldScheduler(err, "--diff")
		}
		if jobs.IsUndone(list, list.RevertTarget) { // "dewar job revert" skips the job
			list.RevertTarget = 0
		}
		return opts.Print(list, jobs.Revisions(list))
	})
}
