package fsm

import (
	"cmp"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Updated starts a rolling update of a service, creating the job if it does not exist. Only
// instances whose tasks would differ are replaced. It supersedes a restart in progress.
type Updated struct {
	Job       task.Job `json:"job"` // as in Created
	Ports     []string `json:"ports,omitempty"`
	Instances []int    `json:"instances,omitempty"` // update only these, without resizing the job; empty means all
	Reason    string   `json:"reason,omitempty"`

	Origin *Origin `json:"origin,omitempty"`
	Note   []byte  `json:"note,omitempty"` // see Update

	// RevertsTo is the earlier revision of which Job is a copy. Job must have the current instance count.
	RevertsTo int `json:"reverts_to,omitempty" since:"3"`

	// CanaryIfReplacing omits the canary if the update only adds or removes instances.
	CanaryIfReplacing bool `json:"canary_if_replacing,omitempty" since:"5"`

	// Paced sets Update.Paced. It is false only in the logs of earlier releases.
	Paced bool `json:"stale,omitempty" since:"7"`

	// Empty leaves the service without instances, whatever Job specifies. It must have none now.
	Empty bool `json:"empty,omitempty" since:"7"`

	// Undo marks a revert that may change the instance count, and has no canary.
	Undo bool `json:"undo,omitempty" since:"7"`

	Deployment  string `json:"deployment,omitempty" since:"8"`    // see Created
	PendingJobs []int  `json:"pending_jobs,omitempty" since:"12"` // see DeploymentChange.Pending

	EnvFileNames []string `json:"env_file_names,omitzero" since:"12"` // see Config
}

// config returns the configuration that an update installs.
func (u *Updated) config(ap *applier) Config {
	size := u.Job.Instances
	if u.Empty {
		size = 0
	}
	change := ap.deploymentChange(KeyOf(&u.Job), u.Deployment, size, u.PendingJobs)
	if change != nil {
		change.Undo = u.Undo
	}
	return Config{
		Job: u.Job, Ports: u.Ports, At: ap.now, By: ap.by, Origin: u.Origin, RevertsTo: u.RevertsTo, Deployment: change,
		ComparesKeepLogs: ap.Format >= KeepLogsFormat, EnvFileNames: u.EnvFileNames, Undo: u.Undo && ap.Format >= CauseFormat,
	}
}

// UpdateControlled is a user's action on the update of a job.
type UpdateControlled struct {
	Job    Key    `json:"job"`
	Action Action `json:"action"`
	Reason string `json:"reason,omitempty"`

	Revision int `json:"revision,omitempty"` // apply only to the update with this target revision; 0 means any

	// Force resumes an update although canaries or other updated instances have failed.
	Force bool `json:"force,omitempty" since:"3"`

	Paced bool `json:"stale,omitempty" since:"7"` // see Updated
}

// startUpdate begins an update.
func (ap *applier) startUpdate(u *Updated) *RejectedError {
	key, rejection := ap.validateJob(&u.Job)
	if rejection := cmp.Or(rejection, ap.checkRevert(key, u)); rejection != nil {
		return rejection
	}
	if u.Job.CronSchedule != "" {
		return ap.updateCronJob(u)
	}
	old := ap.Jobs[key]
	var replaced *Job
	isExpiredCron := old != nil && old.Cron != nil && ap.IsExpired(old)
	if isExpiredCron && len(u.Instances) == 0 { // a new service takes its key
		replaced = old
		old = nil
	}
	wasBatch := old != nil && !old.Configs[old.Revision].Job.Service
	if !u.Job.Service || wasBatch {
		return reject(Invalid, "job %s is not a service, and only services can be updated; stop it and create it again", key)
	}
	job := Job{Key: key, Created: ap.now}
	next := Update{Status: RollingForward, To: u.Job.Instances, Note: u.Note, Paced: u.Paced}
	if old != nil {
		job = *old
		next.From = old.Size
		next.Served = ap.Format >= VerdictFormat && ap.ServingCount(key) > 0
		if u.Job.Everywhere {
			next.To = max(old.Size, 1)
		}
	}
	if u.Empty {
		next.To = 0
	}
	if len(u.Instances) > 0 {
		if _, _, rejection := ap.findInstances(key, u.Instances); rejection != nil {
			return rejection
		}
		if old.RunsEverywhere() != u.Job.Everywhere {
			return reject(Invalid, "cannot update individual instances of %s: the update changes to or from instances: all", key)
		}
		next.Partial = true
		next.To = next.From
	}
	job.Newest = ap.addRevision(&job, u.config(ap))
	next.Revision = job.Newest
	next.Order, next.Before = ap.planUpdate(&job, &next, u.Instances)
	next.Touched = len(next.Order)
	next.NoCanary = u.Undo || (u.CanaryIfReplacing && !slices.ContainsFunc(next.Order, next.replaces))
	if ap.changesNothing(old, &next, job.Configs[next.Revision]) {
		ap.skipUpdate(*old, u)
		return nil
	}
	if old == nil {
		job.Revision = next.Revision
	}
	if next.Touched > 0 {
		ap.touchRestartOverlaps(&job)
		job.Rolling = nil
		job.RestartFailure = nil
	}
	next.setStatus(ap, key, RollingForward, u.Reason)
	job.Update = &next
	job.Size = max(next.From, next.To)
	if rejection := ap.CheckQuota(key, ap.ChargedQuota(&job, nil)); rejection != nil {
		return rejection
	}
	if replaced != nil {
		ap.deleteJob(replaced)
	}
	ap.Jobs[key] = &job
	for i := next.From; i < next.To; i++ {
		inst := &Instance{Wanted: Stopped}
		if old := ap.Instances[Slot{key, i}]; old != nil { // its last task is still being killed
			inst.Task = old.Task
		}
		ap.Instances[Slot{key, i}] = inst
		ap.touched = append(ap.touched, Slot{key, i})
	}
	ap.delta.UpdatesBegun = append(ap.delta.UpdatesBegun, key)
	volumeRules{ap}.startReserving(key)
	ap.advanceUpdate(key)
	return nil
}

// planUpdate returns the instances that an update changes, in order: new, changed, then
// surplus. It also returns the revision to which a rollback would restore each instance.
func (ap *applier) planUpdate(job *Job, u *Update, only []int) (order []int, before []Before) {
	same := map[int]bool{} // by revision of an instance, whether its tasks would be the same
	isSame := func(revision int) bool {
		if _, known := same[revision]; !known {
			same[revision] = SameTasks(job.Configs[revision], job.Configs[u.Revision])
		}
		return same[revision]
	}
	selected := map[int]bool{}
	for _, i := range only {
		selected[i] = true
	}
	var changed, surplus []int
	for i := range max(u.From, u.To) {
		revision := 0
		if inst := ap.Instances[Slot{job.Key, i}]; i < u.From && inst.Wanted == Runs {
			revision = ap.rollbackRevision(Slot{job.Key, i})
		} else if i < u.From && inst.Wanted == Absent {
			revision = absentRevision
		}
		if len(before) == 0 || before[len(before)-1].Revision != revision {
			before = append(before, Before{i, revision})
		}
		switch {
		case len(only) > 0 && !selected[i]:
		case revision == absentRevision && job.Configs[u.Revision].Job.Everywhere:
		case u.Removes(i):
			surplus = append(surplus, i)
		case revision <= 0:
			order = append(order, i)
		case !isSame(revision), !isSame(ap.RunningRevision(Slot{job.Key, i})):
			changed = append(changed, i)
		}
	}
	return slices.Concat(order, changed, surplus), before
}

// checkNotUpdating returns an error if the job has an update in progress.
func (ap *applier) checkNotUpdating(key Key) *RejectedError {
	if job := ap.Jobs[key]; job != nil && job.Update != nil {
		return reject(Conflict, `an update of %s is in progress; wait for it to finish, or run "dewar update abort" or "dewar job rollback"`, key)
	}
	return nil
}

// controlUpdate applies a user's action to an update.
func (ap *applier) controlUpdate(c *UpdateControlled) *RejectedError {
	job, _, rejection := ap.findInstances(c.Job, nil)
	switch {
	case rejection != nil:
		return rejection
	case job.Update == nil:
		return reject(Conflict, "job %s has no update in progress", c.Job)
	case c.Revision != 0 && c.Revision != job.Update.Revision:
		return reject(Conflict, "the update of %s to revision %d has ended, and another update is in progress", c.Job, c.Revision)
	case !slices.Contains(Actions, c.Action):
		return reject(Invalid, "invalid update action %s: expected pause, resume, abort, rollback or pulse", task.Quote(string(c.Action)))
	case c.Force && c.Action != Resume:
		return reject(Invalid, "force applies only to resume, not to %s", c.Action)
	}
	ap.delta.HostLossControlled = job.Update.LosesHosts()
	status, allowed := updateTable[job.Update.Status][c.Action]
	switch {
	case !allowed:
		return reject(Conflict, "the update of %s is %s, which does not allow %s", c.Job, job.Update.Status, c.Action)
	case status == UpdateAborted:
		ap.endUpdate(c.Job, status, c.Reason)
		return nil
	case c.Action == Rollback:
		ap.rollBack(c.Job, c.Reason)
		return nil
	}
	next := *job.Update
	next.Paced = next.Paced || c.Paced
	if c.Force && status == RollingForward {
		ap.acceptFailures(job, &next)
	} else if c.Action == Resume {
		if rejection := ap.checkCanaries(job); rejection != nil {
			return rejection
		}
	}
	if c.Action == Pulse {
		if job.UpdateConfig().Pulse == 0 {
			return reject(Conflict, "the update of %s does not use pulses: its update_config has no pulse_interval", c.Job)
		}
		next.Pulsed = ap.now
	}
	if status != next.Status {
		next.setStatus(ap, c.Job, status, c.Reason)
	}
	ap.setUpdate(c.Job, &next)
	ap.advanceUpdate(c.Job)
	return nil
}
