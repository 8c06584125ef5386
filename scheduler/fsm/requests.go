package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/task"
)

// MaxInstances is the maximum number of instances of a job.
const MaxInstances = task.MaxInstances

// create creates a job, or revises an existing job that has no wanted instances.
func (ap *applier) create(c *Created) *RejectedError {
	key, rejection := ap.validateJob(&c.Job)
	if rejection != nil {
		return rejection
	}
	job := Job{Key: key, Created: ap.now}
	if old := ap.Jobs[key]; old != nil {
		if old.Scheduled() {
			return reject(Exists, "cron job %s already exists", key)
		}
		for i := range old.Size {
			if ap.Instances[Slot{key, i}].Wanted == Runs {
				return reject(Exists, "job %s already exists, and instance %d is active", key, i)
			}
		}
		job = *old
		job.Scale = nil
		job.RestartFailure = nil
	}
	config := Config{Job: c.Job, Ports: c.Ports, At: ap.now, By: ap.by, Origin: c.Origin, OneOff: c.OneOff, EnvFileNames: c.EnvFileNames}
	config.Deployment = ap.deploymentChange(key, c.Deployment, c.Job.Instances, c.PendingJobs)
	if rejection := ap.CheckQuota(key, QuotaUsage(&config).Times(c.Job.Instances)); rejection != nil {
		return rejection
	}
	if c.Job.CronSchedule != "" {
		if ap.Format >= AbsentFormat {
			for _, slot := range ap.absentSlots(&job) {
				ap.stopAbsent(slot)
			}
		}
		ap.setSchedule(job, config)
		return nil
	}
	job.Revision = ap.addRevision(&job, config)
	job.Cron = nil
	ap.resize(job, c.Job.Instances, 0)
	return nil
}

// validateJob returns the key of a submitted job. It rejects a job that is invalid or is being
// updated.
func (ap *applier) validateJob(j *task.Job) (Key, *RejectedError) {
	key := KeyOf(j)
	if parts := strings.Split(string(key), "/"); len(parts) != 3 || slices.Contains(parts, "") {
		return key, reject(Invalid, "invalid job key %s: expected ROLE/ENVIRONMENT/NAME", task.Quote(string(key)))
	}
	if rejection := validateSize(j.Instances); rejection != nil {
		return key, rejection
	}
	return key, cmp.Or(ap.checkNotUpdating(key), volumeRules{ap}.checkSizes(j))
}

// addRevision adds a configuration to a job, and returns its revision.
func (ap *applier) addRevision(job *Job, c Config) int {
	revision := max(job.Revision, job.Newest) + 1
	job.Configs = maps.Clone(job.Configs)
	makemap.IfNil(&job.Configs)
	job.Configs[revision] = &c
	return revision
}

// scale changes how many instances a job has.
func (ap *applier) scale(s *Scaled) *RejectedError {
	job, _, rejection := ap.findInstances(s.Job, nil)
	if rejection == nil && (s.Instances != 0 || ap.Format < ExpiredJobFormat) {
		rejection = validateSize(s.Instances)
	}
	if rejection := cmp.Or(rejection, ap.checkNotUpdating(s.Job)); rejection != nil {
		return rejection
	}
	if job.Cron != nil {
		return reject(Conflict, `cannot scale cron job %s; change instances in the job file and run "dewar job update"`, s.Job)
	}
	if job.RunsEverywhere() {
		return reject(Conflict, `cannot scale job %s, which runs on every host (instances: all); change the job file and run "dewar job update"`, s.Job)
	}
	if s.Copies != nil {
		return ap.addCopies(job, s.Copies, s.Instances)
	}
	if more := s.Instances - job.Size; more > 0 {
		if rejection := ap.CheckQuota(s.Job, ap.ChargedQuota(job, nil).Plus(QuotaUsage(job.Configs[job.Revision]).Times(more))); rejection != nil {
			return rejection
		}
	}
	scaled := ap.withManualScale(job, s.Instances)
	scaled.DeleteWhenExpired = false
	ap.resize(scaled, s.Instances, job.Size)
	return nil
}

