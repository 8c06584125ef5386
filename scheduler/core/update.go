package core

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Update brings the instances of a service to another configuration, a few at a time. How
// it does so is in that configuration (task.UpdateConfig). Its rules are in
// update_rules.go.
type Update struct {
	Revision int          `json:"revision"` // of the configuration that it leads to
	Status   UpdateStatus `json:"status"`
	Steps    []UpdateStep `json:"steps"`              // the oldest first
	Failures []Failure    `json:"failures,omitempty"` // the first ones, the oldest first
	Touched  int          `json:"touched"`            // how many instances it changes

	Order  []int     `json:"order,omitempty"` // these instances; nil when the update is over
	Next   int       `json:"next"`            // index in Order of the next one
	Flight int       `json:"flight"`          // number of instances that are neither good nor failed yet
	Failed int       `json:"failed"`          // number of instances that have failed
	Batch  int       `json:"batch"`           // number of the current batch, from 0
	Begun  int       `json:"begun"`           // number of instances of this batch that were begun
	Pulsed time.Time `json:"pulsed,omitzero"` // when the last pulse came

	Blocked time.Time `json:"blocked,omitzero"` // since when it waits for the sla_policy with no instance in flight; zero: it does not

	Some   bool     `json:"some,omitempty"`   // a user has chosen the instances, so others do not get the configuration
	From   int      `json:"from"`             // number of instances before the update; 0 for a new job
	To     int      `json:"to"`               // number of instances after it
	Before []Before `json:"before,omitempty"` // what each instance was before; nil when the update is over

	Note []byte `json:"note,omitempty"` // what clients of Aurora's want to read later; it has no meaning here
}

// UpdateStatus is the status of an update. The names are Aurora's.
type UpdateStatus string

const (
	RollingForward UpdateStatus = "ROLLING_FORWARD"
	ForwardPaused  UpdateStatus = "ROLL_FORWARD_PAUSED"         // until a user resumes it
	ForwardWaits   UpdateStatus = "ROLL_FORWARD_AWAITING_PULSE" // until a pulse comes
	RollingBack    UpdateStatus = "ROLLING_BACK"
	BackPaused     UpdateStatus = "ROLL_BACK_PAUSED"
	BackWaits      UpdateStatus = "ROLL_BACK_AWAITING_PULSE"
	RolledForward  UpdateStatus = "ROLLED_FORWARD" // all instances are as the new configuration says
	RolledBack     UpdateStatus = "ROLLED_BACK"    // all instances are as they were before
	UpdateAborted  UpdateStatus = "ABORTED"        // a user has ended it; each instance stays as it is
	UpdateFailed   UpdateStatus = "FAILED"         // too many instances have failed; each stays as it is
)

// Action is what happens to an update. Users take all but Hold.
type Action string

const (
	Pause    Action = "pause"
	Resume   Action = "resume"
	Abort    Action = "abort"
	Rollback Action = "rollback"
	Pulse    Action = "pulse"
	Hold     Action = "hold" // no pulse has come in time
)

// Actions are those of users.
var Actions = []Action{Pause, Resume, Abort, Rollback, Pulse}

// updateTable says how an action changes the status of an update.
var updateTable = map[UpdateStatus]map[Action]UpdateStatus{
	RollingForward: {Pause: ForwardPaused, Abort: UpdateAborted, Rollback: RollingBack, Pulse: RollingForward, Hold: ForwardWaits},
	ForwardPaused:  {Resume: RollingForward, Abort: UpdateAborted, Rollback: RollingBack, Pulse: ForwardPaused},
	ForwardWaits:   {Pause: ForwardPaused, Abort: UpdateAborted, Rollback: RollingBack, Pulse: RollingForward},
	RollingBack:    {Pause: BackPaused, Abort: UpdateAborted, Pulse: RollingBack, Hold: BackWaits},
	BackPaused:     {Resume: RollingBack, Abort: UpdateAborted, Pulse: BackPaused},
	BackWaits:      {Pause: BackPaused, Abort: UpdateAborted, Pulse: RollingBack},
}

// UpdateStep is one change of an update's status.
type UpdateStep struct {
	At      time.Time    `json:"at"`
	By      string       `json:"by,omitempty"` // name of the user who has caused it
	Status  UpdateStatus `json:"status"`
	Message string       `json:"message,omitempty"`
}

// Failure says how an instance has failed during an update.
type Failure struct {
	At       time.Time `json:"at"`
	Instance int       `json:"instance"`
	Task     string    `json:"task"`
	Message  string    `json:"message"`
	Stderr   string    `json:"stderr,omitempty"`
}

// Before is what a range of instances was before an update.
type Before struct {
	First    int `json:"first"`    // the range ends before the First of the next one
	Revision int `json:"revision"` // 0: they did not run; withoutMachine: they were Absent
}

const withoutMachine = -1

const (
	mostFailures = 20 // number of failures that an update remembers
	mostUpdates  = 10 // number of updates that a job remembers
)

// settings returns how the job's update works.
func (j *Job) settings() task.UpdateConfig {
	if c := j.Configs[j.Update.Revision].Job.Update; c != nil {
		return *c
	}
	return task.DefaultUpdateConfig()
}

// Older returns a task of an instance that has not ended, though there is a newer one; nil if
// there is none. It serves while an update with overlap replaces it, or has come back and is
// being killed.
func (s *State) Older(slot Slot) *Task {
	if tasks := s.active(slot); len(tasks) > 0 && tasks[0].ID != s.Instances[slot].Task {
		return tasks[0]
	}
	return nil
}

// Back reports whether an update in progress is on its way back.
func (u *Update) Back() bool {
	return u.Status == RollingBack || u.Status == BackPaused || u.Status == BackWaits
}

// before returns the revision that an instance had before the update; see Before.Revision.
func (u *Update) before(instance int) int {
	at, found := slices.BinarySearchFunc(u.Before, instance, func(b Before, i int) int { return b.First - i })
	if !found {
		at--
	}
	return u.Before[at].Revision
}

// step changes the status of a job's update. The elements of Steps are never changed.
func (u *Update) step(f *fold, key Key, status UpdateStatus, message string) {
	u.Status, u.Blocked = status, time.Time{}
	u.Steps = append(slices.Clip(u.Steps), UpdateStep{f.now, f.by, status, message})
	f.changes = append(f.changes, Change{About: AboutUpdate, Job: key, Status: string(status), Message: message})
}
