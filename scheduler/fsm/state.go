package fsm

import (
	"cmp"
	"time"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// State is the result of all events. Its zero value is the state before the first event. It is
// encoded as JSON without its indexes, which are rebuilt when they are needed. The JSON names of
// all types in it are released, and must never change.
//
// The values behind the pointers of its maps are never changed, only replaced. So a reader may keep
// them, a copy of the maps is a snapshot (Copy), and comparing two pointers shows whether a value
// has changed.
type State struct {
	Format int `json:"format,omitempty"` // highest format that events may require; 0 means 1

	// Now is the time of the last accepted event. It goes backward only in rewind.
	Now time.Time `json:"now"`

	// TasksCreated is the Number of the newest task. So TasksCreated+1 is a value for
	// Instance.First that excludes all existing tasks.
	TasksCreated uint64 `json:"made"`

	// Framework is the Mesos framework ID, or "" if the scheduler must register again.
	Framework string `json:"framework,omitempty"`

	Quotas map[string]*Quota `json:"quotas,omitempty" since:"2"` // by role
	Jobs   map[Key]*Job      `json:"jobs"`

	// Instances has an entry for every number below the Size of each job. An instance beyond that
	// remains until its last active task has exited.
	Instances map[Slot]*Instance `json:"instances"`

	Tasks map[string]*Task `json:"tasks"` // history.go defines the retention of terminated tasks

	// Agents has, by ID, the agents of the stored tasks. An agent is deleted with its last task.
	Agents map[string]*Agent `json:"agents"`

	Requests map[string]time.Time `json:"requests"`         // idempotency keys, with the time of acceptance
	Drains   map[string]*Drain    `json:"drains,omitempty"` // by host

	Volumes  map[string]*Volume `json:"volumes,omitempty" since:"3"`  // by ID
	Restored *Restored          `json:"restored,omitempty" since:"3"` // nil unless new volumes require a confirmation

	Abandoned map[string]*Volume `json:"abandoned,omitempty" since:"4"` // by ID, as they were then; see volume_choice.go

	*indexes `json:"-"`
}

// Job is a task definition that runs as a number of instances, numbered from 0. A batch job
// is deleted with its last stored task; see outlastsTasks for the others.
type Job struct {
	Key Key `json:"key"`

	// Size is the number of instances, whether or not they are wanted. During an update, it is the
	// larger of the sizes before and after.
	Size int `json:"size"`

	// Revision is the current revision, a key of Configs. It changes only when an update of the
	// whole job succeeds, or when the job is created again or gets a new cron configuration. During
	// an update it is still the old revision, unless the update creates the job.
	Revision int `json:"revision"`

	Configs map[int]*Config `json:"configs"` // the current revision, those in use, and retainedRevisions

	// Rolling is the restart in progress, or nil.
	Rolling *Rolling `json:"rolling,omitempty"`

	Created time.Time `json:"created"` // time of the first revision

	// Newest is the highest revision that an update or a cron configuration has added, or 0. It
	// keeps the number of a failed revision from being used again.
	Newest int `json:"newest,omitempty" since:"2"`

	Update        *Update   `json:"update,omitempty" since:"2"` // the one in progress
	RecentUpdates []*Update `json:"past,omitempty" since:"2"`   // recent finished updates, oldest first
	Cron          *Cron     `json:"cron,omitempty" since:"2"`   // if it has a cron_schedule

	Machines int `json:"machines,omitempty" since:"2"` // number of eligible hosts, if the job has instances: all

	Move *Move `json:"move,omitempty" since:"3"` // the latest move because of reschedule_after

	// Scale is nil unless Size comes from a Scaled event instead of the job file.
	Scale *ManualScale `json:"scale,omitempty" since:"3"`

	RestartFailure *RestartFailure `json:"restart_failure,omitempty" since:"4"`

	// DeleteWhenExpired makes a stopped job be deleted with its last task. It is set if an Aurora client made
	// the last stop; see Killed.DeleteWhenExpired.
	DeleteWhenExpired bool `json:"expires,omitempty" since:"7"`
}

// Config is one revision of a job.
type Config struct {
	Job task.Job `json:"job"`

	// Ports are the names of the ports that get a number at placement. Fixed ports are in
	// Job.Task.Ports.
	Ports []string `json:"ports,omitempty"`

	At time.Time `json:"at"`
	By string    `json:"by,omitempty"`

	Origin *Origin `json:"origin,omitempty" since:"2"`

	Result    Result `json:"result,omitempty" since:"3"`     // of the finished update to it; read it with State.RevisionResult
	RevertsTo int    `json:"reverts_to,omitempty" since:"3"` // see Updated

	OneOff string `json:"one_off,omitempty" since:"7"` // see Created

	Deployment *DeploymentChange `json:"deployment,omitempty" since:"8"` // nil unless an unfinished deployment has created the revision

	// ComparesKeepLogs is true if an update has created the revision in KeepLogsFormat or later. A
	// difference in keep_logs from any other revision then replaces tasks.
	ComparesKeepLogs bool `json:"compares_keep_logs,omitempty" since:"12"`

	// EnvFileNames lists the variables that were read from an env_file, so that a diff can hide their
	// values. It is nil if they are unknown.
	EnvFileNames []string `json:"env_file_names,omitzero" since:"12"`

	// Undo is true if a deployment has created the revision to undo its change. Read it with Job.IsUndo.
	Undo bool `json:"undo,omitempty" since:"12"`
}

// Origin is a job as an Aurora client submitted it, kept so that it can be returned unchanged.
type Origin struct {
	Sent    []byte `json:"sent"`
	Version string `json:"version"` // tasks of different versions differ even if the translated jobs are equal
}

// Instance is the desired state of one instance of a job, along with the failure history that
// affects its next task.
type Instance struct {
	Wanted Wanted `json:"wanted"`

	// First is the lowest Task.Number that the instance accepts. Raising it to State.TasksCreated+1
	// is how a restart or update replaces tasks: settle kills the older ones, even if they were
	// lost and return much later. The only exception is the predecessor in an overlap.
	First uint64 `json:"first"`

	// Task is the ID of the instance's newest task. If settle has chosen between duplicates, it is
	// the one that was chosen, and comments still call it the newest. The task may have terminated,
	// be older than First, or have been deleted from the history. Task is "" before the first one.
	Task string `json:"task"`

	// Failures counts the failures that the instance's tasks have caused since it was last started,
	// restarted or updated. A batch job compares it with max_task_failures, and an update with
	// max_per_instance_failures.
	Failures int `json:"failures,omitempty"`

	// ShortRuns counts consecutive exits before MinSuccessfulRun. It determines the backoff.
	ShortRuns int `json:"short,omitempty"`

	// After is the end of the backoff, or zero. A task that is created before then is THROTTLED.
	After time.Time `json:"after,omitzero"`

	// Avoid is the ID of the agent on which the last task failed, or "". The next task prefers any
	// other agent.
	Avoid string `json:"avoid,omitempty"`

	// Revision is the revision of the instance's next task; 0 means Job.Revision. Read it with
	// Job.RevisionOf. An update sets it instance by instance.
	Revision int `json:"revision,omitempty" since:"2"`

	// Updating is nonzero exactly while the instance is in flight, and is the time from which
	// start_timeout counts. A retry or a new session moves it forward.
	//
	// Invariant: Update.InFlight is the number of the job's instances in which it is set.
	Updating time.Time `json:"updating,omitzero" since:"2"`

	// Overlap is true while a task older than First may stay as the predecessor. It remains set if
	// that task exits, until the newest task has passed its watch.
	//
	// Invariant: a wanted instance has at most one active task that is not KILLING, or two if
	// Overlap is set.
	Overlap bool `json:"overlap,omitempty" since:"2"`

	// Held is set while the predecessor may stay only because the newest task lacks capacity. That
	// task must not be placed; see update_held.go.
	//
	// Invariant: Held implies Overlap, and an update in progress.
	Held bool `json:"held,omitempty" since:"9"`

	// Fallback is set while the predecessor is replaced if it exits; see overlap_fallback.go.
	//
	// Invariant: Fallback implies Overlap, and not Held.
	Fallback *Fallback `json:"fallback,omitempty" since:"11"`

	// Skippable is set if the instance was wanted but had no live task when an update last started
	// on it, or has lost its task since. The update has then freed no resources for it, so it may
	// be skipped instead of failing if it finds no host (update_skips.go). The same is true of a
	// removed instance in a rollback, whose resources a larger sibling may still be using.
	Skippable bool `json:"hostless,omitempty" since:"5"`

	FailedOn []string `json:"failed_on,omitempty" since:"3"` // IDs of the agents on which it failed, the latest last; only before format 7
}

// IsInFlight reports whether an update has started on the instance, and is waiting for it.
func (inst *Instance) IsInFlight() bool { return !inst.Updating.IsZero() }

// RevisionOf returns the revision of an instance's new tasks.
func (j *Job) RevisionOf(inst *Instance) int { return cmp.Or(inst.Revision, j.Revision) }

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
	ID string `json:"id"`

	// Number orders all tasks of the State by creation, from 1. Only newOldTask changes it.
	Number uint64 `json:"number"`

	Job      Key    `json:"job"`
	Instance int    `json:"instance"`
	Revision int    `json:"revision"`
	Ancestor string `json:"ancestor,omitempty"` // id of the task that it replaces

	// Status equals the status of the last of Events.
	Status Status `json:"status"`

	// Until is the task's only deadline, or zero. Its meaning depends on Status:
	//
	//	THROTTLED                    the end of the backoff
	//	ASSIGNED, KILLING            when to stop waiting for a report
	//	PARTITIONED                  when the partition_policy gives the task up
	//	PENDING, STARTING, RUNNING   the end of start_timeout or of the watch, in an
	//	                             update or overlap (updateDeadline)
	//	terminal                     when to review its place in the history
	Until time.Time `json:"until,omitzero"`

	// Agent, Host and Ports are set when the task is assigned, and remain after its exit.
	Agent string `json:"agent,omitempty"`

	Host  string         `json:"host,omitempty"`
	Ports map[string]int `json:"ports,omitempty"`
	Ran   time.Time      `json:"ran,omitzero"` // when it was first RUNNING

	// KillReason is the stored message that tells why the scheduler kills the task. Once it is set,
	// the task is never wanted again. A KILLING task without one is being stopped by someone else.
	KillReason string `json:"doomed,omitempty"`

	// KillCause is set with KillReason. Read it with IsDrained and isKilledForUpdate.
	KillCause KillCause `json:"kill_cause,omitzero" since:"12"`

	// Events are the task's steps, the oldest first. There is at least one, and at most MaxSteps.
	Events []Step `json:"events"`

	PreemptedFor Key `json:"preempted_for,omitempty" since:"2"` // the job that preempted the task

	// Health is the last summary that the task's executor sent, or nil.
	Health *health.Summary `json:"health,omitempty" since:"3"`

	// NotApplied is the Reported.NotApplied that came with Health.
	NotApplied string `json:"not_applied,omitempty" since:"5"`

	// Restart is nil unless the task is subject to restart_budget or reschedule_after right now.
	Restart *RestartState `json:"healing,omitempty" since:"3"`

	// Thermos is set if the task's job followed Aurora's conventions when the task was created.
	Thermos bool `json:"thermos,omitempty" since:"3"`

	// ChecksFail is true if a check is known to fail. It is set only together with Health.
	ChecksFail bool `json:"checks_fail,omitempty" since:"3"`

	// LaunchTimedOut is true if the task is being killed because its launch was never confirmed.
	LaunchTimedOut bool `json:"launch_timed_out,omitempty" since:"3"`

	// PartitionTimedOut is true if the task is LOST because its partition_policy has given it up.
	PartitionTimedOut bool `json:"partition_timed_out,omitempty" since:"12"`

	// Retained is true if the task has exceeded the limits of the history, and is kept as the result
	// of its instance, or as the last failure on its agent.
	Retained bool `json:"retained,omitempty" since:"6"`

	// KillNow is true if a user has requested that the task is killed without any waiting.
	KillNow bool `json:"kill_now,omitempty" since:"4"`
	// FromBackup is true from the restore of a backup until the task's executor reports its health.
	FromBackup bool `json:"from_backup,omitempty" since:"4"`

	// Unconfirmed is true if the master has not reported the task in this session, and Apply
	// depends on its health (NeedsUnconfirmedMark). It is false for other unconfirmed tasks, which
	// only the leader knows.
	Unconfirmed bool `json:"unconfirmed,omitempty" since:"4"`

	// AwaitsReport is true if the task's watch has ended, and its executor has not reported since. Until is
	// then the time at which the watch passes anyway; see watch_report.go.
	AwaitsReport bool `json:"awaits_report,omitempty" since:"8"`
	// ListedUntil is when a change of its health last removed the running task from service discovery.
	ListedUntil time.Time `json:"listed_until,omitzero" since:"4"`

	// ForcedStops comes from the task's terminal report. Read it with ListForcedStops.
	ForcedStops []string `json:"forced_stops,omitempty" since:"12"`

	// UnsupportedFormat is true if the executor could not read the task. Read it with IsFormatRejected.
	UnsupportedFormat bool `json:"unsupported_format,omitempty" since:"12"`
}

