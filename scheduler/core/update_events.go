package core

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Updated brings a service to another configuration, as that says. If the job does not
// exist, it is created in the same way. Only instances whose tasks would differ are
// replaced. It replaces a restart that is in progress.
type Updated struct {
	Job       task.Job `json:"job"` // as in Created
	Ports     []string `json:"ports,omitempty"`
	Instances []int    `json:"instances,omitempty"` // only these are changed, and their number stays; empty means all
	Reason    string   `json:"reason,omitempty"`

	Origin *Origin `json:"origin,omitempty"`
	Note   []byte  `json:"note,omitempty"` // see Update
}

// UpdateControlled is a user's decision on the update of a job.
type UpdateControlled struct {
	Job    Key    `json:"job"`
	Action Action `json:"action"`
	Reason string `json:"reason,omitempty"`

	Revision int `json:"revision,omitempty"` // it is only for the update that leads to this; 0: for any
}

// update begins an update.
func (f *fold) update(u *Updated) *Refusal {
	key, refusal := f.creatable(&u.Job)
	if refusal != nil {
		return refusal
	}
	if u.Job.CronSchedule != "" {
		return f.reschedule(u)
	}
	old := f.Jobs[key]
	if !u.Job.Service || old != nil && !old.Configs[old.Revision].Job.Service {
		return refuse(Invalid, "the job %s is no service, and only services can be updated: kill it, and create it anew", key)
	}
	job, next := Job{Key: key, Created: f.now}, Update{Status: RollingForward, To: u.Job.Instances, Note: u.Note}
	if old != nil {
		job, next.From = *old, old.Size
		if u.Job.Everywhere {
			next.To = old.Size
		}
	}
	if len(u.Instances) > 0 {
		if _, _, refusal := f.find(key, u.Instances); refusal != nil {
			return refusal
		}
		if old.everywhere() != u.Job.Everywhere {
			return refuse(Invalid, "the job %s runs on every machine only before or after this update (instances: all), so all of its instances are updated together", key)
		}
		next.Some, next.To = true, next.From
	}
	job.Newest = f.revise(&job, Config{Job: u.Job, Ports: u.Ports, At: f.now, By: f.by, Origin: u.Origin})
	next.Revision = job.Newest
	next.Order, next.Before = f.plan(&job, &next, u.Instances)
	next.Touched = len(next.Order)
	if old == nil {
		job.Revision = next.Revision
	}
	if next.Touched > 0 {
		job.Rolling = nil
	}
	next.step(f, key, RollingForward, u.Reason)
	job.Update, job.Size = &next, max(next.From, next.To)
	if refusal := f.afford(key, f.reserves(&job, nil)); refusal != nil {
		return refusal
	}
	f.Jobs[key] = &job
	for i := next.From; i < next.To; i++ {
		inst := &Instance{Wanted: Stopped}
		if old := f.Instances[Slot{key, i}]; old != nil { // its last task is still being killed
			inst.Task = old.Task
		}
		f.Instances[Slot{key, i}] = inst
		f.touched = append(f.touched, Slot{key, i})
	}
	f.advance(key)
	return nil
}

// plan returns the instances that an update changes: first new ones, then those whose
// tasks differ, and then those that are too many. It also returns what all of them are.
func (f *fold) plan(job *Job, u *Update, only []int) (order []int, before []Before) {
	same := map[int]bool{} // by revision, whether its tasks would be the same
	for revision, c := range job.Configs {
		same[revision] = SameTasks(c, job.Configs[u.Revision])
	}
	var changed, surplus []int
	for i := range max(u.From, u.To) {
		revision := 0
		if inst := f.Instances[Slot{job.Key, i}]; i < u.From && inst.Wanted == Runs {
			revision = job.revisionOf(inst)
		} else if i < u.From && inst.Wanted == Absent {
			revision = withoutMachine
		}
		if len(before) == 0 || before[len(before)-1].Revision != revision {
			before = append(before, Before{i, revision})
		}
		switch {
		case len(only) > 0 && !slices.Contains(only, i):
		case revision == withoutMachine && job.Configs[u.Revision].Job.Everywhere:
		case i >= u.To:
			surplus = append(surplus, i)
		case revision <= 0:
			order = append(order, i)
		case !same[revision]:
			changed = append(changed, i)
		}
	}
	return slices.Concat(order, changed, surplus), before
}

// SameTasks reports whether the tasks of two configurations are the same.
func SameTasks(a, b *Config) bool {
	only := func(j task.Job) task.Job {
		j.Instances, j.Contact, j.Update, j.SLA = 0, "", nil, nil
		return j
	}
	if a.Origin != nil && b.Origin != nil && a.Origin.Version != b.Origin.Version {
		return false
	}
	return a == b || len(task.DiffJobs(only(a.Job), only(b.Job))) == 0
}

// notUpdating refuses what cannot be done during an update.
func (f *fold) notUpdating(key Key) *Refusal {
	if job := f.Jobs[key]; job != nil && job.Update != nil {
		return refuse(Conflict, "the job %s is being updated: wait until it is done, or end that with dewar update abort or rollback", key)
	}
	return nil
}

// control carries out a user's decision on an update.
func (f *fold) control(c *UpdateControlled) *Refusal {
	job, _, refusal := f.find(c.Job, nil)
	switch {
	case refusal != nil:
		return refusal
	case job.Update == nil:
		return refuse(Conflict, "the job %s is not being updated", c.Job)
	case c.Revision != 0 && c.Revision != job.Update.Revision:
		return refuse(Conflict, "the update of %s to revision %d is over, and another one is in progress", c.Job, c.Revision)
	case !slices.Contains(Actions, c.Action):
		return refuse(Invalid, "an update has no %s: it has %v", task.Quote(string(c.Action)), Actions)
	}
	status, fits := updateTable[job.Update.Status][c.Action]
	switch {
	case !fits:
		return refuse(Conflict, "the update of %s is %s, to which %s does not fit", c.Job, job.Update.Status, c.Action)
	case status == UpdateAborted:
		f.endUpdate(c.Job, status, c.Reason)
		return nil
	case c.Action == Rollback:
		f.rollBack(c.Job, c.Reason)
		return nil
	}
	next := *job.Update
	if c.Action == Pulse {
		if job.settings().Pulse == 0 {
			return refuse(Conflict, "the update of %s needs no pulse: its update_config has no pulse_interval", c.Job)
		}
		next.Pulsed = f.now
	}
	if status != next.Status {
		next.step(f, c.Job, status, c.Reason)
	}
	f.setUpdate(c.Job, &next)
	f.advance(c.Job)
	return nil
}
