package fsm

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// Triggered records that a cron job is due. The leader proposes it. Due identifies the run, so
// a duplicate from a successor is rejected.
type Triggered struct {
	Job      Key       `json:"job"`
	Revision int       `json:"revision"` // the job revision that defines the schedule
	Due      time.Time `json:"due"`
	First    time.Time `json:"first,omitzero"` // the first due time, if there were several since the last event

	// UTCOffset is the offset of the job's time zone at Due, in seconds. It is nil for a job without a time zone.
	UTCOffset *int `json:"utc_offset,omitempty" since:"12"`
}

// CronControlled is a user's action on the schedule of a cron job.
type CronControlled struct {
	Job    Key        `json:"job"`
	Action CronAction `json:"action"`
	Reason string     `json:"reason,omitempty"`
}

// CronAction is an action on a cron schedule.
type CronAction string

const (
	CronStart  CronAction = "start"  // run now, in addition to the schedule
	CronPause  CronAction = "pause"  // suspend the schedule
	CronResume CronAction = "resume" // resume a suspended schedule
)

// setSchedule installs a new configuration for a cron job. A run in progress is not affected.
func (ap *applier) setSchedule(job Job, c Config) {
	next := Cron{After: ap.now}
	if job.Cron != nil {
		next = *job.Cron
		old := &job.Configs[job.Revision].Job
		hasNewSchedule := old.CronSchedule != c.Job.CronSchedule || old.CronTimezone != c.Job.CronTimezone
		if hasNewSchedule || next.Suspended == CronKilled {
			next.advanceTo(ap.now) // the new schedule does not apply retroactively
		}
		if next.Suspended == CronKilled {
			next.Suspended = ""
		}
	}
	job.Revision = ap.addRevision(&job, c)
	job.Newest = job.Revision
	if ap.IsIdle(&job) {
		ap.resizeCronJob(&job)
	}
	ap.setCron(job, next)
	if ap.Format >= RevisionsFormat {
		ap.pruneConfigs(job.Key)
	}
}

// resizeCronJob sets the size of an idle cron job to its configured number of instances.
func (ap *applier) resizeCronJob(job *Job) {
	oldSize := job.Size
	job.Size = job.Configs[job.Revision].Job.Instances
	for i := range max(oldSize, job.Size) {
		slot := Slot{job.Key, i}
		if i >= job.Size {
			ap.touched = append(ap.touched, slot)
		} else if ap.Instances[slot] == nil {
			ap.Instances[slot] = &Instance{Wanted: Scheduled}
		}
	}
}

// updateCronJob updates a cron job. The new configuration applies from the next run.
func (ap *applier) updateCronJob(u *Updated) *RejectedError {
	old := ap.Jobs[KeyOf(&u.Job)]
	if len(u.Instances) > 0 {
		return reject(Invalid, "cannot update individual instances of cron job %s", KeyOf(&u.Job))
	}
	if old == nil || !old.Scheduled() {
		return ap.create(&Created{
			Job: u.Job, Ports: u.Ports, Origin: u.Origin, EnvFileNames: u.EnvFileNames,
			Deployment: u.Deployment, PendingJobs: u.PendingJobs,
		})
	}
	config := u.config(ap)
	if ap.isConfigured(old, &config) {
		ap.unchanged = true
		return nil
	}
	next := *old
	next.Revision = ap.addRevision(&next, config)
	if rejection := ap.CheckQuota(old.Key, ap.ChargedQuota(&next, nil)); rejection != nil {
		return rejection
	}
	ap.setSchedule(*old, config)
	return nil
}

// triggerRun starts, queues or skips a run that is due, according to the job's policies.
func (ap *applier) triggerRun(t *Triggered) *RejectedError {
	job := ap.Jobs[t.Job]
	isScheduled := job != nil && job.Cron != nil && job.Cron.Suspended == ""
	if !isScheduled || job.Revision != t.Revision || !t.Due.After(job.Cron.After) {
		return reject(Conflict, "job %s is no longer due at %s", task.Quote(string(t.Job)), t.Due.Format(time.RFC3339))
	}
	c := *job.Cron
	run := CronRun{Due: t.Due, First: t.First}
	c.After = t.Due
	c.UTCOffset = t.UTCOffset
	c.Restored = time.Time{}
	if !t.Due.After(job.Cron.Restored) {
		run.Why = wording.CodeRunBeforeRestore.With()
		c.recordRun(&run)
		ap.setCron(*job, c)
		return nil
	}
	if ap.now.Sub(t.Due) > misfireThreshold {
		if job.Configs[job.Revision].Job.Misfire == task.MisfireSkip {
			run.Why = ap.message(wording.RunMissed)
			c.recordRun(&run)
			ap.setCron(*job, c)
			return nil
		}
		run.Why = ap.cronMessage(wording.CodeRunLate, wording.RunLate)
		c.Counts.Late++
	}
	ap.setCron(*job, c)
	ap.requestRun(job.Key, run, false)
	return nil
}

// controlCron applies a user's action to a cron schedule.
func (ap *applier) controlCron(e *CronControlled) *RejectedError {
	job, _, rejection := ap.findInstances(e.Job, nil)
	if rejection != nil {
		return rejection
	}
	if job.Cron == nil {
		return reject(Conflict, "job %s has no cron_schedule", e.Job)
	}
	c := *job.Cron
	if c.Suspended == CronKilled && (e.Action == CronStart || e.Action == CronResume) { // a killed job has released its quota
		resumed := *job
		resumed.Cron = &Cron{}
		if rejection := ap.CheckQuota(e.Job, ap.ChargedQuota(&resumed, nil)); rejection != nil {
			return rejection
		}
	}
	switch e.Action {
	case CronStart:
		switch policy := job.Configs[job.Revision].Job.CronCollision; {
		case ap.IsIdle(job), ap.isRunObsolete(job):
		case policy == task.CollisionSkip:
			return reject(Conflict, "a run of %s is still in progress, and its cron_collision_policy is skip", e.Job)
		case policy == task.CollisionQueue && c.Waiting != nil:
			return reject(Conflict, "a run of %s is still in progress, and another run is already queued", e.Job)
		}
		ap.requestRun(e.Job, CronRun{Due: ap.now, Why: ap.describeAction("started", e.Reason)}, true)
		return nil
	case CronPause:
		if c.Suspended != "" {
			return reject(Conflict, "the schedule of %s is already %s", e.Job, c.Suspended)
		}
		c.Suspended = CronPaused
	case CronResume:
		if c.Suspended == "" {
			return reject(Conflict, "the schedule of %s is not paused", e.Job)
		}
		c.Suspended = ""
		c.advanceTo(ap.now)
	default:
		return reject(Invalid, "invalid cron action %s: expected start, pause or resume", task.Quote(string(e.Action)))
	}
	ap.setCron(*job, c)
	return nil
}

// endCron cancels the schedule of a job that a user kills.
func (ap *applier) endCron(job *Job, reason string, withRun bool) {
	c := *job.Cron
	c.Suspended = CronKilled
	if c.Waiting != nil {
		c.skipWaiting(reason)
	}
	if withRun {
		c.markInterrupted(reason)
	}
	ap.setCron(*job, c)
	if ap.jobs[job.Key] == nil && !ap.outlastsTasks(job) { // the job has no tasks in its history
		ap.deleteJob(job)
	}
}
