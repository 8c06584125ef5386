package fsm

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Update is a rolling update of a service to a new revision. That revision also has the settings of
// the update (task.UpdateConfig). The rules are in update_rules.go.
//
// Order lists the instances to change, and Next divides it:
//
//	Order[:Next]   started: in flight, passed or failed
//	Order[Next:]   waiting: they await their turn
//
// A rollback reuses the same Update. It replaces Order by the started and skipped instances, and
// resets Next and the counts of instances. Revision remains the revision that is being removed;
// TargetRevision returns the one that an instance should get.
type Update struct {
	Revision int          `json:"revision"` // the target revision
	Status   UpdateStatus `json:"status"`
	Steps    []UpdateStep `json:"steps"`              // the oldest first
	Failures []Failure    `json:"failures,omitempty"` // the first ones, the oldest first
	Touched  int          `json:"touched"`            // number of instances that the update changes

	Order    []int `json:"order,omitempty"` // the instances to change, in order; nil once the update has ended
	Next     int   `json:"next"`            // index in Order of the next one
	InFlight int   `json:"flight"`          // number of started instances that have neither succeeded nor failed
	Failed   int   `json:"failed"`          // number of instances that have failed

	// Batch is the number of the current batch, from 0. Canaries are batch 0. A rollback counts
	// down again.
	Batch int `json:"batch"`

	Begun  int       `json:"begun"`           // number of started instances in this batch
	Pulsed time.Time `json:"pulsed,omitzero"` // time of the last pulse

	// Accepted is the number of failed instances that a forced resume has excused.
	Accepted int `json:"accepted,omitempty" since:"3"`

	// Awaiting is set, in format 3, while the next instance requires the permission of the job's coordinator.
	Awaiting bool `json:"awaiting,omitempty" since:"3"`

	// Unchanged marks the record of an update that changed nothing. Revision is an existing one.
	Unchanged bool `json:"unchanged,omitempty" since:"3"`

	// NoCanary overrides the canary setting; see Updated.CanaryIfReplacing and Updated.Undo.
	NoCanary bool `json:"no_canary,omitempty" since:"5"`

	// Reserving is set while no instance may be stopped, because an increase of its reservation is
	// pending; see volume_update.go.
	Reserving bool `json:"reserving,omitempty" since:"3"`

	// Skipped lists the instances that the update does not wait for, because they cannot
	// run. They have left Order, and their next task has the target revision.
	Skipped []int `json:"skipped,omitempty" since:"4"`

	// NoCapacity is the subset of Skipped that fits on no host. These return to Order if they are
	// placed before the update ends.
	NoCapacity []int `json:"unplaced,omitempty" since:"5"`

	// Paced leaves the choice of instances to the leader. Every new update has it. One from the log of an
	// earlier release may begin without it; see update_unpaced.go.
	Paced bool `json:"paced,omitempty" since:"5"`

	// Served is true if an instance served when the update began; see update_verdict.go.
	Served bool `json:"served,omitempty" since:"9"`

	// Extensions is how often a pending instance has got another start_timeout instead of being removed
	// as surplus, less the removals that have followed; see update_surplus.go.
	Extensions int `json:"extensions,omitempty" since:"9"`

	// Unneeded is the last HostsCounted.Unneeded, less the removals that it has allowed.
	Unneeded int `json:"unneeded,omitempty" since:"9"`

	// HoldsCanceled is true if the update was aborted or has failed while instances were held; see update_held.go.
	// Nothing reads it, but stored states have it.
	HoldsCanceled bool `json:"holds_canceled,omitempty" since:"9"`

	// LostHosts are the hosts whose loss counts against the revision; see update_lost_hosts.go.
	LostHosts []HostLoss `json:"lost_hosts,omitempty" since:"7"`

	// Outage is the time of the last sign that hosts are failing for another reason: a new session,
	// or the loss of a host that is not suspect. It is zero if there was none.
	Outage time.Time `json:"outage,omitzero" since:"7"`

	Blocked time.Time `json:"blocked,omitzero"` // up to format 3, when the sla_policy blocked the update with no instance in flight; zero if not blocked

	Partial bool     `json:"some,omitempty"`   // a user selected the instances; the others keep their configuration
	From    int      `json:"from"`             // number of instances before the update; 0 for a new job
	To      int      `json:"to"`               // number of instances after it
	Before  []Before `json:"before,omitempty"` // the previous revision of each instance; nil once the update has ended

	Note []byte `json:"note,omitempty"` // opaque data for Aurora clients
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
	RolledForward  UpdateStatus = "ROLLED_FORWARD" // all instances have the new configuration
	RolledBack     UpdateStatus = "ROLLED_BACK"    // all instances have their previous configuration
	UpdateAborted  UpdateStatus = "ABORTED"        // aborted by a user; instances are left as they are
	UpdateFailed   UpdateStatus = "FAILED"         // too many instances failed; instances are left as they are
)

// Action is an operation on an update. Users may request all but AwaitPulse.
type Action string

