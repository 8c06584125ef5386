package job

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// change is what this command, or another attempt at the same deployment, has done to a service or cron job.
type change struct {
	before     *v1.Job // nil if the job is new, or was of another kind
	wasStopped bool
	revision   int  // that the command has created; 0 if the scheduler is too old to report it
	instances  int  // that the command has deployed
	isOwn      bool // this command has made the change, and so needs no record to undo it

	// These come from the scheduler's records.
	isRollingBack bool // the update to revision is being rolled back
	undoRevision  int  // that an attempt has created to undo the change; 0 if none has
	final         bool // it is another attempt's, and no longer recorded: the deployment is finished, or it was rolled back

	superseded bool  // someone else has since deployed, stopped or removed the job
	undone     bool  // the job has its previous revision and size
	undoErr    error // why an attempt to undo the change has failed
}

// recordChange records that the request of a step has created a revision.
func (s *step) recordChange() {
	s.change = &change{revision: s.revision, instances: s.spec.Instances, isOwn: true}
	if s.staysEmpty {
		s.change.instances = 0
	}
	if s.status != nil && kindOf(s.status.Service, s.status.Cron) == s.Kind {
		s.change.before = &s.status.Job
		s.change.wasStopped = s.Action == actionCreate && s.status.Instances > 0
	}
}

func (d *deployment) hasChanges() bool {
	return slices.ContainsFunc(d.steps, func(s *step) bool { return s.change != nil })
}

// review updates what is known about the change of a step from an observation of its job.
func (s *step) review(o *observation) {
	s.change.superseded = s.change.isSupersededIn(o)
	if o.update != nil && o.update.Revision == s.change.revision {
		s.rollout = o.update
	}
}

// isSupersededIn reports whether someone else has deployed, stopped or removed a job since the change.
// A deployment that was rolled back does not count.
func (c *change) isSupersededIn(o *observation) bool {
	status := o.status
	newest := max(c.revision, c.undoRevision)
	isLater := func(use v1.RevisionUse) bool { return use.Revision > newest }
	switch {
	case status == nil, c.before != nil && !c.before.Created.Equal(status.Created):
		return true
	case c.revision == 0:
		return false
	case status.Revision > newest, slices.ContainsFunc(status.OtherRevisions, isLater):
		return true
	case o.isUpdating():
		return o.update.Revision > newest
	case status.Cron != "":
		return !o.isScheduled()
	}
	return status.Instances > 0 && len(instancesThatAre(status, v1.InstanceRunning)) == 0
}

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
