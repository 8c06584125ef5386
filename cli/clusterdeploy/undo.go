package clusterdeploy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// checkUndoSupported returns an error if the scheduler would reject every undo.
func (d *deployment) checkUndoSupported(ctx context.Context) error {
	_, err := d.client.RevertJob(ctx, d.steps[0].Job, v1.Revert{DryRun: true, Undo: &v1.Undo{}})
	if schedutil.LacksField(err, "undo") || schedutil.LacksField(err, "dry_run") || schedutil.LacksRoute(err) {
		return schedutil.ExplainOldScheduler(err, "--atomic")
	}
	if rejection, ok := errors.AsType[*client.StatusError](err); ok && rejection.Field != "undo" && rejection.Code < http.StatusInternalServerError {
		return nil // it is about this job
	}
	return err
}

// undoAll undoes the changes, last first. It finishes the deployment, unless an interruption or an
// outage has left a part of the undo to another attempt.
func (d *deployment) undoAll(ctx context.Context) error {
	isComplete := true
	for _, s := range slices.Backward(d.steps) {
		if s.change == nil || s.rolloutIs(v1.UpdateRolledBack) {
			continue
		}
		err := d.undo(ctx, s)
		if client.StatusCode(err) == http.StatusConflict && d.isResumed { // another attempt may have been faster
			err = d.undo(ctx, s)
		}
		s.change.undoErr = err
		if cmdutil.ExitCode(schedutil.WithExitCode(err)) == cmdutil.ExitSystem {
			isComplete = false
		}
	}
	if !isComplete || !d.isResumed {
		return nil
	}
	return d.finish(ctx, (*step).newestChange)
}

// undo returns a job to its previous revision and size, unless someone else has changed it, and waits
// for that.
func (d *deployment) undo(ctx context.Context, s *step) error {
	o, err := observe(ctx, d.client, s.spec, false)
	if err != nil {
		return err
	}
	// The records are read last. Otherwise the undo by another attempt could look like someone's hotfix.
	if err := d.adoptChanges(ctx); err != nil {
		return err
	}
	s.review(&o)
	c := s.change
	switch {
	case c.superseded, c.final, c.before == nil, s.rolloutIs(v1.UpdateRolledBack):
		return nil
	case c.undoRevision != 0:
	case o.isUpdating() && o.update.Revision == c.revision && !o.update.Paused(): // another attempt has started it
		if _, err := d.followUpdate(ctx, s, c.revision); err != nil {
			return err
		}
		return d.undo(ctx, s)
	default:
		done, err := d.revert(ctx, s, &o)
		if err != nil || done.Unchanged {
			c.undone = err == nil
			return err
		}
		c.undoRevision = done.Revision
	}
	u, err := d.followUpdate(ctx, s, c.undoRevision)
	if err != nil {
		return err
	}
	if u != nil && u.Status != v1.UpdateRolledForward {
		return schedutil.UpdateError(u)
	}
	c.undone = true
	return nil
}

// revert sends the request that undoes the change of a step, unless the job has changed since o. A size
// that someone has chosen after the deployment stays.
func (d *deployment) revert(ctx context.Context, s *step, o *observation) (*v1.Done, error) {
	c := s.change
	size := c.before.Instances
	if o.status.Revision == c.revision && o.status.Instances != c.instances && !s.spec.Everywhere {
		size = o.status.Instances
	}
	request := v1.Revert{Revision: c.before.Revision, Undo: &v1.Undo{Instances: size}, Reason: fmt.Sprint(v1.UndoReasonPrefix, c.revision)}
	done, err := d.client.RevertJobIfVersion(d.withRecording(ctx), s.Job, request, o.diff.Version)
	if err != nil {
		return nil, err
	}
	return done, d.PrintChange(done)
}

// hasFailedRevert reports whether undoAll has left a change in place that it should have undone.
func (d *deployment) hasFailedRevert() bool {
	return slices.ContainsFunc(d.steps, func(s *step) bool { return s.change != nil && s.change.undoErr != nil })
}
