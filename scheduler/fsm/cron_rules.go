package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// A cron job has one set of instances, so its runs cannot overlap. Every run first becomes
// Cron.Waiting, and begins when the job is idle. A run that is due during another one is skipped,
// queued, or stops the other one, according to cron_collision_policy. A run ends when the job is
// idle again.

// requestRun starts a run immediately if the job is idle. Otherwise the job's
// cron_collision_policy applies, unless the current run is obsolete.
func (ap *applier) requestRun(key Key, run CronRun, manual bool) {
	job := ap.Jobs[key]
	c := *job.Cron
	if ap.IsIdle(job) {
		c.Waiting = &run
		ap.setCron(*job, c)
		ap.beginRun(key)
		return
	}
	switch policy := job.Configs[job.Revision].Job.CronCollision; {
	case ap.isRunObsolete(job), policy != task.CollisionSkip && policy != task.CollisionQueue:
		ap.replaceRun(job, run, manual)
		return
	case policy == task.CollisionSkip:
		run.Why = ap.message(wording.RunCollided)
		c.recordRun(&run)
	case c.Waiting != nil:
		run.Why = ap.message(wording.RunQueueFull)
		c.recordRun(&run)
	default:
		c.Waiting = &run
	}
	ap.setCron(*job, c)
}

// replaceRun stops the current run of a job, and makes next the queued run.
func (ap *applier) replaceRun(job *Job, next CronRun, manual bool) {
	var reason string
	switch {
	case manual && ap.Format >= ResultsFormat:
		reason = wording.CodeRunReplaced.With(next.Why)
	case ap.isRunObsolete(job):
		reason = wording.CodeRunNeverPlaced.With()
	}
	c := *job.Cron
	if c.Waiting != nil {
		c.skipWaiting(cmp.Or(reason, ap.message(wording.RunOvertaken)))
	}
	c.Waiting = &next
	if ap.HasWantedInstance(job) || ap.Format < ResultsFormat { // a run that is stopping keeps its reason
		c.markInterrupted(cmp.Or(reason, ap.cronMessage(wording.CodeRunInterrupted, wording.RunInterrupted)))
	}
	ap.setCron(*job, c)
	ap.stopRun(job, cmp.Or(reason, ap.message(wording.NextRunDue)))
}

// isRunObsolete reports whether a job has changed since its current run began, and the history
// proves that no task of the run was ever placed. Such a run has no work to protect, and if it fits
// nowhere, it would block the corrected configuration forever.
func (s *State) isRunObsolete(job *Job) bool {
	run := job.Cron.Running
	if s.Format < ResultsFormat || run == nil {
		return false
	}
	for i := range job.Size {
		var first *Task
		for t := s.Tasks[s.Instances[Slot{job.Key, i}].Task]; t != nil && !t.Events[0].At.Before(run.Began); t = s.Tasks[t.Ancestor] {
			if t.Agent != "" {
				return false
			}
			first = t
		}
		if first == nil || !first.Events[0].At.Equal(run.Began) || first.Revision == job.Revision {
			return false
		}
	}
	return true
}

// stopRun stops all tasks of a job.
func (ap *applier) stopRun(job *Job, reason string) {
	for i := range job.Size {
		slot := Slot{job.Key, i}
		inst := *ap.Instances[slot]
		inst.Wanted = Stopped
		ap.Instances[slot] = &inst
		ap.killTasks(ap.ActiveTasksOf(slot), reason)
		ap.touched = append(ap.touched, slot)
	}
}

