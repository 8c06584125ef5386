package clusterdeploy

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// Options configures a deployment.
type Options struct {
	jobutil.Printer // receives progress and warnings

	NewClient jobutil.ClientFunc
	Load      func(context.Context) (jobutil.Selection, error) // returns the jobs, with image digests
	Path      string                                           // of their file, for messages
	Reason    string                                           // recorded with each update

	// Timeout limits everything except an undo. If it is set, the waits for readiness and for an
	// unavailable scheduler last until it has passed. If it is 0, they last for each service's
	// start_timeout and for jobutil.OutageTimeout.
	Timeout cmdio.Duration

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
	Log     string      // after a failure, the lines that explain it, to be printed above the error; may be empty
}

// deployment is the state of one attempt.
type deployment struct {
	Options
	client   *client.Client
	steps    []*step  // in the order of the file
	fileKeys []string // of all jobs in the file, in its order, even if only some are deployed

	began  time.Time // records that were valid then do not expire during the attempt
	digest string    // identifies the deployment; see records.go

	// isRecorded is set in phase 2 if the attempt is atomic and can read the records. The steps
	// then include the changes of other attempts. Otherwise, an attempt knows only its own.
	isRecorded bool

	// keepsEarlierChanges is set in phase 2 if earlier attempts have made all changes; see historyDeployed.
	keepsEarlierChanges bool

	// isLastWait is set once only hostless instances are left to wait for; see hostless.go.
	isLastWait bool

	// hasPrintedCause is set once the beginning of a rollback has been reported with its cause.
	hasPrintedCause bool

	// timeoutCause is why an update had not finished when --timeout expired, or "".
	timeoutCause string
}

// Run makes one attempt at a deployment. Canceling ctx interrupts it. The error carries the exit status
// (cmdio.ExitCode), and the Result is valid even with an error.
func Run(ctx context.Context, opts Options) (Result, error) {
	d := &deployment{Options: opts, began: time.Now()}
	err := d.run(ctx)
	return d.result(err), err
}

// run performs all phases. Those that finish or undo the deployment are exempt from Options.Timeout.
func (d *deployment) run(ctx context.Context) error {
	limitedCtx, cancel := d.withTimeout(ctx)
	defer cancel()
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
		limitedCtx, cancel = d.withTimeout(ctx)
		defer cancel()
		err = d.deploy(limitedCtx)
	}
	err = d.explainStop(limitedCtx, jobutil.WithExitCode(err))
	d.printHostless()
	awaitsPromotion := cmdio.ExitCode(err) == cmdio.ExitCanaries
	if d.Atomic && (err == nil || awaitsPromotion) {
		d.printUnconfirmed()
	}
	return d.end(ctx, err)
}

// withTimeout returns a context that ends after Options.Timeout, if that is set.
func (d *deployment) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if d.Timeout <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Duration(d.Timeout))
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
			return jobutil.UsageErrorf("%s defines job %s for several clusters; specify the keys to deploy", d.Path, key)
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
	d.client.OutageTimeout = cmp.Or(time.Duration(d.Timeout), jobutil.OutageTimeout)
	return nil
}
