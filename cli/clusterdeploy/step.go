package clusterdeploy

import (
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// Values of step.Kind.
const (
	kindService = "service"
	kindBatch   = "batch"
	kindCron    = "cron"
)

// Values of step.Action.
const (
	actionCreate = "create"
	actionUpdate = "update"
	actionJoin   = "join" // wait for an identical update or batch run that is in progress
	actionNone   = "none"
)

// Values of step.State.
const (
	stateWaiting   = "waiting" // the command has not reached the job
	stateStarted   = "started"
	stateReady     = "ready"
	stateSucceeded = "succeeded"
	stateScheduled = "scheduled"
	statePaused    = "paused"
	stateFailed    = "failed"
	stateEmpty     = "empty" // see observation.staysEmpty
)

// JobResult is what a deployment has done to one job.
type JobResult struct {
	Job    string   `json:"job"`
	Kind   string   `json:"kind"`
	Action string   `json:"action,omitempty"` // empty if the job could not be checked
	State  string   `json:"state"`
	Diff   *v1.Diff `json:"diff,omitempty"` // only with --dry-run

	Hostless []int `json:"hostless,omitempty"` // see findHostless

	// These are set if the command ends early.
	Version string   `json:"version,omitempty"` // what the job is left with
	Note    string   `json:"note,omitempty"`
	Undo    []string `json:"undo,omitempty"` // commands
}

// step is the deployment of one job.
type step struct {
	JobResult

	spec          *task.Job
	explicitWatch bool // the file specifies update_config.watch

	observation                // the latest plan is based on it
	checked      *observation  // the first plan was based on it
	revision     int           // known to have the file's configuration; 0 if none is
	confirmed    string        // the last version of the job that a wait has accepted
	startAwaited bool          // the command has waited for this service
	deferredWait time.Duration // extends start_timeout by the time that was not spent on hostless instances
	warned       []string
	lostHosts    []int // skipped instances that had a host for the new revision, which may have taken it down

	change        *change    // nil unless the deployment has changed a service or cron job
	rollout       *v1.Update // the awaited update, as last seen
	isUnconfirmed bool       // a request may or may not have been applied
}

func newStep(spec *task.Job, explicitWatch bool) *step {
	return &step{
		JobResult:     JobResult{Job: client.JobKey(spec), Kind: kindOf(spec.Service, spec.CronSchedule), State: stateWaiting},
		spec:          spec,
		explicitWatch: explicitWatch,
	}
}

func kindOf(service bool, cronSchedule string) string {
	switch {
	case cronSchedule != "":
		return kindCron
	case service:
		return kindService
	}
	return kindBatch
}