// addCopies scales a job to the given number of instances by copying an existing instance.
func (ap *applier) addCopies(job *Job, c *Copies, to int) *RejectedError {
	model := ap.Instances[Slot{job.Key, c.Of}]
	inRange := c.Of < c.First && c.First <= job.Size && c.First < to
	valid := inRange && model != nil && model.Wanted == Runs
	for i := c.First; valid && i < job.Size; i++ {
		valid = ap.Instances[Slot{job.Key, i}].Wanted != Runs
	}
	if !valid {
		return reject(Conflict, "the instances of %s changed concurrently; check them and try again", job.Key)
	}
	if rejection := ap.CheckQuota(job.Key, ap.ChargedQuota(job, nil).Plus(QuotaUsage(job.Configs[job.RevisionOf(model)]).Times(to-c.First))); rejection != nil {
		return rejection
	}
	ap.resize(ap.withManualScale(job, to), to, to)
	for i := c.First; i < to; i++ {
		ap.startInstance(Slot{job.Key, i}, model.Revision)
	}
	return nil
}

func validateSize(instances int) *RejectedError {
	if instances < 1 || instances > MaxInstances {
		return reject(Invalid, "invalid instance count %d: expected 1 to %d", instances, MaxInstances)
	}
	return nil
}

// resize stores a job with a new number of instances. Instances from firstNew on are started,
// whatever their previous state.
func (ap *applier) resize(job Job, to, firstNew int) {
	oldSize := job.Size
	job.Size = to
	ap.Jobs[job.Key] = &job
	for i := min(firstNew, to); i < max(oldSize, to); i++ {
		if slot := (Slot{job.Key, i}); i < to {
			ap.startInstance(slot, 0)
		} else {
			ap.touched = append(ap.touched, slot)
		}
	}
}

// startInstance marks an instance as wanted and clears its failures. settle then makes a new task
// for it, of the given revision; 0 means the job's revision.
func (ap *applier) startInstance(slot Slot, revision int) {
	inst := &Instance{Wanted: Runs, First: ap.TasksCreated + 1, Revision: revision}
	if old := ap.Instances[slot]; old != nil {
		inst.Task = old.Task
		if ap.keepsFailedOn(ap.Jobs[slot.Job].LatestConfig()) {
			inst.FailedOn = old.FailedOn
		}
	}
	ap.Instances[slot] = inst
	ap.touched = append(ap.touched, slot)
}

