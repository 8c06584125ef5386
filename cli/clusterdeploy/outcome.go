package clusterdeploy

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	"github.com/dewarhq/dewar/scheduler/client"
)

// reviewChanges finds out what has become of the changes of a deployment that has ended with err. With
// --atomic, it undoes them if the deployment has failed. It returns the result of the command.
func (d *deployment) reviewChanges(ctx context.Context, err error) error {
	status := cmdutil.ExitCode(err)
	if d.Atomic && d.hasChanges() && (status == cmdutil.ExitSystem || isAbsence(err)) {
		err = fmt.Errorf("%w\n--atomic has undone nothing, because the release is not known to have failed", err)
	}
	if status == cmdutil.ExitSystem || d.DryRun { // the scheduler may be unavailable
		return err
	}
	undoes := d.Atomic && status != cmdutil.ExitConflict && status != cmdutil.ExitCanaries && !isAbsence(err)
	if !isAbsence(err) {
		if readErr := d.adoptChanges(ctx); readErr != nil {
			return fmt.Errorf("%w\n--atomic has undone nothing, because it could not read the changes: %v\nrun the same command again", err, readErr)
		}
		if failure := d.failureOfOtherAttempt(); failure != nil && !undoes { // which has caused the conflict
			err = failure
			undoes = true
		}
	}
	if undoes && d.hasChanges() {
		cause, _, _ := strings.Cut(err.Error(), "\n")
		d.IO.Logf("undoing the deployment: %s", cause)
		return errors.Join(err, d.undoAll(ctx))
	}
	ctx, cancel := context.WithTimeout(ctx, schedutil.ExplainTimeout)
	defer cancel()
	for _, s := range d.steps {
		if s.change == nil {
			continue
		}
		if o, err := observe(ctx, d.client, s.spec, false); err == nil { // it only adds detail to the summary
			s.review(&o)
		}
	}
	return err
}

// explainStop adds how to continue to an error that an interruption, an outage or --timeout has caused.
func (d *deployment) explainStop(ctx context.Context, err error) error {
	isOutage := errors.Is(err, client.ErrUnavailable) || errors.Is(err, errStale)
	if err == nil || (ctx.Err() == nil && !isOutage) {
		return err
	}
	advice := "the changes made so far continue on the cluster; to deploy the rest, run the same command again"
	if d.Rerun {
		advice += ", but note that --rerun repeats batch jobs that have finished"
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return fmt.Errorf("interrupted: %s", advice)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("timed out after %v: %s", &d.Timeout, advice)
	}
	return fmt.Errorf("%w\n%s", err, advice)
}
