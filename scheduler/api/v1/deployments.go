package v1

import "time"

// DeploymentHeader marks a request that creates, updates or reverts a job as part of a deployment. Its
// value is a SHA-256 digest, in hexadecimal, that the client derives from all jobs of the deployment.
// The scheduler then records what the request replaces, until the deployment is finished.
const DeploymentHeader = "Dewar-Deployment"

// PendingJobsHeader may accompany [DeploymentHeader]. Its value is a JSON array that lists the jobs that the
// client has yet to deploy, including the request's job, by their positions among the deployment's jobs.
const PendingJobsHeader = "Dewar-Deployment-Pending"

// DeploymentQuery is a request for the changes of an unfinished deployment.
type DeploymentQuery struct {
	Digest string   `json:"digest"` // as in the Dewar-Deployment header
	Jobs   []string `json:"jobs"`   // job keys

	Elapsed float64 `json:"elapsed,omitempty"` // seconds since this attempt began; changes do not expire during an attempt
}

// Deployment lists the changes of an unfinished deployment. They expire a day after the last one.
type Deployment struct {
	Recorded bool               `json:"recorded"` // always true
	Changes  []DeploymentChange `json:"changes,omitempty"`
}

// DeploymentChange is what all attempts at a deployment have done to one job, apart from updates that
// were rolled back. Others may have changed the job since.
type DeploymentChange struct {
	Job       string    `json:"job"`       // job key
	Created   time.Time `json:"created"`   // as in Job
	Revision  int       `json:"revision"`  // the newest that has the deployment's configuration
	Instances int       `json:"instances"` // number of instances that were deployed
	At        time.Time `json:"at"`        // when revision was submitted

	Pending []int `json:"pending,omitempty"` // as in the Dewar-Deployment-Pending header of that submission

	Previous          int  `json:"previous,omitempty"` // the revision from before; absent if the job is new, or was of another kind
	PreviousInstances int  `json:"previous_instances,omitempty"`
	WasStopped        bool `json:"was_stopped,omitempty"`

	RollingBack  bool `json:"rolling_back,omitempty"`  // whether the update to revision is being rolled back
	UndoRevision int  `json:"undo_revision,omitempty"` // the revision that undoes the change, once that has begun
}

// DeploymentFinish is a request to make the changes of deployments to some jobs final.
type DeploymentFinish struct {
	Jobs []JobRevision `json:"jobs"` // changes up to and including these revisions become final
}

// JobRevision names a revision of a job.
type JobRevision struct {
	Job      string `json:"job"` // job key
	Revision int    `json:"revision"`
}
