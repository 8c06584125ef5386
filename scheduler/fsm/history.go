package fsm

import (
	"maps"
	"time"
)

// Terminated tasks are stored so that users can see what happened, but a crash loop must not grow
// the State without bound. So they are deleted by age and by number. Two kinds are exempt, and
// marked as Retained: the result of an instance, without which a long batch job or cron run could
// not tell whether it has succeeded, and the task that records a failure on an agent
// (agent_failures.go).

const (
	MaxHistoryAge   = 48 * time.Hour // a terminated task is deleted after this time
	MaxHistoryTasks = 100            // older terminated tasks of a job are deleted beyond this number
	MinHistoryAge   = time.Hour      // no terminated task is deleted before this time

	// retentionInterval is how often a Retained task is reviewed.
	retentionInterval = time.Hour
)

// expireTask handles the timer of an ended task, which has reached MinHistoryAge or
// MaxHistoryAge, or is Retained.
func (ap *applier) expireTask(t *Task) {
	ap.trimHistory(t.Job)
	switch {
	case ap.Tasks[t.ID] != t:
	case t.Retained:
		ap.retainOrDelete(t)
	default:
		later := *t
		later.Until = t.Since().Add(MaxHistoryAge)
		ap.putTask(t.ID, &later)
	}
}

// trimHistory deletes or retains the terminated tasks of a job that exceed the limits. Once a job
// without a schedule has only Retained tasks, it deletes them all together, so that no client sees
// only some of the results.
func (ap *applier) trimHistory(key Key) {
	for j := ap.jobs[key]; j != nil && len(j.ended) > 0; j = ap.jobs[key] {
		age := ap.now.Sub(j.ended[0].at)
		withinLimits := age < MaxHistoryAge && len(j.ended) <= MaxHistoryTasks
		if age < MinHistoryAge || withinLimits {
			return
		}
		ap.retainOrDelete(ap.Tasks[j.ended[0].id])
	}
	if j := ap.jobs[key]; j != nil && len(j.active) == 0 && !ap.Jobs[key].Scheduled() {
		for _, t := range ap.TasksOf(key) {
			ap.deleteTask(t)
		}
	}
}

// retainOrDelete handles a task that exceeds the retention limits.
func (ap *applier) retainOrDelete(t *Task) {
	if ap.Format < ResultsFormat || (!ap.isResult(t) && !ap.isRememberedFailure(t)) {
		ap.deleteTask(t)
		return
	}
	retained := *t
	retained.Retained = true
	retained.Until = ap.now.Truncate(retentionInterval).Add(retentionInterval) // one event reviews all such tasks
	ap.putTask(t.ID, &retained)
}

// isResult reports whether a terminated task is the result of its instance, which is its last task.
// In a batch job, it remains the result while its replacement is active. An instance has at most
// one result.
func (s *State) isResult(t *Task) bool {
	inst := s.Instances[t.Slot()]
	if inst == nil || inst.Wanted == Absent {
		return false
	}
	if newest := s.Tasks[inst.Task]; newest != nil && newest.Status.Active() {
		return newest.Ancestor == t.ID && !s.Config(t).Job.Service
	}
	return inst.Task == t.ID
}

// deleteTask deletes a task, and then its agent, revision and job if no other task refers to them.
// The job stays if it has an update or a schedule, or outlastsTasks.
func (ap *applier) deleteTask(t *Task) {
	ap.putTask(t.ID, nil)
	ap.indexInstance(t.Slot())
	if ap.agents[t.Agent] == 0 {
		delete(ap.Agents, t.Agent)
	}
	job, index := ap.Jobs[t.Job], ap.jobs[t.Job]
	switch {
	case index == nil && job.Update == nil && !job.Scheduled() && !ap.outlastsTasks(job):
		ap.deleteJob(job)
	case index == nil || index.configs[t.Revision] == 0:
		ap.pruneConfigs(job.Key)
	}
}

func (ap *applier) deleteJob(job *Job) {
	for i := range job.Size {
		delete(ap.Instances, Slot{job.Key, i})
	}
	delete(ap.Jobs, job.Key)
}

// pruneConfigs deletes the revisions of a job that are neither referenced nor retained.
func (ap *applier) pruneConfigs(key Key) {
	job := ap.Jobs[key]
	unused := ap.revisionsWithoutTasks(job)
	if len(unused) == 0 {
		return
	}
	for _, revision := range ap.retainedRevisions(job) {
		delete(unused, revision)
	}
	if u := job.Update; u != nil {
		delete(unused, u.Revision)
		for _, b := range u.Before {
			delete(unused, b.Revision)
		}
	}
	if job.Newest > 0 { // otherwise no instance overrides the revision
		for i := 0; i < job.Size && len(unused) > 0; i++ {
			inst := ap.Instances[Slot{key, i}]
			delete(unused, inst.Revision)
			if inst.Fallback != nil {
				delete(unused, inst.Fallback.Revision)
			}
		}
	}
	pruned := *job
	pruned.Configs = maps.Clone(job.Configs)
	for revision := range unused {
		delete(pruned.Configs, revision)
	}
	ap.Jobs[key] = &pruned
}

// revisionsWithoutTasks returns the set of a job's revisions, other than the current one, that no
// stored task has.
func (s *State) revisionsWithoutTasks(job *Job) map[int]bool {
	var used map[int]int
	if index := s.jobs[job.Key]; index != nil {
		used = index.configs
	}
	if len(used) == len(job.Configs) { // every task has one of the job's revisions
		return nil
	}
	unused := map[int]bool{}
	for revision := range job.Configs {
		if used[revision] == 0 && revision != job.Revision {
			unused[revision] = true
		}
	}
	return unused
}

// outlastsTasks reports whether a job stays when its last task is deleted. Services and cron jobs
// do, so that a user can start them again.
func (s *State) outlastsTasks(j *Job) bool {
	isBatch := j.Cron == nil && !j.Configs[j.Revision].Job.Service
	return s.Format >= ExpiredJobFormat && !isBatch && !j.DeleteWhenExpired
}

// IsExpired reports whether a job is stopped, and all its tasks have expired. Such a job is only a
// configuration: it has no reservations, and counts toward no quota or limit.
func (s *State) IsExpired(j *Job) bool {
	return s.Format >= ExpiredJobFormat && s.jobs[j.Key] == nil && j.Update == nil && !j.Scheduled()
}
