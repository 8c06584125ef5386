package core

import (
	"time"

	"github.com/dewarhq/dewar/task"
)

// Event is one entry of the log: something that has happened, or was decided. Exactly one
// of its pointers is set.
type Event struct {
	At      time.Time `json:"at"`                // if zero or a little before the last event, Apply uses the time of that event
	By      string    `json:"by,omitempty"`      // name of the user; may be empty
	Request string    `json:"request,omitempty"` // idempotency key: if one was accepted within 24 hours, the event changes nothing

	// From users.
	Created   *Created   `json:"created,omitempty"`
	Scaled    *Scaled    `json:"scaled,omitempty"`
	Restarted *Restarted `json:"restarted,omitempty"`
	Killed    *Killed    `json:"killed,omitempty"`
	QuotaSet  *QuotaSet  `json:"quota_set,omitempty" since:"2"`

	Updated          *Updated          `json:"updated,omitempty" since:"2"`
	UpdateControlled *UpdateControlled `json:"update_controlled,omitempty" since:"2"`

	CronControlled *CronControlled `json:"cron_controlled,omitempty" since:"2"`

	Drained   *Drained   `json:"drained,omitempty" since:"2"`
	Activated *Activated `json:"activated,omitempty" since:"2"` // also from the leader, at the end of Drain.Until

	// From the leader or from Mesos.
	Moved     *Moved     `json:"moved,omitempty" since:"2"`
	Triggered *Triggered `json:"triggered,omitempty" since:"2"`
	Assigned  *Assigned  `json:"assigned,omitempty"`
	Reported  *Reported  `json:"reported,omitempty"`
	Woken     *Woken     `json:"woken,omitempty"`
	Preempted *Preempted `json:"preempted,omitempty" since:"2"`
	Covered   *Covered   `json:"covered,omitempty" since:"2"`
	Framework *Framework `json:"framework,omitempty"`

	// From the store.
	Upgraded *Upgraded `json:"upgraded,omitempty" since:"2"`
}

// Created creates a job. If a job with the same key exists, none of its instances may be
// wanted any more; it is then continued with a new revision.
type Created struct {
	Job   task.Job `json:"job"`             // valid, with defaults; may contain templates that are bound at launch
	Ports []string `json:"ports,omitempty"` // names of the ports that the templates use

	Origin *Origin `json:"origin,omitempty" since:"2"`
}

// Scaled changes the number of a job's instances. Those with the highest numbers are
// added or removed.
type Scaled struct {
	Job       Key `json:"job"`
	Instances int `json:"instances"`

	Copies *Copies `json:"copies,omitempty" since:"2"`
}

// Copies makes the last instances of a Scaled like another one. They may exist, but none
// from First on may be to run.
type Copies struct {
	Of    int `json:"of"`
	First int `json:"first"`
}

// Restarted replaces tasks by new ones. It begins with instances that are stopped or have
// ended, and continues in the order of Instances: the next one is taken down when the
// replacement of the last one is RUNNING. It replaces a restart that is in progress, and
// waits for the instances that the earlier restart has taken down.
type Restarted struct {
	Job       Key    `json:"job"`
	Instances []int  `json:"instances,omitempty"` // empty means all
	AtOnce    int    `json:"at_once,omitempty"`   // how many instances may be down at a time; 0 means one
	Reason    string `json:"reason,omitempty"`
}

// Killed stops instances until they are restarted.
type Killed struct {
	Job       Key    `json:"job"`
	Instances []int  `json:"instances,omitempty"` // empty means all
	Reason    string `json:"reason,omitempty"`

	OnlySchedule bool `json:"only_schedule,omitempty" since:"2"` // the job is not due any more, and a run in progress goes on
}

// Assigned assigns a pending task to an agent. It is logged before the launch, so an
// ASSIGNED task may or may not have been launched.
type Assigned struct {
	Task  string         `json:"task"`
	Agent string         `json:"agent"`
	Ports map[string]int `json:"ports,omitempty"` // port number by name

	// Details of the agent, if the State lacks them or has different ones.
	Host       string              `json:"host,omitempty"`
	Attributes map[string][]string `json:"attributes,omitempty"`
}

// Reported is a status update from Mesos, translated to our statuses:
//
//	STAGING                                        ASSIGNED: the agent may not have the task yet
//	STARTING, KILLING                              STARTING
//	RUNNING                                        RUNNING
//	FINISHED, FAILED, KILLED                       the same
//	ERROR                                          LOST
//	LOST, DROPPED, GONE, GONE_BY_OPERATOR          LOST, Machine
//	UNREACHABLE, UNKNOWN                           PARTITIONED
type Reported struct {
	Task    string `json:"task"`
	Status  Status `json:"status"`
	Agent   string `json:"agent,omitempty"`
	Message string `json:"message,omitempty"`
	Reason  string `json:"reason,omitempty"`  // Mesos' reason, such as REASON_EXECUTOR_TERMINATED
	Machine bool   `json:"machine,omitempty"` // the task itself did not cause its end

	Stderr string `json:"stderr,omitempty" since:"2"` // its last lines; see State.ForLog
	Ready  *bool  `json:"ready,omitempty" since:"2"`  // whether the checks of a RUNNING task pass; nil: it does not say
}

// Woken only brings the time.
type Woken struct {
	Resumed bool `json:"resumed,omitempty" since:"2"` // no leader had a session with the master for a while: see limits.go

	Vetoes map[string]string `json:"vetoes,omitempty" since:"2"` // what keeps tasks whose updates wait no longer from a place, by id
}

// Framework is our framework id at the master. It is empty if the master has removed the
// framework.
type Framework struct {
	ID string `json:"id"`
}

// Outcome is the result of applying an event.
type Outcome struct {
	Refusal *Refusal // if set, nothing has changed
	Again   bool     // an event with the same Request was applied before; nothing has changed
	Tasks   []*Task  // tasks that were made or changed, each once, in their new state
	Changes []Change // what has changed beside them
	Kill    string   // id of a task that runs but is unknown or had ended; the leader kills it
}

// Refusal says why an event was not accepted.
type Refusal struct {
	Kind     Kind
	Sentence string
}

func (r *Refusal) Error() string { return r.Sentence }

// Kind is the category of a refusal.
type Kind string

const (
	Exists   Kind = "exists"   // the job exists already
	Missing  Kind = "missing"  // the job, instance or task does not exist
	Conflict Kind = "conflict" // it does not fit the current state
	Invalid  Kind = "invalid"  // it can never be accepted
)
