package core

import (
	"time"

	"github.com/dewarhq/dewar/task"
)

// Triggered says that the schedule of a job is due. The leader proposes it; a successor that
// does so again is refused, because Due identifies the run.
type Triggered struct {
	Job      Key       `json:"job"`
	Revision int       `json:"revision"` // the job's, whose schedule it is
	Due      time.Time `json:"due"`
	First    time.Time `json:"first,omitzero"` // if the job was due several times since the last event: the first of them
}

// CronControlled is a user's decision on the schedule of a job.
type CronControlled struct {
	Job    Key        `json:"job"`
	Action CronAction `json:"action"`
	Reason string     `json:"reason,omitempty"`
}

// CronAction is what a user may do with a schedule.
type CronAction string

const (
	CronStart  CronAction = "start"  // the job runs now, in addition to its schedule
	CronPause  CronAction = "pause"  // it is not due until …
	CronResume CronAction = "resume" // … this
)

// schedule gives a job its schedule, or another configuration. A run in progress goes on as
// it is.
func (f *fold) schedule(job Job, c Config) {
	next := Cron{After: f.now}
	if job.Cron != nil {
		next = *job.Cron
		if old := &job.Configs[job.Revision].Job; old.CronSchedule != c.Job.CronSchedule || old.CronTimezone != c.Job.CronTimezone || next.Held == CronKilled {
			next.pass(f.now) // what the new schedule has before is not due
		}
		if next.Held == CronKilled {
			next.Held = ""
		}
	}
	job.Revision = f.revise(&job, c)
	job.Newest = job.Revision
	if f.idle(&job) {
		f.fit(&job)
	}
	f.setCron(job, next)
}

// fit gives a job between its runs the number of instances that its configuration has.
func (f *fold) fit(job *Job) {
	was := job.Size
	job.Size = job.Configs[job.Revision].Job.Instances
	for i := range max(was, job.Size) {
		slot := Slot{job.Key, i}
		if i >= job.Size {
			f.touched = append(f.touched, slot)
		} else if f.Instances[slot] == nil {
			f.Instances[slot] = &Instance{Wanted: Scheduled}
		}
	}
}

// reschedule is update for a job with a schedule: its next run is as the new configuration
// says.
func (f *fold) reschedule(u *Updated) *Refusal {
	old := f.Jobs[KeyOf(&u.Job)]
	if len(u.Instances) > 0 {
		return refuse(Invalid, "the job %s has a cron_schedule, so its instances are updated together", KeyOf(&u.Job))
	}
	if old == nil || !old.Scheduled() {
		return f.create(&Created{Job: u.Job, Ports: u.Ports, Origin: u.Origin})
	}
	config := Config{Job: u.Job, Ports: u.Ports, At: f.now, By: f.by, Origin: u.Origin}
	next := *old
	next.Revision = f.revise(&next, config)
	if refusal := f.afford(old.Key, f.reserves(&next, nil)); refusal != nil {
		return refusal
	}
	f.schedule(*old, config)
	return nil
}

// trigger begins the run of a job that is due, as its policies say.
func (f *fold) trigger(t *Triggered) *Refusal {
	job := f.Jobs[t.Job]
	if job == nil || job.Cron == nil || job.Cron.Held != "" || job.Revision != t.Revision || !t.Due.After(job.Cron.After) {
		return refuse(Conflict, "the job %s is not due at %s any more", task.Quote(string(t.Job)), t.Due.Format(time.RFC3339))
	}
	c, run := *job.Cron, CronRun{Due: t.Due, First: t.First}
	c.After = t.Due
	if f.now.Sub(t.Due) > missedAfter {
		if job.Configs[job.Revision].Job.Misfire == task.MisfireSkip {
			run.Why = "no scheduler led at that time (misfire: skip)"
			c.note(&run)
			f.setCron(*job, c)
			return nil
		}
		run.Why = "late: no scheduler led at that time"
		c.Counts.Late++
	}
	f.setCron(*job, c)
	f.request(job.Key, run)
	return nil
}

// controlCron carries out a user's decision on a schedule.
func (f *fold) controlCron(e *CronControlled) *Refusal {
	job, _, refusal := f.find(e.Job, nil)
	if refusal != nil {
		return refusal
	}
	if job.Cron == nil {
		return refuse(Conflict, "the job %s has no cron_schedule", e.Job)
	}
	c := *job.Cron
	if c.Held == CronKilled && (e.Action == CronStart || e.Action == CronResume) { // it has given up its part of the quota
		again := *job
		again.Cron = &Cron{}
		if refusal := f.afford(e.Job, f.reserves(&again, nil)); refusal != nil {
			return refusal
		}
	}
	switch e.Action {
	case CronStart:
		switch policy := job.Configs[job.Revision].Job.CronCollision; {
		case f.idle(job):
		case policy == task.CollisionSkip:
			return refuse(Conflict, "the last run of %s goes on, and its cron_collision_policy is skip", e.Job)
		case policy == task.CollisionQueue && c.Waiting != nil:
			return refuse(Conflict, "the last run of %s goes on, and another one waits already", e.Job)
		}
		f.request(e.Job, CronRun{Due: f.now, Why: f.said("started", e.Reason)})
		return nil
	case CronPause:
		if c.Held != "" {
			return refuse(Conflict, "the schedule of %s is %s already", e.Job, c.Held)
		}
		c.Held = CronPaused
	case CronResume:
		if c.Held == "" {
			return refuse(Conflict, "the schedule of %s is not paused", e.Job)
		}
		c.Held = ""
		c.pass(f.now)
	default:
		return refuse(Invalid, "a schedule has no %s: it has start, pause and resume", task.Quote(string(e.Action)))
	}
	f.setCron(*job, c)
	return nil
}

// endCron ends the schedule of a job that a user kills.
func (f *fold) endCron(job *Job, why string, withRun bool) {
	c := *job.Cron
	c.Held = CronKilled
	if c.Waiting != nil {
		c.skip(why)
	}
	if withRun {
		c.interrupt(why)
	}
	f.setCron(*job, c)
	if f.jobs[job.Key] == nil { // no task of it is remembered
		f.forgetJob(job)
	}
}
