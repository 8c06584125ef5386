package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

type runOptions struct {
	schedutil.Printer
	newClient schedutil.ClientFunc
	loader    *schedutil.JobLoader
	path      string
	keys      []string // empty means all jobs of the file
	reason    string
	timeout   cmdutil.Duration // for the whole command; 0 means no limit
	rerun     bool
	dryRun    bool
	atomic    bool
	keepScale bool
}

// runResult is the last line of output with --json.
type runResult struct {
	ExitStatus int     `json:"exit_status"`
	Error      string  `json:"error,omitempty"`
	Jobs       []*step `json:"jobs"`
}

func newRunCommand(streams *cmdutil.IOStreams, newClient schedutil.ClientFunc, loader *schedutil.JobLoader) *cobra.Command {
	opts := &runOptions{Printer: schedutil.Printer{IO: streams}, newClient: newClient, loader: loader}
	cmd := &cobra.Command{
		Use:        "run FILE [KEY...]",
		SuggestFor: []string{"apply", "deploy", "submit", "up"},
		Short:      "Deploy the jobs of a file and wait until they are ready",
		Long: `Deploy all jobs in FILE, or only the named ones, after checking all of them. The command
is safe to repeat, also after an interruption. It removes no job, and resumes no paused
update or schedule. FILE may be - for stdin.

New and stopped services start together. Changed services are updated in the order of
the file, and cron jobs are scheduled. A batch job starts when the jobs before it are
ready, and the jobs after it wait for its success. It is skipped while the scheduler
retains a success with the same configuration, normally for 48 hours.

The exit status is 0 if every service is ready and every batch job has succeeded, 1 after
a failure, 5 if an update is paused or someone else has changed a job, 6 if canaries are
waiting to be promoted, and 111 if the result is unknown. With --json, the last line is
the result. If the command ends early, it lists which jobs are new and which are old, and
the commands that undo the deployment.

With --atomic, a failure returns the services and cron jobs that this command has changed
to their previous revision and size, last first, without canaries and without regard to
--timeout. Batch jobs, new jobs and the deployments of others stay. Nothing is undone if
the exit status is 5, 6 or 111, or if the command is interrupted or killed. If you repeat it
within a day, on any host, a failure also undoes the changes of the earlier attempts.`,
		Example: "  dewar job run shop.yaml\n  dewar job run --dry-run shop.yaml\n  dewar job run --atomic --keep-scale shop.yaml\n  dewar job run --rerun shop.yaml migrate",
		Args:    cmdutil.MinArgs(1, "a FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.path, opts.keys = args[0], args[1:]
			return opts.run(cmd.Context())
		},
	}
	loader.AddFlags(cmd)
	schedutil.AddReasonFlag(cmd, &opts.reason)
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	cmd.Flags().BoolVar(&opts.dryRun, "dry-run", false, "print the differences and the steps, and change nothing")
	cmd.Flags().BoolVar(&opts.atomic, "atomic", false, "after a failure, undo the changes to services and cron jobs")
	cmd.Flags().BoolVar(&opts.keepScale, "keep-scale", false, "keep the number of instances of existing services, whatever the file specifies")
	cmd.Flags().BoolVar(&opts.rerun, "rerun", false, "also run batch jobs that have already succeeded")
	cmd.Flags().Var(&opts.timeout, "timeout", "maximum total time (default: each service has its start_timeout to become ready)")
	return cmd
}

func (o *runOptions) run(ctx context.Context) error {
	ctx, stop := schedutil.NotifyInterrupt(ctx)
	defer stop()
	runCtx := ctx
	if o.timeout > 0 {
		var cancel context.CancelFunc
		runCtx, cancel = context.WithTimeout(ctx, time.Duration(o.timeout))
		defer cancel()
	}
	d := &deployment{runOptions: o, steps: []*step{}, began: time.Now()}
	err := d.load(runCtx)
	if err == nil {
		err = d.run(runCtx)
	}
	if _, ok := errors.AsType[abandonedUndoError](err); ok {
		d.IO.Logf("completing the undo of an earlier attempt, before deploying again")
		if undoErr := d.undoAll(ctx); undoErr != nil || d.hasFailedRevert() {
			d.summarize()
			return d.printResult(errors.Join(err, undoErr))
		}
		d.startOver()
		err = d.run(runCtx)
	}
	err = d.explainStop(runCtx, schedutil.WithExitCode(err))
	d.printHostless()
	if o.atomic && (err == nil || cmdutil.ExitCode(err) == cmdutil.ExitCanaries) {
		d.printUnconfirmed()
	}
	if (err == nil && !o.dryRun) || isAbsence(err) {
		err = errors.Join(err, d.keepChanges(ctx))
	}
	if err != nil {
		err = d.reviewChanges(ctx, err)
		d.summarize()
	}
	return d.printResult(err)
}