// continueCron finishes the current run once its last task has exited, and starts the queued
// run, if any.
func (ap *applier) continueCron(job *Job) {
	hasRun := job.Cron.Running != nil || job.Cron.Waiting != nil
	if !hasRun || !ap.IsIdle(job) {
		return
	}
	c := *job.Cron
	if c.Running != nil {
		run := *c.Running
		run.Ended = ap.now
		run.Tasks = map[Status]int{}
		for i := range job.Size {
			switch t := ap.Tasks[ap.Instances[Slot{job.Key, i}].Task]; {
			case t != nil && ap.HasUnknownResult(t):
				run.Tasks[StatusDiscarded]++
				run.Why = wording.CodeRunInBackup.With()
			case t != nil:
				run.Tasks[t.Status]++
			case ap.Format >= ResultsFormat:
				run.Tasks[StatusDiscarded]++
			}
		}
		c.Running = nil
		c.recordRun(&run)
	}
	ap.setCron(*job, c)
	if c.Waiting != nil {
		ap.beginRun(job.Key)
	}
}

// beginRun starts the queued run. Its tasks keep the current configuration even if the job is
// updated.
func (ap *applier) beginRun(key Key) {
	job := *ap.Jobs[key]
	c := *job.Cron
	run := *c.Waiting
	run.Began = ap.now
	c.Running = &run
	c.Waiting = nil
	job.Rolling = nil
	ap.resizeCronJob(&job)
	ap.setCron(job, c)
	for i := range job.Size {
		ap.startInstance(Slot{key, i}, job.Revision)
	}
}

// setCron stores a job with its cron state.
func (ap *applier) setCron(job Job, c Cron) {
	ap.recordRunChanges(job.Key, job.Cron, &c)
	job.Cron = &c
	ap.Jobs[job.Key] = &job
	ap.delta.Crons = append(ap.delta.Crons, job.Key)
}

// advanceTo records that no run is due before now.
func (c *Cron) advanceTo(now time.Time) {
	if now.After(c.After) {
		c.After = now
		c.UTCOffset = nil
	}
}

// cronMessage returns the stored form of a message that is a code since CauseFormat, and was prose before.
func (s *State) cronMessage(code wording.Code, old wording.Text) string {
	if s.Format < CauseFormat {
		return s.message(old)
	}
	return code.With()
}

// markInterrupted records why the current run is being stopped.
func (c *Cron) markInterrupted(reason string) {
	if c.Running != nil {
		run := *c.Running
		run.Why = reason
		c.Running = &run
	}
}

// skipWaiting skips the queued run.
func (c *Cron) skipWaiting(reason string) {
	run := *c.Waiting
	run.Why = reason
	c.Waiting = nil
	c.recordRun(&run)
}

// firstDue returns the earliest due time that a run represents.
func (r *CronRun) firstDue() time.Time {
	if r.First.IsZero() {
		return r.Due
	}
	return r.First
}

// add counts a finished or skipped run, and reports whether it succeeded.
func (c *CronCounts) add(run *CronRun) bool {
	switch result := RunResult(run.Tasks); {
	case run.Began.IsZero():
		c.Skipped++
	case result == TaskFailed:
		c.Failed++
	case result == TaskKilled:
		c.Killed++
	case result == StatusDiscarded:
		c.Unknown++
	default:
		c.Succeeded++
		return true
	}
	return false
}

// recordRun adds a run to the history. Consecutive runs that were skipped for the same reason
// are merged into one entry.
func (c *Cron) recordRun(run *CronRun) {
	if c.Counts.add(run) {
		c.Success = run.Ended
	}
	runs := slices.Clone(c.RecentRuns)
	if n := len(runs); n > 0 && run.repeatsSkip(runs[n-1]) {
		run.First = runs[n-1].firstDue()
		runs = runs[:n-1]
	}
	c.RecentRuns = append(runs[max(0, len(runs)-maxPastRuns+1):], run)
}

// repeatsSkip reports whether r is due after previous, and both were skipped for the same reason.
func (r *CronRun) repeatsSkip(previous *CronRun) bool {
	bothSkipped := r.Began.IsZero() && previous.Began.IsZero()
	return bothSkipped && previous.Why == r.Why && previous.Due.Before(r.firstDue())
}
