package clusterdeploy

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/cli/schedutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// A command with --atomic may be killed, and then repeated on another host. All commands that deploy
// the same jobs are therefore attempts at one deployment, which a digest of those jobs identifies. The
// scheduler records the changes of each attempt, and any attempt undoes all of them after a failure.
//
// A deployment is finished once an attempt has succeeded or has completed the undo, and has told the
// scheduler so. Its changes are then final, and the next command begins a new deployment. A command that
// is still running undoes its own changes regardless, because it has seen the failure itself.

// resume takes over the changes of earlier attempts. It returns an error if one of them has found the
// deployment to have failed, so that only the undo remains.
func (d *deployment) resume(ctx context.Context) error {
	if !d.Atomic || len(d.steps) == 0 {
		return nil
	}
	records, err := d.readRecords(ctx)
	if err != nil {
		return err
	}
	d.isResumed = records.Recorded
	d.adopt(records)
	for _, s := range d.steps {
		if s.change != nil {
			s.review(&s.observation)
		}
	}
	failure := d.failureOfOtherAttempt()
	switch {
	case failure != nil && d.DryRun:
		d.IO.Logf("note: another attempt at this deployment has failed; if its undo is incomplete, this command completes it first, and then deploys unless a job was still updating")
		return nil
	case failure != nil && slices.ContainsFunc(d.steps, (*step).awaitsUndo):
		if slices.ContainsFunc(d.steps, (*step).isUpdating) {
			return failure
		}
		return abandonedUndoError{failure}
	case d.DryRun, failure == nil && !d.hasSucceeded(records):
		return nil
	}
	// The last attempt was killed too late to matter, so this command begins a new deployment. After a
	// success, whatever has failed since is an outage, and not a reason to undo the release.
	err = d.finish(ctx, (*step).newestChange)
	for _, s := range d.steps {
		s.change = nil
		s.rollout = nil
	}
	return err
}

// abandonedUndoError is the failure of another attempt whose undo is incomplete, although no job is
// updating. An undo whose command is alive nearly always has an update in progress, so that command was
// interrupted, and this one is a retry instead of a concurrent attempt that shares the failure.
type abandonedUndoError struct{ error }

func (e abandonedUndoError) Unwrap() error { return e.error }

// startOver discards the plans and changes of the steps, to begin a new deployment.
func (d *deployment) startOver() {
	for i, old := range d.steps {
		d.steps[i] = newStep(old.spec, old.explicitWatch)
		d.steps[i].warned = old.warned
	}
	d.isResumed = false
}

// awaitsUndo reports whether the change of a step has yet to be undone, as of its last observation.
func (s *step) awaitsUndo() bool {
	c := s.change
	switch {
	case c == nil, c.superseded:
		return false
	case s.isUpdating(), c.isRollingBack:
		return true
	}
	return c.before != nil && (c.undoRevision == 0 || s.status.NewestRevision < c.undoRevision)
}

// hasSucceeded reports whether earlier attempts have done all the work of the release, and its services
// were then ready. Nothing that was done to the jobs afterward changes that.
func (d *deployment) hasSucceeded(records *v1.Deployment) bool {
	for _, milestone := range records.Milestones {
		if d.wasDeployedAt(milestone, records) {
			return true
		}
	}
	return d.isStillDeployed(records)
}

// wasDeployedAt reports whether every job had the file's configuration at a milestone.
func (d *deployment) wasDeployedAt(milestone v1.Milestone, records *v1.Deployment) bool {
	completed := map[string]v1.CompletedRevision{}
	for _, r := range milestone.Jobs {
		completed[r.Job] = r
	}
	var lastChange time.Time // of the steps so far
	for _, s := range d.steps {
		r := completed[s.Job]
		if s.status == nil || !slices.Contains(s.diff.MatchingRevisions, r.Revision) {
			return false
		}
		for _, c := range records.Changes {
			if c.Job == s.Job && c.At.After(lastChange) {
				lastChange = c.At
			}
		}
		if s.change != nil && r.Revision < s.change.revision {
			return false
		}
		mustRunAgain := s.Kind == kindBatch && (d.Rerun || s.newDatabase != "")
		if mustRunAgain && r.At.Before(lastChange) {
			return false
		}
	}
	return true
}

// isStillDeployed is hasSucceeded for a scheduler of version 0.8, which reports no milestones. It finds a
// success only if the jobs have at most been scaled or stopped since.
func (d *deployment) isStillDeployed(records *v1.Deployment) bool {
	var lastChange time.Time // of the steps so far
	for _, s := range d.steps {
		if s.status == nil || s.isUpdating() {
			return false
		}
		for _, line := range s.diff.Lines {
			wasScaled := s.Kind == kindService && strings.HasPrefix(line, "instances: ") && records.Sizes[s.Job] == s.spec.Instances
			if !wasScaled {
				return false
			}
		}
		for _, c := range records.Changes {
			if c.Job == s.Job && c.At.After(lastChange) {
				lastChange = c.At
			}
		}
		if s.Kind != kindBatch {
			continue
		}
		// A success that --rerun or a new database does not accept counts only if it has followed the changes.
		isOlder := func(i v1.Instance) bool { return i.Task.Since.Before(lastChange) }
		if !s.hasSucceeded() || (s.Action != actionNone && slices.ContainsFunc(s.status.Each, isOlder)) {
			return false
		}
	}
	return records.WasReady
}

// failureOfOtherAttempt returns an error if a change is being rolled back, or the undo has begun.
func (d *deployment) failureOfOtherAttempt() error {
	for _, s := range slices.Backward(d.steps) {
		switch c := s.change; {
		case c == nil, c.final:
		case c.isRollingBack:
			return schedutil.FailureErrorf(`the update of %s by another attempt at this deployment is being rolled back; see "dewar update status %[1]s"`, s.Job)
		case c.undoRevision != 0:
			return schedutil.FailureErrorf("another attempt at this deployment has failed, and has begun to undo it; to deploy again, repeat the command after the undo")
		}
	}
	return nil
}