// printResult prints the summary, or the result as JSON, and returns the error of the command.
func (d *deployment) printResult(err error) error {
	if !d.JSON {
		if err != nil {
			d.printSummary(err)
		}
		return err
	}
	result := runResult{ExitStatus: cmdutil.ExitCode(err), Jobs: d.steps}
	if err != nil {
		result.Error = err.Error()
		d.IO.Logf("dewar: %v", err) // before the result, which must be last even if the streams are merged
	}
	if err := d.IO.PrintJSON(result); err != nil {
		return err
	}
	return cmdutil.SilentExit(result.ExitStatus)
}

// explainStop adds how to continue to an error that an interruption, an outage or --timeout has caused.
func (d *deployment) explainStop(ctx context.Context, err error) error {
	isOutage := errors.Is(err, client.ErrUnavailable) || errors.Is(err, errStale)
	if err == nil || (ctx.Err() == nil && !isOutage) {
		return err
	}
	advice := "the changes made so far continue on the cluster; to deploy the rest, run the same command again"
	if d.rerun {
		advice += ", but note that --rerun repeats batch jobs that have finished"
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return fmt.Errorf("interrupted: %s", advice)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("timed out after %v: %s", &d.timeout, advice)
	}
	return fmt.Errorf("%w\n%s", err, advice)
}

// load reads the selected jobs, and makes a step for each.
func (d *deployment) load(ctx context.Context) error {
	selection, err := d.loader.Select(d.path, d.keys)
	if err != nil {
		return err
	}
	if err := d.loader.PinImages(ctx, selection.Jobs); err != nil {
		return err
	}
	d.fileKeys = selection.FileKeys
	position := func(j *task.Job) int { return slices.Index(d.fileKeys, client.JobKey(j)) }
	slices.SortStableFunc(selection.Jobs, func(a, b *task.Job) int { return position(a) - position(b) })
	seen := map[string]bool{}
	for _, spec := range slices.Compact(selection.Jobs) {
		key := client.JobKey(spec)
		if seen[key] {
			return schedutil.UsageErrorf("%s defines job %s for several clusters; specify the keys to deploy", d.path, key)
		}
		seen[key] = true
		s := &step{Job: key, Kind: kindOf(spec.Service, spec.CronSchedule), State: stateWaiting, spec: spec}
		s.explicitWatch = slices.Contains(selection.ExplicitWatch, spec)
		d.steps = append(d.steps, s)
	}
	if d.digest, err = digestOf(d.steps); err != nil {
		return err
	}
	if d.client, err = d.newClient(); err != nil {
		return err
	}
	d.client.OutageTimeout = cmp.Or(time.Duration(d.timeout), schedutil.OutageTimeout)
	return nil
}

// printPlan prints the differences and the steps.
func (d *deployment) printPlan() error {
	var b strings.Builder
	for _, s := range d.steps {
		s.Diff = s.diff
		b.WriteString(jobs.Diff(s.diff))
	}
	if d.JSON {
		return nil
	}
	b.WriteString("\nsteps:\n")
	for _, stage := range d.stages() {
		for _, s := range stage.services {
			fmt.Fprintf(&b, "  %s: %s\n", s.Job, s.describe())
		}
		if awaited := stage.awaited(); len(awaited) > 0 {
			b.WriteString("  wait until these services are ready\n")
		}
		if s := stage.batch; s != nil {
			fmt.Fprintf(&b, "  %s: %s\n", s.Job, s.describe())
		}
	}
	return d.IO.Printf("%s", b.String())
}
