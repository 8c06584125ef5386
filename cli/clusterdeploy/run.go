package clusterdeploy

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// Options configures a deployment.
type Options struct {
	schedutil.Printer // receives progress and warnings

	NewClient schedutil.ClientFunc
	Load      func(context.Context) (schedutil.Selection, error) // returns the jobs, with image digests
	Path      string                                             // of their file, for messages
	Reason    string                                             // recorded with each update

	// Timeout limits everything except an undo. If it is set, the waits for readiness and for an
	// unavailable scheduler last until it has passed. If it is 0, they last for each service's
	// start_timeout and for schedutil.OutageTimeout.
	Timeout cmdutil.Duration

	Atomic    bool // after a failure, undo the changes to services and cron jobs
	DryRun    bool // only check and plan
	KeepScale bool // existing services keep their number of instances, whatever the file specifies
	Rerun     bool // also run batch jobs that have already succeeded
}

// Result describes how a deployment has ended.
type Result struct {
	Jobs    []JobResult // in the order of the file; never nil
	Plan    string      // after a successful dry run, the differences and the steps
	Summary string      // after an error, what each job is left with; empty if the error says it all
}

// deployment is one invocation of "dewar job run". Each step is planned from the state of the
// cluster, so that another invocation can continue at any point.
type deployment struct {
	Options
	client *client.Client
	steps  []*step // in the order of the file

	// See resume.go.
	began     time.Time
	digest    string
	isResumed bool // with --atomic, the scheduler records changes, and the steps include other attempts' changes

	fileKeys   []string // see schedutil.Selection
	isLastWait bool     // only hostless instances are left to wait for
}

// Run makes one attempt at a deployment. Canceling ctx interrupts it. The error carries the exit status
// (cmdutil.ExitCode), and the Result is valid even with an error.
func Run(ctx context.Context, opts Options) (Result, error) {
	d := &deployment{Options: opts, began: time.Now()}
	err := d.run(ctx)
	return d.result(err), err
}

func (d *deployment) run(ctx context.Context) error {
	limitedCtx := ctx
	if d.Timeout > 0 {
		var cancel context.CancelFunc
		limitedCtx, cancel = context.WithTimeout(ctx, time.Duration(d.Timeout))
		defer cancel()
	}
	err := d.load(limitedCtx)
	if err == nil {
		err = d.deploy(limitedCtx)
	}
	if _, ok := errors.AsType[abandonedUndoError](err); ok {
		d.IO.Logf("completing the undo of an earlier attempt, before deploying again")
		undoErr := d.undoAll(ctx)
		if undoErr != nil || d.hasFailedRevert() {
			return errors.Join(err, undoErr)
		}
		d.startOver()
		err = d.deploy(limitedCtx)
	}
	err = d.explainStop(limitedCtx, schedutil.WithExitCode(err))
	d.printHostless()
	if d.Atomic && (err == nil || cmdutil.ExitCode(err) == cmdutil.ExitCanaries) {
		d.printUnconfirmed()
	}
	if (err == nil && !d.DryRun) || isAbsence(err) {
		err = errors.Join(err, d.keepChanges(ctx))
	}
	if err != nil {
		err = d.reviewChanges(ctx, err)
	}
	return err
}

// load reads the selected jobs, and makes a step for each.
func (d *deployment) load(ctx context.Context) error {
	selection, err := d.Load(ctx)
	if err != nil {
		return err
	}
	d.fileKeys = selection.FileKeys
	position := func(j *task.Job) int { return slices.Index(d.fileKeys, client.JobKey(j)) }
	slices.SortStableFunc(selection.Jobs, func(a, b *task.Job) int { return position(a) - position(b) })
	seen := map[string]bool{}
	for _, spec := range slices.Compact(selection.Jobs) {
		key := client.JobKey(spec)
		if seen[key] {
			return schedutil.UsageErrorf("%s defines job %s for several clusters; specify the keys to deploy", d.Path, key)
		}
		seen[key] = true
		s := newStep(spec, slices.Contains(selection.ExplicitWatch, spec))
		d.steps = append(d.steps, s)
	}
	if d.digest, err = digestOf(d.steps); err != nil {
		return err
	}
	if d.client, err = d.NewClient(); err != nil {
		return err
	}
	d.client.OutageTimeout = cmp.Or(time.Duration(d.Timeout), schedutil.OutageTimeout)
	return nil
}
