package v1

import "time"

// Revision is a retained configuration of a job.
type Revision struct {
	Revision  int       `json:"revision"`
	At        time.Time `json:"at"`                   // when it was submitted
	By        string    `json:"by,omitempty"`         // the user who submitted it
	Reason    string    `json:"reason,omitempty"`     // the reason for its update, while that update is retained
	Result    string    `json:"result"`               // the status of its update, or CREATED, SCHEDULED, PARTIAL, UNVERIFIED or UNKNOWN
	Complete  bool      `json:"complete"`             // whether it was rolled out to the whole job
	Current   bool      `json:"current"`              // whether it is the job's configuration
	Tasks     int       `json:"tasks"`                // number of active tasks that run it
	RevertsTo int       `json:"reverts_to,omitempty"` // the earlier revision of which it is a copy, if a revert created it

	Undo *bool `json:"undo,omitempty"` // for a revert, whether it is the undo of "dewar job run --atomic"

	Base int   `json:"base,omitempty"` // the newest earlier revision that was the job's configuration; absent if none is retained
	Diff *Diff `json:"diff,omitempty"` // the changes from base, if requested
}

// Values of Revision.Result, in addition to the update statuses.
const (
	RevisionCreated    = "CREATED"    // the job was created with it
	RevisionScheduled  = "SCHEDULED"  // it became the configuration of a cron job
	RevisionPartial    = "PARTIAL"    // an update of selected instances succeeded
	RevisionUnverified = "UNVERIFIED" // its update replaced no task, and the tasks were not known to work
	RevisionUnknown    = "UNKNOWN"    // an older scheduler did not record the result
)

// UndoReasonPrefix begins the Reason of a revision with which "dewar job run --atomic" undoes another. The
// number of that one follows. Users can choose the same reason, so only Revision.Undo identifies an undo.
const UndoReasonPrefix = "--atomic undoes revision "

// Revisions lists the retained revisions of a job, newest first.
type Revisions struct {
	Job          string     `json:"job"` // job key
	Revisions    []Revision `json:"revisions"`
	RevertTarget int        `json:"revert_target,omitempty"` // the revision that a revert selects by default; absent if there is none
}

// Revert is a request to update a job to an earlier revision, keeping its instance count.
type Revert struct {
	Revision int    `json:"revision,omitempty"` // the default is Revisions.RevertTarget
	Reason   string `json:"reason,omitempty"`

	DryRun bool `json:"dry_run,omitempty"` // only return the target and the difference

	Undo *Undo `json:"undo,omitempty"` // set to undo a deployment
}

// Undo makes a revert restore the instance count too, and omit its canary.
type Undo struct {
	Instances int `json:"instances"` // ignored if the revision has a cron_schedule or instances: all
}
