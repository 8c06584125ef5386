package fsm

import (
	"time"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// Event is one log entry: a request, an observation or a decision. Exactly one of its pointer
// fields is set.
type Event struct {
	At      time.Time `json:"at"`                // if zero or a little before the last event, Apply uses the time of that event
	By      string    `json:"by,omitempty"`      // name of the user; may be empty
	Request string    `json:"request,omitempty"` // idempotency key: if one was accepted within 24 hours, the event changes nothing

	// From users.
	Created   *Created   `json:"created,omitempty"`
	Scaled    *Scaled    `json:"scaled,omitempty"`
	Restarted *Restarted `json:"restarted,omitempty"`
	Killed    *Killed    `json:"killed,omitempty"`
	Removed   *Removed   `json:"removed,omitempty" since:"3"`
	QuotaSet  *QuotaSet  `json:"quota_set,omitempty" since:"2"`

	Updated          *Updated          `json:"updated,omitempty" since:"2"`
	UpdateControlled *UpdateControlled `json:"update_controlled,omitempty" since:"2"`

	RestartCanceled *RestartCanceled `json:"restart_canceled,omitempty" since:"5"`

	DeploymentFinished *DeploymentFinished `json:"deployment_finished,omitempty" since:"8"`

	CronControlled *CronControlled `json:"cron_controlled,omitempty" since:"2"`

	Drained   *Drained   `json:"drained,omitempty" since:"2"`
	Activated *Activated `json:"activated,omitempty" since:"2"` // also from the leader, at the end of Drain.Until

	// From the leader or from Mesos.
	Moved        *Moved        `json:"moved,omitempty" since:"2"`
	Permitted    *Permitted    `json:"permitted,omitempty" since:"3"`
	Triggered    *Triggered    `json:"triggered,omitempty" since:"2"`
	Assigned     *Assigned     `json:"assigned,omitempty"`
	Reported     *Reported     `json:"reported,omitempty"`
	Woken        *Woken        `json:"woken,omitempty"`
	Preempted    *Preempted    `json:"preempted,omitempty" since:"2"`
	HostsCounted *HostsCounted `json:"covered,omitempty" since:"2"`
	Framework    *Framework    `json:"framework,omitempty"`

	UpdateAdvanced  *UpdateAdvanced  `json:"update_advanced,omitempty" since:"4"`
	RestartAdvanced *RestartAdvanced `json:"restart_advanced,omitempty" since:"4"`
	Evicted         *Evicted         `json:"evicted,omitempty" since:"4"`

	// From the leader, for jobs with restart_budget or reschedule_after.
	RestartsReviewed *RestartsReviewed `json:"restarts_reviewed,omitempty" since:"3"`
	Rescheduled      *Rescheduled      `json:"rescheduled,omitempty" since:"3"`

	// About volumes. The first three are from users, and the others from the leader.
	VolumeRemoved    *VolumeRemoved    `json:"volume_removed,omitempty" since:"3"`
	VolumesConfirmed *VolumesConfirmed `json:"volumes_confirmed,omitempty" since:"3"`
	VolumeSelected   *VolumeSelected   `json:"volume_selected,omitempty" since:"4"`
	VolumesPlanned   *VolumesPlanned   `json:"volumes_planned,omitempty" since:"3"`
	VolumeSeen       *VolumeSeen       `json:"volume_seen,omitempty" since:"3"`
	VolumeDropped    *VolumeDropped    `json:"volume_dropped,omitempty" since:"3"`
	IncreaseReserved *IncreaseReserved `json:"increase_reserved,omitempty" since:"3"`

	// From the store.
	Upgraded *Upgraded `json:"upgraded,omitempty" since:"2"`
}

// Created creates a job. If a job with the same key exists, it must have no wanted instances,
// and it gets a new revision.
type Created struct {
	Job   task.Job `json:"job"`             // valid, with defaults; may contain templates that are bound at launch
	Ports []string `json:"ports,omitempty"` // names of the ports that the templates use

	Origin *Origin `json:"origin,omitempty" since:"2"`

	// OneOff is the command of a one-off job, for display. Such a job gets one task, whatever becomes
	// of that, and lasts only as long as its client (leader/one_off.go).
	OneOff string `json:"one_off,omitempty" since:"7"`

	// Deployment is the digest of the deployment that makes this change, if it may undo it (deployments.go).
	Deployment string `json:"deployment,omitempty" since:"8"`

	PendingJobs []int `json:"pending_jobs,omitempty" since:"12"` // see DeploymentChange.Pending

	EnvFileNames []string `json:"env_file_names,omitzero" since:"12"` // see Config
}

// Scaled changes the number of a job's instances. Those with the highest numbers are
// added or removed. From ExpiredJobFormat on, the number may be 0.
type Scaled struct {
	Job       Key `json:"job"`
	Instances int `json:"instances"`

	Copies *Copies `json:"copies,omitempty" since:"2"`
}

// Copies makes the last instances of a Scaled event copies of instance Of. Instances from First
// on may already exist, but must not be wanted.
type Copies struct {
	Of    int `json:"of"`
	First int `json:"first"`
}

// Restarted replaces tasks with new ones. Stopped and exited instances restart first, then the
// others in the order of Instances: the next is stopped once the previous replacement is
// RUNNING. It supersedes a restart in progress, but waits for the instances that the earlier
// restart has stopped.
type Restarted struct {
	Job       Key    `json:"job"`
	Instances []int  `json:"instances,omitempty"` // empty means all
	AtOnce    int    `json:"at_once,omitempty"`   // how many instances may be down at a time; 0 means one
	Reason    string `json:"reason,omitempty"`

	// FollowsHealth makes the restart of a service follow the health of its instances instead; see
	// leader/rolling_restart.go.
	FollowsHealth bool `json:"paced,omitempty" since:"4"`
}

// Killed stops instances until they are restarted.
type Killed struct {
	Job       Key    `json:"job"`
	Instances []int  `json:"instances,omitempty"` // empty means all
	Reason    string `json:"reason,omitempty"`

	OnlySchedule bool `json:"only_schedule,omitempty" since:"2"` // cancel only the cron schedule; a run in progress continues
	Now          bool `json:"now,omitempty" since:"4"`           // skip all waiting, also in stops that are under way

	// DeleteWhenExpired lets the job be deleted with its last task, as OnlySchedule does. Aurora's clients cannot
	// remove a job.
	DeleteWhenExpired bool `json:"expire,omitempty" since:"7"`
}

// Assigned assigns a pending task to an agent. It is logged before the launch, so an
// ASSIGNED task may or may not have been launched.
type Assigned struct {
	Task  string         `json:"task"`
	Agent string         `json:"agent"`
	Ports map[string]int `json:"ports,omitempty"` // port number by name

	Volumes []string `json:"volumes,omitempty" since:"3"` // IDs, by storage entry

	// Details of the agent, if the State lacks them or has different ones.
	Host       string              `json:"host,omitempty"`
	IP         string              `json:"ip,omitempty" since:"3"`
	Attributes map[string][]string `json:"attributes,omitempty"`
}

// Reported is a status update from Mesos, translated to our statuses:
//
//	STAGING                                        ASSIGNED: the agent may not have the task yet
//	STARTING                                       STARTING
//	KILLING                                        STARTING, Killing
//	RUNNING                                        RUNNING
//	FINISHED, FAILED, KILLED                       the same
//	ERROR                                          LOST
//	LOST, DROPPED, GONE, GONE_BY_OPERATOR          LOST, HostFault
//	UNREACHABLE, UNKNOWN                           PARTITIONED
type Reported struct {
	Task    string `json:"task"`
	Status  Status `json:"status"`
	Agent   string `json:"agent,omitempty"`
	Message string `json:"message,omitempty"`
	Reason  string `json:"reason,omitempty"` // Mesos' reason, such as REASON_EXECUTOR_TERMINATED

	// HostFault is true if the task did not cause its own exit: its host, its agent or Mesos did.
	HostFault bool `json:"machine,omitempty"`

	Stderr string `json:"stderr,omitempty" since:"2"` // last lines of stderr; see leader.ForLog
	Ready  *bool  `json:"ready,omitempty" since:"2"`  // whether the checks of a RUNNING task pass; nil if not reported

	// Health is nil if the update has no summary: it comes from the master or the agent.
	Health *health.Summary `json:"health,omitempty" since:"3"`

	// NotApplied describes the settings that do not take effect on the host. It comes with Health.
	NotApplied string `json:"not_applied,omitempty" since:"5"`

	// NoHealth marks a RUNNING update from an executor that sends no summary. A stored one is
	// outdated, because the task's executor was replaced by an older one.
	NoHealth bool `json:"no_health,omitempty" since:"3"`

	// Killing is true for TASK_KILLING, regardless of who requested the kill.
	Killing bool `json:"killing,omitempty" since:"3"`

	// ShimLost marks an exit with HostFault in which only the task's shim, its first process, has
	// died. The host is still there, so the task may have caused that after all.
	ShimLost bool `json:"shim_lost,omitempty" since:"4"`

	// Identities holds, by volume ID, the identities of the directories that the task has accepted.
	Identities map[string]string `json:"identities,omitempty" since:"5"`

	// Vanished is set if the task could not start because a volume has vanished.
	Vanished *VolumeVanished `json:"vanished,omitempty" since:"5"`

	// HostShutdown marks a task that was stopped or rejected because its host is shutting down, or
	// that has ended with a reboot.
	HostShutdown bool `json:"host_shutdown,omitempty" since:"5"`

	ForcedStops       []string `json:"forced_stops,omitempty" since:"12"`       // see health.ForcedStopsLabel
	UnsupportedFormat bool     `json:"unsupported_format,omitempty" since:"12"` // see health.UnsupportedFormatLabel
}

// Woken advances the State's time so that due timers fire. It also carries facts that only the leader knows.
type Woken struct {
	Resumed bool `json:"resumed,omitempty" since:"2"` // there was no Mesos session for a while; see timeouts.go

	Vetoes map[string]string `json:"vetoes,omitempty" since:"2"` // by task ID, why tasks whose update timed out could not be placed

	Unconfirmed []string `json:"unconfirmed,omitempty" since:"4"` // IDs of the tasks to mark; see Task.Unconfirmed

	AwaitingHost []string `json:"awaiting_host,omitempty" since:"5"` // IDs of pending tasks whose start_timeout starts over; see leader/host_shutdown.go
}

// Framework records the Mesos framework ID. The ID is empty if the master has removed the
// framework.
type Framework struct {
	ID string `json:"id"`
}

// Outcome is the result of applying an event.
type Outcome struct {
	Rejection *RejectedError // if set, the event has had no effect
	Duplicate bool           // an event with the same Request was applied before; nothing has changed
	Unchanged bool           // an Updated event found the job up to date, and created no revision
	Unproven  bool           // an Updated event replaced no task, and the tasks are not known to work
	Tasks     []*Task        // created or changed tasks, each once, in their new state
	Changes   []Change       // changes to updates, cron runs, hosts and restarts
	Delta     Delta          // for the leader
}

// RejectedError explains why an event was rejected.
type RejectedError struct {
	Kind    Kind
	Message string
}

func (r *RejectedError) Error() string { return r.Message }

// Kind is the category of a rejection.
type Kind string

const (
	Exists   Kind = "exists"   // the job exists already
	Missing  Kind = "missing"  // the job, instance or task does not exist
	Conflict Kind = "conflict" // the event conflicts with the current state
	Invalid  Kind = "invalid"  // the event can never be accepted
)
