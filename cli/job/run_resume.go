package job

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/cli/schedutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// A command with --atomic may be killed, and then repeated on another host. All commands that deploy
// the same jobs are therefore attempts at one deployment, which a digest of those jobs identifies. The
// scheduler records the changes of each attempt, and any attempt undoes all of them after a failure.
//
// A deployment is finished once an attempt has succeeded or has completed the undo, and has told the
// scheduler so. Its changes are then final, and the next command begins a new deployment. A command that
// is still running undoes its own changes regardless, because it has seen the failure itself.

// digestOf identifies the jobs of some steps. It must precede their plans, which may change their size.
func digestOf(steps []*step) (string, error) {
	hash := sha256.New()
	for _, s := range steps {
		if err := json.NewEncoder(hash).Encode(s.spec); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil)), nil
}

// withRecording returns a context whose changes the scheduler records, if the command reads the records.
func (d *deployment) withRecording(ctx context.Context) context.Context {
	if !d.isResumed {
		return ctx
	}
	return client.WithDeployment(ctx, d.digest)
}

// lacksRecords reports whether an older scheduler, or a proxy that passes on only its routes, has rejected
// a request about deployments. The permission for it is the one that the check of each step has required.
func lacksRecords(err error) bool {
	code := client.StatusCode(err)
	return code == http.StatusForbidden || code == http.StatusNotFound || code == http.StatusMethodNotAllowed
}

// readRecords returns what the scheduler has recorded about the deployment.
func (d *deployment) readRecords(ctx context.Context) (*v1.Deployment, error) {
	query := v1.DeploymentQuery{Digest: d.digest, Elapsed: time.Since(d.began).Seconds()}
	for _, s := range d.steps {
		query.Jobs = append(query.Jobs, s.Job)
	}
	records, err := d.client.DeploymentChanges(ctx, query)
	if lacksRecords(err) {
		return &v1.Deployment{}, nil
	}
	return records, err
}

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

// hasFailedRevert reports whether undoAll has left a change in place that it should have undone.
func (d *deployment) hasFailedRevert() bool {
	return slices.ContainsFunc(d.steps, func(s *step) bool { return s.change != nil && s.change.undoErr != nil })
}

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

// adoptChanges reads the scheduler's records again. It does nothing if the scheduler keeps none.
func (d *deployment) adoptChanges(ctx context.Context) error {
	if !d.isResumed {
		return nil
	}
	records, err := d.readRecords(ctx)
	if err != nil {
		return err
	}
	d.adopt(records)
	return nil
}

// adopt replaces the changes of the steps with the scheduler's records, which include those of other attempts.
func (d *deployment) adopt(records *v1.Deployment) {
	for _, s := range d.steps {
		if i := slices.IndexFunc(records.Changes, func(c v1.DeploymentChange) bool { return c.Job == s.Job }); i >= 0 {
			s.adopt(&records.Changes[i])
		} else if s.change != nil && !s.change.isOwn {
			s.change.final = true
		}
	}
}

// adopt assigns a recorded change to a step. It keeps what is known about the same change.
func (s *step) adopt(recorded *v1.DeploymentChange) {
	if s.change == nil || s.change.revision != recorded.Revision {
		s.change = &change{revision: recorded.Revision}
	}
	c := s.change
	c.before = nil
	if recorded.Previous != 0 {
		c.before = &v1.Job{Created: recorded.Created, Revision: recorded.Previous, Instances: recorded.PreviousInstances}
	}
	c.wasStopped = recorded.WasStopped
	c.instances = recorded.Instances
	c.isRollingBack = recorded.RollingBack
	c.undoRevision = recorded.UndoRevision
	if s.rollout != nil && s.rollout.Revision != c.revision {
		s.rollout = nil
	}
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

// finish makes the changes to each job final, up to the revision that newest returns for it.
func (d *deployment) finish(ctx context.Context, newest func(*step) int) error {
	var request v1.DeploymentFinish
	for _, s := range d.steps {
		if revision := newest(s); revision != 0 {
			request.Jobs = append(request.Jobs, v1.JobRevision{Job: s.Job, Revision: revision})
		}
	}
	if len(request.Jobs) == 0 {
		return nil
	}
	_, err := d.client.FinishDeployment(ctx, request)
	if err != nil && !lacksRecords(err) {
		return fmt.Errorf("record the end of the deployment: %w", err)
	}
	return nil
}

// newestChange returns the last revision that the unfinished deployment has created for a step, or 0.
func (s *step) newestChange() int {
	if s.change == nil || s.change.final {
		return 0
	}
	return max(s.change.revision, s.change.undoRevision)
}

// keepChanges makes the revisions that are now deployed final, whichever command has created them. That
// also applies without --atomic, so that no repetition of an interrupted command undoes this one.
//
// A command that has changed nothing finishes only a deployment of the same jobs. Its success says
// nothing about one that has other jobs too.
func (d *deployment) keepChanges(ctx context.Context) (err error) {
	finishes := slices.ContainsFunc(d.steps, (*step).changesJob)
	if !finishes && len(d.steps) > 0 {
		var records *v1.Deployment
		records, err = d.readRecords(ctx)
		finishes = err == nil && len(records.Changes) > 0
	}
	if finishes {
		err = d.finish(ctx, func(s *step) int { return s.revision })
	}
	if err != nil && !d.isResumed {
		d.IO.Logf("warning: %v", err)
		return nil
	}
	return err
}