const (
	Pause      Action = "pause"
	Resume     Action = "resume"
	Abort      Action = "abort"
	Rollback   Action = "rollback"
	Pulse      Action = "pulse"
	AwaitPulse Action = "hold" // no pulse arrived in time
)

// Actions lists the actions that users may request.
var Actions = []Action{Pause, Resume, Abort, Rollback, Pulse}

// updateTable defines the status transitions of an update.
var updateTable = map[UpdateStatus]map[Action]UpdateStatus{
	RollingForward: {Pause: ForwardPaused, Abort: UpdateAborted, Rollback: RollingBack, Pulse: RollingForward, AwaitPulse: ForwardWaits},
	ForwardPaused:  {Resume: RollingForward, Abort: UpdateAborted, Rollback: RollingBack, Pulse: ForwardPaused},
	ForwardWaits:   {Pause: ForwardPaused, Abort: UpdateAborted, Rollback: RollingBack, Pulse: RollingForward},
	RollingBack:    {Pause: BackPaused, Abort: UpdateAborted, Pulse: RollingBack, AwaitPulse: BackWaits},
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

// Failure describes the failure of an instance during an update.
type Failure struct {
	At       time.Time `json:"at"`
	Instance int       `json:"instance"`
	Task     string    `json:"task"`
	Message  string    `json:"message"`
	Stderr   string    `json:"stderr,omitempty"`
}

// Before is the revision that a range of instances had before an update.
type Before struct {
	First    int `json:"first"`    // the range ends before the First of the next one
	Revision int `json:"revision"` // 0: they did not run; absentRevision: they were Absent
}

const absentRevision = -1

const (
	maxRecordedFailures = 20 // per update
	maxPastUpdates      = 10 // per job
)

// UpdateConfig returns the settings of the job's update in progress, or else its current ones.
func (j *Job) UpdateConfig() task.UpdateConfig {
	c := task.DefaultUpdateConfig()
	if own := j.LatestConfig().Job.Update; own != nil {
		c = *own
	}
	if j.Update != nil && j.Update.NoCanary {
		c.Canary = 0
	}
	return c
}

// Older returns an active task of an instance that also has a newer task, or nil. Such a task
// is either being replaced by an update with overlap, or has come back and is being killed. If the
// instance has both, the result is the former.
func (s *State) Older(slot Slot) *Task {
	if t := s.Predecessor(slot); t != nil && t.ID != s.Instances[slot].Task {
		return t
	}
	if tasks := s.ActiveTasksOf(slot); len(tasks) > 0 && tasks[0].ID != s.Instances[slot].Task {
		return tasks[0]
	}
	return nil
}

// IsRollingBack reports whether an update is rolling back, even if it is paused.
func (u *Update) IsRollingBack() bool {
	return u.Status == RollingBack || u.Status == BackPaused || u.Status == BackWaits
}

// IsRolling reports whether an update is moving forward or back, and neither paused nor awaiting a pulse.
func (u *Update) IsRolling() bool { return u.Status == RollingForward || u.Status == RollingBack }

// Started returns the instances that are in flight, have passed or have failed.
func (u *Update) Started() []int { return u.Order[:u.Next] }

// Waiting returns the instances that await their turn.
func (u *Update) Waiting() []int { return u.Order[u.Next:] }

func (u *Update) HasWaiting() bool { return u.Next < len(u.Order) }

// Removes reports whether an instance is beyond the new size of the job. A rollback adds it again.
func (u *Update) Removes(instance int) bool { return instance >= u.To }

// GivesRevisionToAny reports whether Order has an instance that the update does not remove.
func (u *Update) GivesRevisionToAny() bool {
	return slices.ContainsFunc(u.Order, func(i int) bool { return !u.Removes(i) })
}

// HasUnexcusedFailures reports whether an instance has failed since the last forced resume.
func (u *Update) HasUnexcusedFailures() bool { return u.Failed > u.Accepted }

// HasFailed reports whether an instance has more failures than the job's update allows.
func (j *Job) HasFailed(inst *Instance) bool {
	return inst.Failures > j.UpdateConfig().MaxPerInstanceFailures
}

// PreviousRevision returns the revision that an instance had before the update; see Before.Revision.
func (u *Update) PreviousRevision(instance int) int {
	i, found := slices.BinarySearchFunc(u.Before, instance, func(b Before, i int) int { return b.First - i })
	if !found {
		i--
	}
	return u.Before[i].Revision
}

// setStatus changes the status of a job's update. The elements of Steps are never changed.
func (u *Update) setStatus(ap *applier, key Key, status UpdateStatus, message string) {
	u.Status = status
	u.Blocked = time.Time{}
	u.Steps = append(slices.Clip(u.Steps), UpdateStep{ap.now, ap.by, status, message})
	ap.changes = append(ap.changes, Change{About: AboutUpdate, Job: key, Status: string(status), Message: message})
	ap.delta.UpdateStatuses = append(ap.delta.UpdateStatuses, key)
}

// Allows reports whether an action is possible in the update's status.
func (u *Update) Allows(a Action) bool { return updateTable[u.Status][a] != "" }
