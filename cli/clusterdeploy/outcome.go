package clusterdeploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// An undo restarts services, so it must follow only from evidence against the release. An attempt that has
// merely lost sight of the cluster, or that has met someone else's work, leaves everything as it is.

// outcome classifies the end of an attempt. An undo never changes its exit status, even if a revert fails.
type outcome int

const (
	// outcomeSucceeded (exit status 0): every service was ready, every batch job has succeeded, and every
	// cron job is scheduled. The deployment is finished.
	outcomeSucceeded outcome = iota

	// outcomeHostsAbsent (1): the same, except for hostless instances. The deployment is finished too.
	outcomeHostsAbsent

	// outcomeFailed: an update was rolled back or aborted, even by a user, or a job has failed (1); a job was
	// stopped (3) or lost (4) while it was awaited; or the file or a request was rejected (100). Only this
	// outcome is undone.
	outcomeFailed

	// outcomeBlocked: healthy canaries await their promotion (6); or an update is otherwise paused, a quota is
	// exceeded, or someone else has deployed or removed a job (5). The deployment stays unfinished.
	outcomeBlocked

	// outcomeUnknown (111): an interruption, Options.Timeout, an outage of the scheduler, or any other error
	// without an exit status of its own. The deployment stays unfinished.
	outcomeUnknown
)

// judgeOutcome returns the outcome of an attempt whose phases 1 to 3 have ended with err.
func judgeOutcome(err error) outcome {
	if isAbsence(err) {
		return outcomeHostsAbsent
	}
	switch cmdio.ExitCode(err) {
	case cmdio.ExitSuccess:
		return outcomeSucceeded
	case cmdio.ExitConflict, cmdio.ExitCanaries:
		return outcomeBlocked
	case cmdio.ExitSystem:
		return outcomeUnknown
	}
	return outcomeFailed
}

// end acts on the outcome of an attempt, and returns the error of the command.
func (d *deployment) end(ctx context.Context, err error) error {
	outcome := judgeOutcome(err)
	switch {
	case outcome == outcomeUnknown:
		return d.explainNoUndo(err)
	case d.DryRun:
		return err
	case outcome == outcomeSucceeded:
		if err := d.keepChanges(ctx); err != nil {
			return d.explainNoUndo(err) // exit status 111
		}
		return nil
	case outcome == outcomeHostsAbsent:
		err = errors.Join(err, d.keepChanges(ctx))
		d.reviewChanges(ctx)
		return d.explainNoUndo(err)
	}

	if readErr := d.adoptChanges(ctx); readErr != nil {
		return fmt.Errorf("%w\n--atomic has undone nothing, because it could not read the changes: %v\nrun the same command again", err, readErr)
	}
	// The rollback or undo of a concurrent attempt looks like a conflict, but is this deployment's failure.
	if failure := d.failureOfOtherAttempt(); failure != nil && outcome == outcomeBlocked {
		err = failure
		outcome = outcomeFailed
	}
	if outcome == outcomeFailed && d.keepsEarlierChanges {
		err = fmt.Errorf("%w\n--atomic keeps the changes of earlier attempts, which had deployed the whole release; to undo them, use \"dewar job revert\"", err)
	}
	if outcome == outcomeFailed && d.Atomic && d.hasChanges() {
		d.announceUndo(err)
		return errors.Join(err, d.undoAll(ctx))
	}
	d.reviewChanges(ctx)
	return err
}

// announceUndo prints that an undo begins, unless there is nothing to revert. The undo can take long, and the
// final error follows it, so the line has the cause unless a rollback has printed that already.
func (d *deployment) announceUndo(failure error) {
	needsRevert := func(s *step) bool {
		return s.change != nil && s.change.before != nil && !s.rolloutIs(v1.UpdateRolledBack)
	}
	if !slices.ContainsFunc(d.steps, needsRevert) {
		return
	}
	if d.hasPrintedCause {
		d.IO.Logf("undoing the deployment")
		return
	}
	cause, _, _ := strings.Cut(failure.Error(), "\n")
	d.IO.Logf("undoing the deployment: %s", cause)
}

// reviewChanges finds out what has become of changes that are not undone. That only adds detail to the
// summary, so it ignores errors.
func (d *deployment) reviewChanges(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, jobutil.ExplainTimeout)
	defer cancel()
	for _, s := range d.steps {
		if s.change == nil {
			continue
		}
		if o, err := observe(ctx, d.client, s.spec, false); err == nil {
			s.review(&o)
		}
	}
}

// explainNoUndo adds to an error that the changes of an atomic deployment stay.
func (d *deployment) explainNoUndo(err error) error {
	if !d.Atomic || !d.hasChanges() {
		return err
	}
	return fmt.Errorf("%w\n--atomic has undone nothing, because the release is not known to have failed", err)
}

// explainStop adds how to continue to an error that an interruption, an outage or --timeout has caused.
// After an interruption it replaces the error, so that the outcome is unknown even if a job had just failed.
func (d *deployment) explainStop(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	isOutage := errors.Is(err, client.ErrUnavailable) || errors.Is(err, errStale)
	if ctx.Err() == nil && !isOutage {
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
		return jobutil.WithCause(fmt.Errorf("timed out after %v: %s", &d.Timeout, advice), d.timeoutCause)
	}
	return fmt.Errorf("%w\n%s", err, advice)
}