// KillCause is why the scheduler kills a task. It is zero for the causes on which no rule depends.
type KillCause struct {
	Drain    bool `json:"drain,omitempty"`    // its host is drained
	Revision int  `json:"revision,omitempty"` // an update replaces it with a task of this revision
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

	// Check names the check that the Message of an Unready step is about. Read it with FailingCheck.
	Check string `json:"check,omitempty" since:"12"`
}

// Agent is a Mesos agent on which Dewar tasks run or have run.
type Agent struct {
	ID         string              `json:"id"`
	Host       string              `json:"host"`
	IP         string              `json:"ip,omitempty" since:"3"` // empty if no task was assigned to it in format 3
	Attributes map[string][]string `json:"attributes,omitempty"`

	// Failures is the number of jobs whose tasks the agent has recently lost or could not start.
	// Before format 3, it is the number of failed tasks. Last and Why describe the latest.
	Failures int `json:"strikes,omitempty"`

	Last    time.Time `json:"last,omitzero"`
	Avoided time.Time `json:"avoided,omitzero"` // before this time, tasks are placed there only if no other agent fits
	Why     string    `json:"why,omitempty"`

	// EarmarkedFor is the job that has preempted tasks on the agent, or "". It is cleared when a
	// task of that job is assigned there. The job has an earmark until then, but not beyond
	// EarmarkedUntil. If the field stays set, the preemption may have been in vain
	// (leader/preempt_lost.go).
	EarmarkedFor Key `json:"kept,omitempty" since:"2"`

	EarmarkedUntil time.Time `json:"kept_until,omitzero" since:"2"`

	Jobs map[Key]JobFailures `json:"jobs,omitempty" since:"3"` // jobs that recently failed there
}