// kill stops instances until they are restarted. Killing a whole job also aborts its update and
// ends its cron schedule. With Now, kill also accepts instances that a scale-down has removed and
// that are still stopping.
func (ap *applier) kill(k *Killed) *RejectedError {
	existing := slices.DeleteFunc(slices.Clone(k.Instances), func(i int) bool { return k.Now && ap.isBeingRemoved(Slot{k.Job, i}) })
	if len(existing) == 0 && len(k.Instances) > 0 {
		ap.markKillNow(k.Job, k.Instances)
		return nil
	}
	job, slots, rejection := ap.findInstances(k.Job, existing)
	if rejection == nil && len(k.Instances) > 0 {
		rejection = ap.checkNotUpdating(k.Job)
	}
	if rejection != nil {
		return rejection
	}
	if ap.Format >= ExpiredJobFormat {
		killed := *job
		killed.DeleteWhenExpired = k.DeleteWhenExpired || k.OnlySchedule
		job = &killed
		ap.Jobs[k.Job] = job
	}
	if k.OnlySchedule {
		if job.Cron != nil {
			ap.endCron(job, ap.describeAction("descheduled", k.Reason), false)
		}
		return nil
	}
	if job.Update != nil {
		if ap.Format >= StopUndoFormat {
			ap.restoreRevisions(job)
		}
		ap.endUpdate(k.Job, UpdateAborted, ap.describeAction("killed", k.Reason))
		// The update was creating the job, which had no task yet and has been deleted.
		if ap.Jobs[k.Job] == nil {
			return nil
		}
		_, slots, _ = ap.findInstances(k.Job, nil) // endUpdate may have started Absent instances
	}
	if job := ap.Jobs[k.Job]; job.Cron != nil && len(k.Instances) == 0 {
		ap.endCron(job, ap.describeAction("killed", k.Reason), true)
		// The job has no tasks, so there is no run to stop.
		if ap.jobs[k.Job] == nil {
			return nil
		}
	}
	if job := *ap.Jobs[k.Job]; job.RestartFailure != nil && len(k.Instances) == 0 {
		job.RestartFailure = nil
		ap.Jobs[k.Job] = &job
	}
	if k.Now {
		ap.markKillNow(k.Job, k.Instances)
	}
	for _, slot := range slots {
		inst := *ap.Instances[slot]
		inst.Wanted = Stopped
		inst.Fallback = nil
		ap.Instances[slot] = &inst
		ap.killTasks(ap.ActiveTasksOf(slot), ap.describeAction("killed", k.Reason))
		ap.touched = append(ap.touched, slot)
	}
	return nil
}

// restoreRevisions gives each instance the revision that it had before the job's update, or else the job's. A
// start has neither a watch nor a rollback, so it must not run the revision of an update that a stop has aborted.
func (ap *applier) restoreRevisions(job *Job) {
	for i := range job.Size {
		slot := Slot{job.Key, i}
		inst := *ap.Instances[slot]
		inst.Revision = max(0, job.Update.PreviousRevision(i))
		ap.Instances[slot] = &inst
	}
}

// isBeingRemoved reports whether an instance is no longer part of its job, but still has an active task.
func (s *State) isBeingRemoved(slot Slot) bool {
	job := s.Jobs[slot.Job]
	return job != nil && slot.Instance >= job.Size && len(s.ActiveTasksOf(slot)) > 0
}

// markKillNow sets KillNow in the active tasks of some instances. An empty list means all tasks of the
// job, also of instances that were removed.
func (ap *applier) markKillNow(key Key, instances []int) {
	selected := makemap.Set(instances)
	for _, old := range slices.SortedFunc(ap.ActiveTasks(key), CompareAge) {
		if len(instances) == 0 || selected[old.Instance] {
			t := *old
			t.KillNow = true
			ap.putTask(t.ID, &t)
		}
	}
}

// findInstances returns a job and the given instances, or all instances if none is given.
func (ap *applier) findInstances(key Key, instances []int) (*Job, []Slot, *RejectedError) {
	job := ap.Jobs[key]
	if job == nil {
		return nil, nil, reject(Missing, "job %s not found", task.Quote(string(key)))
	}
	var slots []Slot
	named := map[int]bool{}
	for _, i := range instances {
		if i < 0 || i >= job.Size {
			return nil, nil, reject(Missing, "job %s has no instance %d (valid: 0 to %d)", key, i, job.Size-1)
		}
		if !named[i] {
			slots = append(slots, Slot{key, i})
		}
		named[i] = true
	}
	for i := 0; len(instances) == 0 && i < job.Size; i++ {
		if slot := (Slot{key, i}); !ap.IsAbsent(slot) {
			slots = append(slots, slot)
		}
	}
	return job, slots, nil
}

// describeAction describes an action with the user who requested it and the reason.
func (ap *applier) describeAction(action, reason string) string {
	if ap.by != "" {
		action += " by " + ap.by
	}
	if reason != "" {
		action += ": " + reason
	}
	return action
}

// IsOneOff reports whether the job runs a single command for a client; see Created.OneOff.
func (j *Job) IsOneOff() bool { return j.Configs[j.Revision].OneOff != "" }
