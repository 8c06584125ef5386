package core

import (
	"cmp"
	"time"

	"github.com/dewarhq/dewar/task"
)

// State is the result of all events. Its zero value is the state before the first event.
// It is encoded as JSON without its indexes (derived), which are rebuilt when they are
// needed.
//
// The values behind the pointers of its maps are never changed, only replaced. So a
// reader may keep them, and a copy of the maps is a snapshot (Copy).
type State struct {
	Format    int                  `json:"format,omitempty"` // events may need it; see Format; 0 means 1
	Now       time.Time            `json:"now"`              // time of the last event
	Made      uint64               `json:"made"`             // number of tasks ever made
	Framework string               `json:"framework,omitempty"`
	Quotas    map[string]*Quota    `json:"quotas,omitempty" since:"2"` // by role
	Jobs      map[Key]*Job         `json:"jobs"`
	Instances map[Slot]*Instance   `json:"instances"`
	Tasks     map[string]*Task     `json:"tasks"` // for how long ended ones are kept: see history.go
	Agents    map[string]*Agent    `json:"agents"`
	Requests  map[string]time.Time `json:"requests"`         // idempotency keys, with the time of acceptance
	Drains    map[string]*Drain    `json:"drains,omitempty"` // by host

	*derived `json:"-"`
	leader   *Leader // notified of every task that changes; nil if this replica does not lead
}

// Job is a task that runs in a number of instances, numbered from 0. It is deleted when
// none of its instances is wanted any more and none of its tasks is remembered.
type Job struct {
	Key      Key             `json:"key"`
	Size     int             `json:"size"`     // the wanted number of instances
	Revision int             `json:"revision"` // the key in Configs of the configuration for new tasks
	Configs  map[int]*Config `json:"configs"`  // the current one, and those of older tasks
	Rolling  *Rolling        `json:"rolling,omitempty"`
	Created  time.Time       `json:"created"` // time of the first revision

	Newest int       `json:"newest,omitempty" since:"2"` // the newest revision, if an update leads, or has led, to it
	Update *Update   `json:"update,omitempty" since:"2"` // the one in progress
	Past   []*Update `json:"past,omitempty" since:"2"`   // the last ones that are over, the oldest first
	Cron   *Cron     `json:"cron,omitempty" since:"2"`   // if it has a cron_schedule

	Machines int `json:"machines,omitempty" since:"2"` // on which it may run, if it has instances: all
}

// Config is one revision of a job.
type Config struct {
	Job   task.Job  `json:"job"`
	Ports []string  `json:"ports,omitempty"`
	At    time.Time `json:"at"`
	By    string    `json:"by,omitempty"`

	Origin *Origin `json:"origin,omitempty" since:"2"`
}

// Origin is a job as a client of Aurora's has sent it, and wants it back.
type Origin struct {
	Sent    []byte `json:"sent"`
	Version string `json:"version"` // tasks of two versions differ, even if their jobs are the same to us
}

// Rolling is a restart in progress.
type Rolling struct {
	Left   []int  `json:"left"` // instances still to be restarted, in this order
	Away   []int  `json:"away"` // instances taken down that are not RUNNING again yet
	AtOnce int    `json:"at_once"`
	Why    string `json:"why"`
}

// Instance says what is wanted of one instance of a job. It also keeps what the end of
// one task means for the next.
type Instance struct {
	Wanted   Wanted    `json:"wanted"`
	First    uint64    `json:"first"`              // tasks with a lower number are not wanted any more
	Task     string    `json:"task"`               // id of the newest task, or of the one that was kept
	Failures int       `json:"failures,omitempty"` // caused by its tasks, since a user last started it
	Short    int       `json:"short,omitempty"`    // number of consecutive runs that ended too soon
	After    time.Time `json:"after,omitzero"`     // the next task is not placed before this time
	Avoid    string    `json:"avoid,omitempty"`    // id of the agent that caused the last end; the next task avoids it

	Revision int       `json:"revision,omitempty" since:"2"` // of new tasks; 0 means that of the job
	Updating time.Time `json:"updating,omitzero" since:"2"`  // when the update in progress has begun with it, or its last attempt; zero if it has not, or is done with it
	Overlap  bool      `json:"overlap,omitempty" since:"2"`  // a task older than First is kept until the newest one is good
}

// revisionOf returns the revision of an instance's new tasks.
func (j *Job) revisionOf(inst *Instance) int { return cmp.Or(inst.Revision, j.Revision) }

// Wanted says whether an instance is to run.
type Wanted string

const (
	Runs    Wanted = "runs"
	Stopped Wanted = "stopped" // a user has stopped it
	Done    Wanted = "done"    // it has succeeded, or failed too often; never for a service

	Scheduled Wanted = "scheduled" // it has not run yet, and does when the cron_schedule of its job is due
	Absent    Wanted = "absent"    // its job has instances: all, and there are fewer machines by now
)

// Task is one run of an instance. A replacement is a new Task.
type Task struct {
	ID       string         `json:"id"`
	Number   uint64         `json:"number"` // ascending in the order of creation
	Job      Key            `json:"job"`
	Instance int            `json:"instance"`
	Revision int            `json:"revision"`
	Ancestor string         `json:"ancestor,omitempty"` // id of the task that it replaces
	Status   Status         `json:"status"`
	Until    time.Time      `json:"until,omitzero"` // when the status expires; zero means never
	Agent    string         `json:"agent,omitempty"`
	Host     string         `json:"host,omitempty"`
	Ports    map[string]int `json:"ports,omitempty"`
	Ran      time.Time      `json:"ran,omitzero"`     // when it was first RUNNING
	Doomed   string         `json:"doomed,omitempty"` // why it is to end; once set, the task is never wanted again
	Events   []Step         `json:"events"`           // the oldest first

	PreemptedFor Key `json:"preempted_for,omitempty" since:"2"` // the job that has got its room
}

// Slot returns the instance that the task belongs to.
func (t *Task) Slot() Slot { return Slot{t.Job, t.Instance} }

// Step is one change of a task's status.
type Step struct {
	At      time.Time `json:"at"`
	Status  Status    `json:"status"`
	Message string    `json:"message,omitempty"`
	Reason  string    `json:"reason,omitempty"` // Mesos' reason

	Unready bool `json:"unready,omitempty" since:"2"` // it is RUNNING, and does not serve: see ready.go
}

// Agent is a machine on which our tasks run or have run.
type Agent struct {
	ID         string              `json:"id"`
	Host       string              `json:"host"`
	Attributes map[string][]string `json:"attributes,omitempty"`

	Failures int       `json:"strikes,omitempty"` // number of recent failures that count against the agent
	Last     time.Time `json:"last,omitzero"`     // time of the last such failure
	Avoided  time.Time `json:"avoided,omitzero"`  // no task is placed there before this time
	Why      string    `json:"why,omitempty"`     // the last such failure

	Kept      Key       `json:"kept,omitempty" since:"2"`      // the job for which tasks were ended there; others get no place …
	KeptUntil time.Time `json:"kept_until,omitzero" since:"2"` // … before this time
}
