package job

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/cli/schedutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// A command with --atomic may be killed, and then repeated on another host. All commands that deploy
// the same jobs are therefore attempts at one deployment, which a digest of those jobs identifies. The
// scheduler records the changes of each attempt, and any attempt undoes all of them after a failure.
//
// A deployment is finished once an attempt has succeeded or has completed the undo, and has told the
// scheduler so. Its changes are then final, and the next command begins a new deployment.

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

// resume takes over the changes of earlier attempts. It returns an error if one of them has found the
// deployment to have failed, so that only the undo remains.
func (d *deployment) resume(ctx context.Context) error {
	if err := d.adoptChanges(ctx); err != nil {
		return err
	}
	// The last attempt was killed too late to matter: it would have succeeded. Whatever has failed since
	// is an outage, and not a reason to undo the release.
	hasWork := slices.ContainsFunc(d.steps, func(s *step) bool { return s.Action != actionNone })
	if d.wasReady && !hasWork && !d.dryRun {
		for _, s := range d.steps {
			s.change = nil
		}
		return d.keepChanges(ctx)
	}
	for _, s := range d.steps {
		if s.change != nil {
			s.review(&s.observation)
		}
	}
	return d.failureOfOtherAttempt()
}

// adoptChanges replaces the changes of the steps with the scheduler's records, which include those of
// other attempts. It does nothing if the scheduler keeps none.
func (d *deployment) adoptChanges(ctx context.Context) error {
	if d.digest == "" {
		return nil
	}
	query := v1.DeploymentQuery{Digest: d.digest, Elapsed: time.Since(d.began).Seconds()}
	for _, s := range d.steps {
		query.Jobs = append(query.Jobs, s.Job)
	}
	recorded, err := d.client.DeploymentChanges(ctx, query)
	if schedutil.LacksRoute(err) || (err == nil && !recorded.Recorded) {
		d.digest = ""
		return nil
	}
	if err != nil {
		return err
	}
	d.isResumed = true
	d.wasReady = recorded.WasReady
	for _, s := range d.steps {
		if i := slices.IndexFunc(recorded.Changes, func(c v1.DeploymentChange) bool { return c.Job == s.Job }); i >= 0 {
			s.adopt(&recorded.Changes[i])
		} else if s.change != nil {
			s.change.final = true
		}
	}
	return nil
}

// adopt makes a recorded change that of a step. It keeps what is known about the same change.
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
	if err != nil && !schedutil.LacksRoute(err) {
		return fmt.Errorf("record the end of the deployment: %w", err)
	}
	return nil
}

// keepChanges makes the revisions that are now deployed final, whichever command has created them. That
// also applies without --atomic, so that no repetition of an interrupted command undoes this one.
func (d *deployment) keepChanges(ctx context.Context) error {
	err := d.finish(ctx, func(s *step) int { return s.revision })
	if err != nil && !d.isResumed {
		d.IO.Logf("warning: %v", err)
		return nil
	}
	return err
}
