package core

import (
	"cmp"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Drain is the maintenance of a machine. No task is placed there, and those that run there
// are replaced elsewhere, as many at a time as the sla_policy of their job allows. The leader
// says when it is a task's turn (drain_leader.go).
type Drain struct {
	Host     string    `json:"host"`
	At       time.Time `json:"at"`
	By       string    `json:"by,omitempty"` // name of the user
	Reason   string    `json:"reason,omitempty"`
	Deadline time.Time `json:"deadline"`       // from then on tasks are ended whatever the policies say
	Until    time.Time `json:"until,omitzero"` // when the machine is used again; zero: when a user says so

	Announced bool `json:"announced,omitempty"` // by the Mesos master, and over when that offers the machine without it
}

// Drained begins the maintenance of machines. For one that a user has drained already, it changes
// only what it says.
type Drained struct {
	Hosts   []string      `json:"hosts"`
	Timeout task.Duration `json:"timeout"`         // from now to Drain.Deadline
	Usual   bool          `json:"usual,omitempty"` // Timeout is the default: a deadline that is there stays
	Until   time.Time     `json:"until,omitzero"`
	Reason  string        `json:"reason,omitempty"`

	Announced bool `json:"announced,omitempty"`
}

// Activated ends the maintenance of machines.
type Activated struct {
	Hosts []string `json:"hosts"`
}

// Moved replaces the task of an instance whose machine is drained.
type Moved struct {
	Task      string `json:"task"`
	Permitted bool   `json:"permitted,omitempty"` // by the coordinator of its job
}

func (f *fold) drain(d *Drained) *Refusal {
	switch {
	case len(d.Hosts) == 0:
		return refuse(Invalid, "no machine is named")
	case d.Timeout < 0:
		return refuse(Invalid, "the timeout is %s: it cannot be negative", d.Timeout)
	case !d.Until.IsZero() && !d.Until.After(f.now):
		return refuse(Invalid, "the maintenance would be over at %s already", d.Until.Format(time.RFC3339))
	}
	made(&f.Drains)
	for _, host := range d.Hosts {
		if host == "" {
			return refuse(Invalid, "a machine has no name")
		}
	}
	for _, host := range d.Hosts {
		next := &Drain{Host: host, At: f.now, By: f.by, Reason: d.Reason, Deadline: f.now.Add(time.Duration(d.Timeout)), Until: d.Until, Announced: d.Announced}
		if old := f.Drains[host]; old != nil {
			next.At = old.At
			ended := !old.Until.IsZero() && !old.Until.After(f.now)
			switch {
			case old.Announced || ended:
			case d.Announced: // a user says when this one is over
				next = old
			default:
				next.keep(old, d)
			}
		}
		f.Drains[host] = next
	}
	f.drainsChanged(d.Hosts)
	return nil
}

// keep takes from an earlier request what a later one does not say.
func (d *Drain) keep(old *Drain, said *Drained) {
	d.By, d.Reason = old.By, cmp.Or(said.Reason, old.Reason)
	if said.Usual {
		d.Deadline = old.Deadline
	}
	if said.Until.IsZero() {
		d.Until = old.Until
	}
}

func (f *fold) activate(a *Activated) *Refusal {
	for _, host := range a.Hosts {
		if f.Drains[host] == nil {
			return refuse(Conflict, "the machine %s is not being drained: dewar cluster drain lists those that are", task.Quote(host))
		}
	}
	for _, host := range a.Hosts {
		delete(f.Drains, host)
	}
	f.drainsChanged(a.Hosts)
	return nil
}

func (f *fold) drainsChanged(hosts []string) {
	f.findLeaving()
	for _, host := range hosts {
		f.machineChanged(host)
	}
	if f.leader != nil {
		f.leader.closeDrained()
	}
}

// findLeaving builds the index of the tasks on machines that are drained.
func (s *State) findLeaving() {
	s.leaving, s.staying = map[Key][]mark{}, map[string]int{}
	if len(s.Drains) == 0 {
		return
	}
	for _, t := range s.Tasks {
		s.countLeaving(t, 1)
	}
}

// countLeaving adds a task to that index (n = 1) or removes it (n = -1).
func (s *State) countLeaving(t *Task, n int) {
	if s.Drains[t.Host] == nil || !t.Status.Active() {
		return
	}
	add(s.staying, t.Host, n)
	if s.leaving[t.Job] = order(s.leaving[t.Job], mark{number: t.Number, id: t.ID}, n); len(s.leaving[t.Job]) == 0 {
		delete(s.leaving, t.Job)
	}
}

// move replaces a task whose machine is drained. With overlap, its replacement runs first.
func (f *fold) move(m *Moved) *Refusal {
	t := f.Tasks[m.Task]
	if t == nil || !f.leaves(t, f.now) {
		return refuse(Conflict, "the task %s need not be moved any more", task.Quote(m.Task))
	}
	job, inst := f.Jobs[t.Job], f.Instances[t.Slot()]
	forced := !f.now.Before(f.Drains[t.Host].Deadline)
	if !forced && f.protected(t) && f.spare(job, f.now) < 1 {
		return refuse(Conflict, "too few instances of %s serve: %s cannot be moved yet", t.Job, t.ID)
	}
	if !forced && f.protected(t) && job.sla().Coordinator != "" && !m.Permitted {
		return refuse(Conflict, "the coordinator of %s has not permitted to move %s", t.Job, t.ID)
	}
	update := job.policies().Job.Update
	if !forced && f.protected(t) && update != nil && update.Overlap && !inst.Overlap && inst.Updating.IsZero() {
		next := *inst
		next.Overlap, next.First = true, f.Made+1
		f.Instances[t.Slot()] = &next
		f.touched = append(f.touched, t.Slot())
		return nil
	}
	if _, free := f.present(job); job.everywhere() && inst.Task == t.ID && inst.Wanted == Runs && free > 0 { // cover starts it again when the machine is back
		next := *inst
		next.Wanted = Absent
		f.Instances[t.Slot()] = &next
	}
	f.end([]*Task{t}, f.Drains[t.Host].why())
	return nil
}

// leaves reports whether a task on a machine that is drained is to be moved. Before the
// deadline one whose replacement is on its way is left alone, and one that cannot be reached is
// left to its partition_policy.
func (s *State) leaves(t *Task, now time.Time) bool {
	d, inst := s.Drains[t.Host], s.Instances[t.Slot()]
	if d == nil || inst == nil || !t.Status.Active() || t.Status == TaskKilling {
		return false
	}
	return !now.Before(d.Deadline) || t.Status != TaskPartitioned && (!inst.Overlap || t.Number >= inst.First)
}

// serves reports whether a policy counts the task: it is the newest one of a service's
// instance, and serves.
func (s *State) serves(t *Task) bool {
	return t.Serves() && s.Config(t).Job.Service && s.Instances[t.Slot()].Task == t.ID
}

// over returns when the maintenance ends by itself; zero: never. If the Mesos master has not said
// how long it takes, and does not offer the machine again, that is forgotten with the last
// tasks that were there.
func (d *Drain) over() time.Time {
	if d.Announced && d.Until.IsZero() {
		return d.At.Add(longestHistory)
	}
	return d.Until
}

// protected reports whether a policy says when the task may leave its machine. One of a job that
// runs on every machine has no other place: it goes last.
func (s *State) protected(t *Task) bool { return s.serves(t) && !s.Jobs[t.Job].everywhere() }

// why returns why tasks leave the machine.
func (d *Drain) why() string {
	why := "drained: " + d.Host + " is taken out of service"
	if d.By != "" {
		why += " by " + d.By
	}
	if d.Reason != "" {
		why += ": " + d.Reason
	}
	return why
}
