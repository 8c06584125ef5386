package core

import (
	"cmp"
	"time"

	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/task"
)

// State is the result of all events. Its zero value is the state before the first event.
// It is encoded as JSON without its indexes (derived), which are rebuilt when they are
// needed.
//
// The values behind the pointers of its maps are never changed, only replaced. So a
// reader may keep them, and a copy of the maps is a snapshot (Copy).
type State struct {
	Format       int                  `json:"format,omitempty"` // highest format that events may require; 0 means 1
	Now          time.Time            `json:"now"`              // time of the last event
	TasksCreated uint64               `json:"made"`             // number of tasks ever created
	Framework    string               `json:"framework,omitempty"`
	Quotas       map[string]*Quota    `json:"quotas,omitempty" since:"2"` // by role
	Jobs         map[Key]*Job         `json:"jobs"`
	Instances    map[Slot]*Instance   `json:"instances"`
	Tasks        map[string]*Task     `json:"tasks"` // history.go defines the retention of terminated tasks
	Agents       map[string]*Agent    `json:"agents"`
	Requests     map[string]time.Time `json:"requests"`         // idempotency keys, with the time of acceptance
	Drains       map[string]*Drain    `json:"drains,omitempty"` // by host

	Volumes  map[string]*Volume `json:"volumes,omitempty" since:"3"`  // by ID
	Restored *Restored          `json:"restored,omitempty" since:"3"` // nil unless new volumes require a confirmation

	Abandoned map[string]*Volume `json:"abandoned,omitempty" since:"4"` // by ID, as they were then; see volume_choice.go

	*indexes `json:"-"`
	leader   *Leader // notified of every task change; nil unless this replica is the leader
}

// Job is a task definition that runs as a number of instances, numbered from 0. A batch job
// is deleted with its last stored task; see outlastsTasks for the others.
type Job struct {
	Key      Key             `json:"key"`
	Size     int             `json:"size"`     // the wanted number of instances
	Revision int             `json:"revision"` // the key in Configs of the configuration for new tasks
	Configs  map[int]*Config `json:"configs"`  // the current revision, those in use, and retainedRevisions
	Rolling  *Rolling        `json:"rolling,omitempty"`
	Created  time.Time       `json:"created"` // time of the first revision

	Newest        int       `json:"newest,omitempty" since:"2"` // the newest revision that an update has targeted
	Update        *Update   `json:"update,omitempty" since:"2"` // the one in progress
	RecentUpdates []*Update `json:"past,omitempty" since:"2"`   // recent finished updates, oldest first
	Cron          *Cron     `json:"cron,omitempty" since:"2"`   // if it has a cron_schedule

	Machines int `json:"machines,omitempty" since:"2"` // number of eligible hosts, if the job has instances: all

	Move *Move `json:"move,omitempty" since:"3"` // the latest move because of reschedule_after

	Scale *ManualScale `json:"scale,omitempty" since:"3"`

	RestartFailure *RestartFailure `json:"restart_failure,omitempty" since:"4"`

	Expires bool `json:"expires,omitempty" since:"7"` // the last stop was an Aurora client's; see Killed.Expire
}

// Config is one revision of a job.
type Config struct {
	Job   task.Job  `json:"job"`
	Ports []string  `json:"ports,omitempty"`
	At    time.Time `json:"at"`
	By    string    `json:"by,omitempty"`

	Origin *Origin `json:"origin,omitempty" since:"2"`

	Result    Result `json:"result,omitempty" since:"3"`     // of the finished update to it; read it with State.RevisionResult
	RevertsTo int    `json:"reverts_to,omitempty" since:"3"` // see Updated

	OneOff string `json:"one_off,omitempty" since:"7"` // see Created

	Deployment *DeploymentChange `json:"deployment,omitempty" since:"8"` // nil unless an unfinished deployment has created the revision
}

// Origin is a job as an Aurora client submitted it, kept so that it can be returned unchanged.
type Origin struct {
	Sent    []byte `json:"sent"`
	Version string `json:"version"` // tasks of different versions differ even if the translated jobs are equal
}

// Instance is the desired state of one instance of a job, along with the failure history that
// affects its next task.
type Instance struct {
	Wanted    Wanted    `json:"wanted"`
	First     uint64    `json:"first"`              // tasks with a lower number are not wanted any more
	Task      string    `json:"task"`               // id of the newest task, or of the one that was kept
	Failures  int       `json:"failures,omitempty"` // caused by its tasks, since a user last started it
	ShortRuns int       `json:"short,omitempty"`    // number of consecutive early exits
	After     time.Time `json:"after,omitzero"`     // the next task is not placed before this time
	Avoid     string    `json:"avoid,omitempty"`    // ID of the agent that caused the last exit; the next task avoids it

	Revision int       `json:"revision,omitempty" since:"2"` // of new tasks; 0 means the job's revision
	Updating time.Time `json:"updating,omitzero" since:"2"`  // when the current update, or its last attempt, started on this instance; zero unless it is in flight
	Overlap  bool      `json:"overlap,omitempty" since:"2"`  // a task older than First is kept until the newest one has passed its watch

	// Hostless is set if the instance was wanted but had no live task when an update last started on it, or
	// has lost that task since.
	Hostless bool `json:"hostless,omitempty" since:"5"`

	FailedOn []string `json:"failed_on,omitempty" since:"3"` // IDs of the agents on which it failed, the latest last; only before format 7
}

