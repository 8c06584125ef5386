package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/task"
)

// Before a host is taken out of service, its tasks must move elsewhere without taking any service
// down. But no job may block the maintenance forever, so a drain has a deadline, after which the
// remaining tasks are stopped regardless. This file has the events; the leader chooses when each
// task moves (leader/drain.go).

// Drain is the maintenance of a host. No new tasks are placed on the host until it is activated
// again.
type Drain struct {
	Host     string    `json:"host"`
	At       time.Time `json:"at"`
	By       string    `json:"by,omitempty"` // name of the user
	Reason   string    `json:"reason,omitempty"`
	Deadline time.Time `json:"deadline"`       // when tasks are stopped regardless of policy
	Until    time.Time `json:"until,omitzero"` // when the host is reactivated; zero means manually

	Announced bool `json:"announced,omitempty"` // announced by the Mesos master; ends when the host is offered without maintenance
}

// Drained starts the maintenance of hosts. For a host that a user has already drained, it
// changes only the fields that are set.
type Drained struct {
	Hosts          []string      `json:"hosts"`
	Timeout        task.Duration `json:"timeout"`         // from now to Drain.Deadline
	DefaultTimeout bool          `json:"usual,omitempty"` // Timeout is the default, so an existing deadline is kept
	Until          time.Time     `json:"until,omitzero"`
	Reason         string        `json:"reason,omitempty"`

	Announced bool `json:"announced,omitempty"`
}

// Activated ends the maintenance of hosts.
type Activated struct {
	Hosts []string `json:"hosts"`
}

// Moved replaces a task that runs on a draining host.
type Moved struct {
	Task      string `json:"task"`
	Permitted bool   `json:"permitted,omitempty"` // by the coordinator of its job
}

func (ap *applier) startDrain(d *Drained) *RejectedError {
	switch {
	case len(d.Hosts) == 0:
		return reject(Invalid, "no host specified")
	case d.Timeout < 0:
		return reject(Invalid, "invalid timeout %s: must not be negative", d.Timeout)
	case !d.Until.IsZero() && !d.Until.After(ap.now):
		return reject(Invalid, "the end of the maintenance (%s) is in the past", d.Until.Format(time.RFC3339))
	}
	makemap.IfNil(&ap.Drains)
	for _, host := range d.Hosts {
		if host == "" {
			return reject(Invalid, "host name must not be empty")
		}
	}
	for _, host := range d.Hosts {
		next := &Drain{Host: host, At: ap.now, By: ap.by, Reason: d.Reason, Deadline: ap.now.Add(time.Duration(d.Timeout)), Until: d.Until, Announced: d.Announced}
		if old := ap.Drains[host]; old != nil {
			next.At = old.At
			ended := !old.Until.IsZero() && !old.Until.After(ap.now)
			switch {
			case old.Announced || ended:
			case d.Announced: // a manual drain takes precedence
				next = old
			default:
				next.inherit(old, d)
			}
		}
		ap.Drains[host] = next
	}
	ap.drainsChanged(d.Hosts)
	return nil
}

// inherit copies from an earlier drain the fields that a later request leaves unset.
func (d *Drain) inherit(old *Drain, request *Drained) {
	d.By = old.By
	d.Reason = cmp.Or(request.Reason, old.Reason)
	if request.DefaultTimeout {
		d.Deadline = old.Deadline
	}
	if request.Until.IsZero() {
		d.Until = old.Until
	}
}

func (ap *applier) activate(a *Activated) *RejectedError {
	for _, host := range a.Hosts {
		if ap.Drains[host] == nil {
			return reject(Conflict, `host %s is not drained; run "dewar cluster drain" to list drained hosts`, task.Quote(host))
		}
	}
	for _, host := range a.Hosts {
		delete(ap.Drains, host)
	}
	ap.touchDrainingOverlaps()
	ap.drainsChanged(a.Hosts)
	return nil
}

func (ap *applier) drainsChanged(hosts []string) {
	ap.buildDrainIndex()
	for _, host := range hosts {
		ap.recordHostChange(host)
	}
	ap.delta.Drains = true
}

