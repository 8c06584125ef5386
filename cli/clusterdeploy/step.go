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
	actionCreate = "create" // start a job that is new, stopped or finished, with all instances at once
	actionUpdate = "update" // replace the tasks of a service, or the configuration of a cron job
	actionJoin   = "join"   // wait for an identical update or batch run that is in progress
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

	// observation is the state of the job on which the latest plan is based. A step is planned in phase 1,
	// and again when its turn comes.
	observation

	// checked is the observation of the first plan. A request is conditional on it, so that the attempt
	// cannot overwrite what someone else has deployed since it began.
	checked *observation

	// revision is known to have the file's configuration. It is 0 if none is.
	revision int

	// confirmed is the last version of the job that a wait has found to have the file's configuration.
	confirmed string

	// startAwaited is set once the attempt has waited for this service; see waitWhileStarting.
	startAwaited bool

	// deferredWait extends start_timeout by the time that was not spent on hostless instances.
	deferredWait time.Duration

	// lostHosts are the instances that the update has skipped although they had a host for the new
	// revision, which may have taken it down.
	lostHosts []int

	change        *change    // nil unless the deployment has changed a service or cron job
	rollout       *v1.Update // the awaited update, as last seen; nil if there is none
	isUnconfirmed bool       // a request may or may not have been applied
	warned        []string   // the warnings that were printed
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
