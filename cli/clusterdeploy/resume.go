package clusterdeploy

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/cli/schedutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// history is what earlier attempts have made of a deployment.
type history int

const (
	// historyOpen: there was no attempt, or no result is known. This attempt continues the deployment.
	historyOpen history = iota

	// historySucceeded: the release has succeeded, but no attempt was alive to finish it. Whatever fails now
	// is an outage, and not a reason to undo that release. This attempt begins a new deployment.
	historySucceeded

	// historyUndone: the release has failed, and every revert has ended, successfully or not. This attempt
	// begins a new deployment.
	historyUndone

	// historyUndoing: the undo is incomplete, and a job is updating. The other attempt may be alive, and
	// would revert whatever this one deployed. So this one shares its failure, and only completes the undo.
	historyUndoing

	// historyUndoAbandoned: the undo is incomplete, but no job is updating. A live undo nearly always has an
	// update in progress, so this attempt is a retry. It completes the undo, and begins a new deployment.
	historyUndoAbandoned
)

// judgeEarlierAttempts returns the history of a deployment whose steps have adopted records.
func (d *deployment) judgeEarlierAttempts(records *v1.Deployment) history {
	hasFailed := d.failureOfOtherAttempt() != nil
	switch {
	case !hasFailed && d.hasSucceeded(records):
		return historySucceeded
	case !hasFailed:
		return historyOpen
	case !slices.ContainsFunc(d.steps, (*step).awaitsUndo):
		return historyUndone
	case slices.ContainsFunc(d.steps, (*step).isUpdating):
		return historyUndoing
	}
	return historyUndoAbandoned
}

// resume is phase 2. It takes over the changes of earlier attempts, and returns their failure if an undo
// remains to be done.
func (d *deployment) resume(ctx context.Context) error {
	if !d.Atomic || len(d.steps) == 0 {
		return nil
	}
	records, err := d.readRecords(ctx)
	if err != nil {
		return err
	}
	d.isRecorded = records.Recorded
	d.adopt(records)
	for _, s := range d.steps {
		if s.change != nil {
			s.review(&s.observation)
		}
	}
	failure := d.failureOfOtherAttempt()
	if d.DryRun {
		if failure != nil {
			d.IO.Logf("note: another attempt at this deployment has failed; if its undo is incomplete, this command completes it first, and then deploys unless a job was still updating")
		}
		return nil
	}
	switch d.judgeEarlierAttempts(records) {
	case historyOpen:
		return nil
	case historyUndoing:
		return failure
	case historyUndoAbandoned:
		return abandonedUndoError{failure}
	}
	// The earlier deployment is over. Its changes become final, and this attempt begins without any.
	err = d.finish(ctx, (*step).newestChange)
	for _, s := range d.steps {
		s.change = nil
		s.rollout = nil
	}
	return err
}

// abandonedUndoError is the failure of an earlier attempt with historyUndoAbandoned. deployment.run handles it.
type abandonedUndoError struct{ error }

func (e abandonedUndoError) Unwrap() error { return e.error }

// startOver discards the plans and changes of the steps, to begin a new deployment.
func (d *deployment) startOver() {
	for i, old := range d.steps {
		d.steps[i] = newStep(old.spec, old.explicitWatch)
		d.steps[i].warned = old.warned
	}
	d.isRecorded = false
}

// awaitsUndo reports whether the change of a step has yet to be undone, as of its last observation.
func (s *step) awaitsUndo() bool {
	c := s.change
	switch {
	case c == nil, c.superseded:
		return false
	case s.isUpdating(), c.isRollingBack:
		return true
	case c.before == nil: // a new job stays
		return false
	case c.undoRevision == 0:
		return true
	}
	return s.status.NewestRevision < c.undoRevision // the revert has begun since the observation
}

// hasSucceeded reports whether earlier attempts have done all the work of the release, and its services
// were then ready. Nothing that was done to the jobs afterward changes that.
//
// The scheduler reports the milestones since the deployment's last change. A milestone is a moment at which an
// update or a batch job succeeded, or a job was created, and at which all services were ready and all batch
// jobs had succeeded. A service that becomes ready at another moment makes no milestone.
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
	hasChange := func(s *step) bool { return s.change != nil }
	for i, s := range d.steps {
		// A removed job has no history. But no attempt goes past a batch job until that has succeeded.
		if s.status == nil && s.Kind == kindBatch && slices.ContainsFunc(d.steps[i+1:], hasChange) {
			continue
		}
		r := completed[s.Job]
		if !s.matchesRevision(r) {
			return false
		}
		if c := findChange(records, s.Job); c != nil && c.At.After(lastChange) {
			lastChange = c.At
		}
		if s.change != nil && r.Revision < s.change.revision {
			return false
		}
		// A success that Rerun or a new database does not accept counts only if it has followed the changes
		// to the jobs before it in the file.
		mustRunAgain := s.Kind == kindBatch && (d.Rerun || s.newDatabase != "")
		if mustRunAgain && r.At.Before(lastChange) {
			return false
		}
	}
	return true
}

// matchesRevision reports whether a revision has the file's configuration. A service may have got the file's
// instance count with that revision, or by scaling before or after the milestone.
func (s *step) matchesRevision(r v1.CompletedRevision) bool {
	if s.status == nil || !slices.Contains(s.diff.MatchingRevisions, r.Revision) {
		return false
	}
	if s.Kind != kindService || s.spec.Everywhere {
		return true
	}
	return slices.Contains([]int{r.Instances, r.Ready, s.status.Instances}, s.spec.Instances)
}

// isStillDeployed is hasSucceeded for a scheduler of version 0.8, which reports no milestones. It finds a
// success only if the jobs have at most been scaled or stopped since.
func (d *deployment) isStillDeployed(records *v1.Deployment) bool {
	var lastChange time.Time // of the steps so far
	for _, s := range d.steps {
		if s.status == nil || s.isUpdating() {
			return false
		}
		hadFileSize := s.Kind == kindService && records.Sizes[s.Job] == s.spec.Instances
		for _, line := range s.diff.Lines {
			wasScaled := hadFileSize && strings.HasPrefix(line, "instances: ")
			if !wasScaled {
				return false
			}
		}
		if c := findChange(records, s.Job); c != nil && c.At.After(lastChange) {
			lastChange = c.At
		}
		if s.Kind != kindBatch {
			continue
		}
		if !s.hasSucceeded() {
			return false
		}
		mustRunAgain := s.Action != actionNone
		isOlder := func(i v1.Instance) bool { return i.Task.Since.Before(lastChange) }
		if mustRunAgain && slices.ContainsFunc(s.status.Each, isOlder) {
			return false
		}
	}
	return records.WasReady
}

// failureOfOtherAttempt returns an error if a change is being rolled back, or the undo has begun. Nothing
// else counts: a failed batch job, or an update whose rollback has ended, is tried again.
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