// revisionOf returns the revision of an instance's new tasks.
func (j *Job) revisionOf(inst *Instance) int { return cmp.Or(inst.Revision, j.Revision) }

// Wanted is the desired state of an instance.
type Wanted string

const (
	Runs    Wanted = "runs"
	Stopped Wanted = "stopped" // a user has stopped it
	Done    Wanted = "done"    // it has succeeded, or failed too often; never for a service

	Scheduled Wanted = "scheduled" // has not run yet, and waits for the job's cron_schedule
	Absent    Wanted = "absent"    // the job has instances: all, and no host is left for this instance
)

// Task is one run of an instance. A replacement is a new Task.
type Task struct {
	ID         string         `json:"id"`
	Number     uint64         `json:"number"` // ascending in the order of creation
	Job        Key            `json:"job"`
	Instance   int            `json:"instance"`
	Revision   int            `json:"revision"`
	Ancestor   string         `json:"ancestor,omitempty"` // id of the task that it replaces
	Status     Status         `json:"status"`
	Until      time.Time      `json:"until,omitzero"` // when the status expires; zero means never
	Agent      string         `json:"agent,omitempty"`
	Host       string         `json:"host,omitempty"`
	Ports      map[string]int `json:"ports,omitempty"`
	Ran        time.Time      `json:"ran,omitzero"`     // when it was first RUNNING
	KillReason string         `json:"doomed,omitempty"` // why the task is being killed; once set, the task is never wanted again
	Events     []Step         `json:"events"`           // the oldest first

	PreemptedFor Key `json:"preempted_for,omitempty" since:"2"` // the job that preempted the task

	// Health is the last summary that the task's executor sent, or nil.
	Health *health.Summary `json:"health,omitempty" since:"3"`

	// NotApplied is the Reported.NotApplied that came with Health.
	NotApplied string `json:"not_applied,omitempty" since:"5"`

	// Healing is nil unless the task is subject to restart_budget or reschedule_after right now.
	Healing *Healing `json:"healing,omitempty" since:"3"`

	// Thermos is set if the task's job followed Aurora's conventions when the task was created.
	Thermos bool `json:"thermos,omitempty" since:"3"`

	// ChecksFail is true if a check is known to fail. It is set only together with Health.
	ChecksFail bool `json:"checks_fail,omitempty" since:"3"`

	// LaunchTimedOut is true if the task is being killed because its launch was never confirmed.
	LaunchTimedOut bool `json:"launch_timed_out,omitempty" since:"3"`

	// Retained is true if the task has exceeded the limits of the history, and is kept as the result
	// of its instance, or as the last failure on its agent.
	Retained bool `json:"retained,omitempty" since:"6"`

	// KillNow is true if a user has requested that the task is killed without any waiting.
	KillNow bool `json:"kill_now,omitempty" since:"4"`
	// FromBackup is true from the restore of a backup until the task's executor reports its health.
	FromBackup bool `json:"from_backup,omitempty" since:"4"`
	// Unconfirmed is true if the task is on watch or in an overlap, and the master has not reported it
	// in the current session. Its host may have failed.
	Unconfirmed bool `json:"unconfirmed,omitempty" since:"4"`
	// AwaitsReport is true if the task's watch has ended, and its executor has not reported since. Until is
	// then the time at which the watch passes anyway; see watch_report.go.
	AwaitsReport bool `json:"awaits_report,omitempty" since:"8"`
	// ListedUntil is when a change of its health last removed the running task from service discovery.
	ListedUntil time.Time `json:"listed_until,omitzero" since:"4"`
}

// Slot returns the instance that the task belongs to.
func (t *Task) Slot() Slot { return Slot{t.Job, t.Instance} }

// Step is one change of a task's status.
type Step struct {
	At      time.Time `json:"at"`
	Status  Status    `json:"status"`
	Message string    `json:"message,omitempty"`
	Reason  string    `json:"reason,omitempty"` // Mesos' reason

	Unready bool `json:"unready,omitempty" since:"2"` // it is RUNNING but not ready: see ready.go
}

// Agent is a Mesos agent on which Dewar tasks run or have run.
type Agent struct {
	ID         string              `json:"id"`
	Host       string              `json:"host"`
	IP         string              `json:"ip,omitempty" since:"3"` // empty if no task was assigned to it in format 3
	Attributes map[string][]string `json:"attributes,omitempty"`

	Failures int       `json:"strikes,omitempty"` // number of jobs whose tasks the agent recently lost or could not start; before format 3, number of failures
	Last     time.Time `json:"last,omitzero"`     // time of the last such failure
	Avoided  time.Time `json:"avoided,omitzero"`  // before this time, tasks are placed there only if no other agent fits
	Why      string    `json:"why,omitempty"`     // the last such failure

	EarmarkedFor   Key       `json:"kept,omitempty" since:"2"`      // the job that preempted tasks on the agent
	EarmarkedUntil time.Time `json:"kept_until,omitzero" since:"2"` // when its earmark ends; see earmarks.go

	Jobs map[Key]JobFailures `json:"jobs,omitempty" since:"3"` // jobs that recently failed there
}

// ExecutorID returns the Mesos ID of the task's executor. Aurora's client finds the sandbox by the
// prefix that Aurora gives it.
func (t *Task) ExecutorID() string {
	if t.Thermos {
		return "thermos-" + t.ID
	}
	return t.ID
}
