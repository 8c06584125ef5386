package fsm

import (
	"maps"
	"slices"
)

// "dewar job run --atomic" deploys several jobs, and undoes its changes after a failure. The client
// drives this, and may be killed at any point. So that the repeated command can take over, each
// revision that the client creates records the job's previous state, until a client reports that the
// deployment is finished.
//
// These records are only facts. No rule of the scheduler reads them, and they block no request.

// DeploymentChange describes a revision that an unfinished deployment has created.
type DeploymentChange struct {
	// Digest identifies the jobs of the deployment. It covers their secrets, so no response may
	// contain it.
	Digest string `json:"digest"`

	Size int  `json:"size"`           // number of instances that the revision was submitted with
	Undo bool `json:"undo,omitempty"` // the revision undoes an earlier change of the deployment

	// Pending lists the jobs that the client had yet to deploy, including this one, by their positions
	// among the deployment's jobs. It is empty if the client or the log's format was too old to report them.
	Pending []int `json:"pending,omitempty" since:"12"`

	// The job as it was before. Previous is its current revision then, or 0 if it did not exist.
	Previous     int  `json:"previous,omitempty"`
	PreviousSize int  `json:"previous_size,omitempty"`
	WasStopped   bool `json:"was_stopped,omitempty"`
}

// DeploymentFinished makes the changes of deployments final, by deleting their records. It covers all
// jobs at once, because a client that is killed must not leave half of a deployment to be undone.
type DeploymentFinished struct {
	Jobs []JobRevision `json:"jobs"` // each with the newest revision whose record is deleted
}

// JobRevision names a revision of a job.
type JobRevision struct {
	Job      Key `json:"job"`
	Revision int `json:"revision"`
}

// deploymentChange returns the record for a new revision of a job, or nil if digest is empty.
func (s *State) deploymentChange(key Key, digest string, size int, pending []int) *DeploymentChange {
	if digest == "" {
		return nil
	}
	change := &DeploymentChange{Digest: digest, Size: size, Pending: pending}
	if old := s.Jobs[key]; old != nil {
		change.Previous = old.Revision
		change.PreviousSize = old.Size
		change.WasStopped = old.Size > 0 && !old.Scheduled() && !s.HasWantedInstance(old)
	}
	return change
}

// UnfinishedRevisions returns the revisions up to newest that have a DeploymentChange, in ascending order.
func (j *Job) UnfinishedRevisions(newest int) []int {
	isFinal := func(revision int) bool { return revision > newest || j.Configs[revision].Deployment == nil }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(j.Configs)), isFinal)
}

// IsCronUndo reports whether a revision undoes a deployment's change to a cron job.
//
// A cron job has no updates that would keep the reason for a revision, so only its record distinguishes
// an undo from a user's revert. That record therefore stays when deployments are finished. Without the
// record of the undone change, it is not part of any deployment's changes.
func (c *Config) IsCronUndo() bool {
	return c.Deployment != nil && c.Deployment.Undo && c.Job.CronSchedule != ""
}

// finishDeployment deletes records, except those of a cron job's undo. It ignores jobs that no longer exist.
func (ap *applier) finishDeployment(f *DeploymentFinished) {
	for _, finished := range f.Jobs {
		old := ap.Jobs[finished.Job]
		if old == nil {
			continue
		}
		job := *old
		job.Configs = maps.Clone(old.Configs)
		for _, revision := range old.UnfinishedRevisions(finished.Revision) {
			c := *old.Configs[revision]
			if ap.Format >= CronUndoFormat && c.IsCronUndo() {
				continue
			}
			c.Deployment = nil
			job.Configs[revision] = &c
		}
		ap.Jobs[job.Key] = &job
	}
}