// buildDrainIndex rebuilds the index of tasks on draining hosts.
func (s *State) buildDrainIndex() {
	s.drainingTasks = map[Key][]taskRef{}
	s.drainingCount = map[string]int{}
	if len(s.Drains) == 0 {
		return
	}
	var draining []*Task
	for _, t := range s.Tasks {
		if s.Drains[t.Host] != nil {
			draining = append(draining, t)
		}
	}
	slices.SortFunc(draining, CompareAge) // so that each is appended to its job's list
	for _, t := range draining {
		s.indexDrainingTask(t, 1)
	}
}

// indexDrainingTask adds a task to the drain index (n = 1) or removes it (n = -1).
func (s *State) indexDrainingTask(t *Task, n int) {
	if s.Drains[t.Host] == nil || !t.Status.Active() {
		return
	}
	addCount(s.drainingCount, t.Host, n)
	s.drainingTasks[t.Job] = updateSorted(s.drainingTasks[t.Job], taskRef{number: t.Number, id: t.ID}, n)
	if len(s.drainingTasks[t.Job]) == 0 {
		delete(s.drainingTasks, t.Job)
	}
}

// moveTask replaces a task on a draining host. With overlap, the replacement starts first.
func (ap *applier) moveTask(m *Moved) *RejectedError {
	t := ap.Tasks[m.Task]
	if t == nil || !ap.NeedsMove(t, ap.now) {
		return reject(Conflict, "task %s no longer needs to be moved", task.Quote(m.Task))
	}
	job, inst := ap.Jobs[t.Job], ap.Instances[t.Slot()]
	forced := !ap.now.Before(ap.Drains[t.Host].Deadline)
	if rejection := ap.checkMoveFormat3(t, ap.now, m.Permitted); rejection != nil && !forced {
		return rejection
	}
	if !forced && ap.MovesWithOverlap(t) {
		ap.beginOverlap(t.Slot())
		return nil
	}
	_, removable := ap.CountPresent(job)
	isWantedTask := inst.Task == t.ID && inst.Wanted == Runs
	if job.RunsEverywhere() && isWantedTask && removable > 0 { // applyHostCount restarts it when the host returns
		next := *inst
		next.Wanted = Absent
		ap.Instances[t.Slot()] = &next
	}
	reason := ap.Drains[t.Host].KillReason()
	if ap.Config(t).HasStorage() {
		reason += "; the instance has storage there, so it stays down until the host is activated"
	}
	ap.killTasksFor(KillCause{Drain: true}, []*Task{t}, reason)
	return nil
}

// NeedsMove reports whether a task must be moved off a draining host. Before the deadline, it
// excludes tasks whose replacement is already starting, and unreachable tasks, which their
// partition_policy handles.
func (s *State) NeedsMove(t *Task, now time.Time) bool {
	d, inst := s.Drains[t.Host], s.Instances[t.Slot()]
	if d == nil || inst == nil || !t.Status.Active() || t.KillReason != "" {
		return false
	}
	if !now.Before(d.Deadline) {
		return true
	}
	hasReplacement := inst.Overlap && t.Number < inst.First
	return t.Status != TaskPartitioned && !hasReplacement
}

// isProtected reports whether a drain must take care not to interrupt t: it is listed, and is the
// newest task of a service's instance. A task of a job with instances: all is not protected in this
// way, because it has nowhere to move; it is the last to leave its host instead.
func (s *State) isProtected(t *Task) bool {
	return t.Listed() && s.Config(t).Job.Service && s.Instances[t.Slot()].Task == t.ID && !s.Jobs[t.Job].RunsEverywhere()
}

// MovesWithOverlap reports whether a drain or a restart starts the replacement of a task first.
func (s *State) MovesWithOverlap(t *Task) bool { return s.WantsOverlap(t) && !s.IsOnWatch(t.Slot()) }

func (s *State) WantsOverlap(t *Task) bool {
	return s.isProtected(t) && s.Jobs[t.Job].drainOverlaps() && !s.Config(t).HasStorage()
}

// IsOnWatch reports whether an update or an overlap is waiting for the newest task of an instance.
func (s *State) IsOnWatch(slot Slot) bool {
	inst := s.Instances[slot]
	return inst.Overlap || inst.IsInFlight()
}

// KillReason returns the reason recorded for the tasks that the drain stops.
func (d *Drain) KillReason() string {
	reason := "drained: " + d.Host + " is taken out of service"
	if d.By != "" {
		reason += " by " + d.By
	}
	if d.Reason != "" {
		reason += ": " + d.Reason
	}
	return reason
}
