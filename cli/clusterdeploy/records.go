package clusterdeploy

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// An atomic attempt may be killed, and then repeated on another host, which must be able to undo its changes.
// So the scheduler keeps a record with each revision that such an attempt creates for a service or cron job:
// a digest of the deployment's jobs, the job's previous revision and size, and the jobs that the attempt has yet
// to deploy. The digest covers the selected jobs with their variables and image digests, but not the Options.
// Records block no request.
//
// For a digest, the scheduler reports at most one change per job:
//
//   - It omits updates that were rolled back.
//   - If several attempts have changed a job, the state to return to is the one before the first. If someone
//     else has deployed the job in between, it is that hotfix.
//   - All changes expire together, a day after the last one.
//
// To finish a deployment is to delete its records, after a success or a complete undo. Its changes are then
// final, and the next command begins a new deployment. An attempt that is still running undoes its own
// changes regardless, because it has seen the failure itself.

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
	if !d.isRecorded {
		return ctx
	}
	return client.WithDeployment(ctx, d.digest)
}

// pendingJobs returns the positions of the steps that the attempt has not started, and that require an action.
func (d *deployment) pendingJobs() (positions []int) {
	for i, s := range d.steps {
		if s.State == stateWaiting && s.Action != actionNone {
			positions = append(positions, i)
		}
	}
	return positions
}

// lacksRecords reports whether a proxy has rejected a request about deployments. The scheduler does not,
// because the permission for it is the one that the check of each step has required.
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

// adoptChanges reads the scheduler's records again. It does nothing unless the attempt uses them.
func (d *deployment) adoptChanges(ctx context.Context) error {
	if !d.isRecorded {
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
		if recorded := findChange(records, s.Job); recorded != nil {
			s.adopt(recorded)
		} else if s.change != nil && !s.change.isOwn {
			s.change.final = true
		}
	}
}

// findChange returns the recorded change of a job, or nil.
func findChange(records *v1.Deployment, key string) *v1.DeploymentChange {
	i := slices.IndexFunc(records.Changes, func(c v1.DeploymentChange) bool { return c.Job == key })
	if i < 0 {
		return nil
	}
	return &records.Changes[i]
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

// finish makes the changes to each job final, up to the revision that newest returns for it. That includes
// the earlier changes of other deployments to those jobs.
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
//
// An attempt that does not depend on records only warns about an error.
func (d *deployment) keepChanges(ctx context.Context) error {
	err := d.finishDeployedRevisions(ctx)
	if err != nil && !d.isRecorded {
		d.IO.Logf("warning: %v", err)
		return nil
	}
	return err
}

func (d *deployment) finishDeployedRevisions(ctx context.Context) error {
	if len(d.steps) == 0 {
		return nil
	}
	if !slices.ContainsFunc(d.steps, (*step).changesJob) {
		records, err := d.readRecords(ctx)
		if err != nil || len(records.Changes) == 0 {
			return err
		}
	}
	return d.finish(ctx, func(s *step) int { return s.revision })
}
