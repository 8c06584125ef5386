package fsm

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// A revert must return to a revision that is known to have worked, even after several failed
// updates. So a job retains its recent revisions, and records a Result for each. An update that
// replaces no task proves nothing about its revision. If the running tasks are not known to work
// either (tasksAreProven), its result is ResultUnverified, which a revert does not choose.

// RetainedRevisions is the number of newest revisions that a job keeps even if no task uses them.
const RetainedRevisions = 10

// Result describes how far a revision was rolled out. It is one of the constants below, or the
// UpdateStatus of the update to the revision.
type Result string

const (
	ResultCreated    Result = "CREATED"    // the job was created with it
	ResultScheduled  Result = "SCHEDULED"  // it became the configuration of a cron job
	ResultPartial    Result = "PARTIAL"    // an update of selected instances succeeded
	ResultUnverified Result = "UNVERIFIED" // its update replaced no task, and the tasks were not known to work
	ResultUnknown    Result = "UNKNOWN"    // an older format did not record the result
)

// Complete reports whether the revision became the configuration of the whole job.
func (r Result) Complete() bool {
	return r == ResultCreated || r == ResultScheduled || r == Result(RolledForward)
}

func (u *Update) Result() Result {
	if u.Partial && u.Status == RolledForward {
		return ResultPartial
	}
	return Result(u.Status)
}

// UpdateTo returns the update that created a revision, or nil if none is retained.
func (j *Job) UpdateTo(revision int) *Update {
	for _, u := range append(slices.Clip(j.RecentUpdates), j.Update) {
		if u != nil && u.Revision == revision && !u.Unchanged {
			return u
		}
	}
	return nil
}

// RevisionResult returns the result of a retained revision of a job.
func (s *State) RevisionResult(j *Job, revision int) Result {
	c := j.Configs[revision]
	u := j.UpdateTo(revision)
	switch {
	case c.Result != "":
		return c.Result
	case u != nil:
		return u.Result()
	case c.Job.CronSchedule != "":
		return ResultScheduled
	case s.Format >= RevisionsFormat || len(j.RecentUpdates) < maxPastUpdates || revision > j.RecentUpdates[0].Revision:
		return ResultCreated
	case revision == j.Revision: // its update is forgotten, and only a successful one makes a revision current
		return Result(RolledForward)
	}
	return ResultUnknown
}

// setResult records the result of a revision in the caller's copy of a job.
func (j *Job) setResult(revision int, result Result) {
	c := *j.Configs[revision]
	c.Result = result
	j.Configs = maps.Clone(j.Configs)
	j.Configs[revision] = &c
}

// recordOldResults stores the results that formats 1 and 2 have only in RecentUpdates, from which
// they would disappear. It must run before the format changes.
func (ap *applier) recordOldResults() {
	for key, old := range ap.Jobs {
		job := *old
		for revision := range old.Configs {
			result := ap.RevisionResult(old, revision)
			inProgress := old.Update != nil && old.Update.Revision == revision
			if !inProgress && result != ResultCreated && result != ResultScheduled {
				job.setResult(revision, result)
			}
		}
		ap.Jobs[key] = &job
	}
}

// previousComplete returns the newest revision before the current one that was completely rolled
// out and differs from it in more than the instance count, or 0 if there is none.
func (s *State) previousComplete(j *Job) int {
	for _, revision := range slices.Backward(slices.Sorted(maps.Keys(j.Configs))) {
		if revision < j.Revision && s.RevisionResult(j, revision).Complete() && !SameSettings(j.Configs[revision], j.Configs[j.Revision]) {
			return revision
		}
	}
	return 0
}

// retainedRevisions returns the revisions that a job keeps for a revert.
func (s *State) retainedRevisions(j *Job) []int {
	if s.Format < RevisionsFormat {
		return nil
	}
	revisions := slices.Sorted(maps.Keys(j.Configs))
	if len(revisions) <= RetainedRevisions {
		return revisions
	}
	return append(revisions[len(revisions)-RetainedRevisions:], s.previousComplete(j))
}

// SameSettings reports whether two configurations are equal, apart from their instance counts.
func SameSettings(a, b *Config) bool {
	bothFromAurora := a.Origin != nil && b.Origin != nil
	if bothFromAurora && (a.Origin.Version != b.Origin.Version || !bytes.Equal(a.Origin.Sent, b.Origin.Sent)) {
		return false
	}
	other := b.Job
	other.Instances = a.Job.Instances
	other.Everywhere = a.Job.Everywhere
	return len(task.DiffJobs(a.Job, other)) == 0
}

// CurrentJob returns a job as its file would define it now. The instance count is the job's size,
// except for a cron job or with "instances: all", whose size does not change by scaling, and for
// a size of 0, which no file can specify.
func (j *Job) CurrentJob() task.Job {
	config := j.Configs[j.Revision].Job
	if j.Cron == nil && !config.Everywhere && j.Size > 0 {
		config.Instances = j.Size
	}
	return config
}

// hasSize reports whether a job already has the instance count that desired specifies.
func (j *Job) hasSize(desired *task.Job) bool {
	current := j.CurrentJob()
	return current.Instances == desired.Instances && current.Everywhere == desired.Everywhere
}

// checkRevert rejects a revert or an Empty update that was prepared for a job that has since been removed or scaled.
func (s *State) checkRevert(key Key, u *Updated) *RejectedError {
	switch job := s.Jobs[key]; {
	case u.RevertsTo == 0 && !u.Empty:
	case job == nil:
		return reject(Missing, "job %s not found", task.Quote(string(key)))
	case u.Undo:
	case u.Empty != (job.Size == 0), !u.Empty && !job.hasSize(&u.Job):
		return reject(Conflict, "the instance count of %s changed concurrently; try again", key)
	}
	return nil
}

// isConfigured reports whether a job already has a configuration, including its instance count.
func (s *State) isConfigured(job *Job, c *Config) bool {
	current := job.Configs[job.Revision]
	addsOrigin := c.Origin != nil && current.Origin == nil
	return s.Format >= RevisionsFormat && job.hasSize(&c.Job) && !addsOrigin && SameSettings(current, c)
}

// changesNothing reports whether a planned update of a service would have no effect. An update
// with a Note always takes place, because an Aurora client is about to get its ID.
func (s *State) changesNothing(job *Job, u *Update, c *Config) bool {
	if s.Format < RevisionsFormat || job == nil || u.Touched > 0 || u.Note != nil {
		return false
	}
	return u.Partial || s.isConfigured(job, c)
}

// skipUpdate handles an update of a service that changes nothing, and so creates no revision.
//
// Clients take the status of the job's latest update as the result of their request. So a
// successful update is added to the history if that is empty, or if its last entry did not succeed
// although the job works now. Otherwise none is added, so that repeated requests do not displace
// real updates.
func (ap *applier) skipUpdate(job Job, u *Updated) {
	ap.unchanged = true
	ap.unproven = ap.Format >= PacedFormat && (!ap.RevisionResult(&job, job.Revision).Complete() || !ap.tasksAreProven(&job))
	record := Update{Revision: job.Revision, Unchanged: true, Partial: len(u.Instances) > 0, From: job.Size, To: job.Size}
	if record.Partial {
		record.Revision = job.RevisionOf(ap.Instances[Slot{job.Key, u.Instances[0]}])
	} else {
		if !ap.unproven && !ap.RevisionResult(&job, job.Revision).Complete() {
			job.setResult(job.Revision, Result(RolledForward))
		}
		if u.RevertsTo == 0 {
			job.Scale = nil
		}
	}
	works := !ap.unproven || ap.allReadyFor(&job, 0)
	if n := len(job.RecentUpdates); n == 0 || (works && job.RecentUpdates[n-1].Status != RolledForward) {
		record.setStatus(ap, job.Key, RolledForward, "already up to date")
		job.addPastUpdate(&record)
	}
	ap.Jobs[job.Key] = &job
}

// tasksAreProven reports whether the tasks that a job runs are known to work. At least one instance
// must serve. In addition, either every wanted instance has the tasks of a complete revision, or
// all have been ready for the watch.
func (ap *applier) tasksAreProven(job *Job) bool {
	if ap.ServingCount(job.Key) == 0 {
		return false
	}
	checked := map[int]bool{}
	for i := range job.Size {
		inst := ap.Instances[Slot{job.Key, i}]
		revision := job.RevisionOf(inst)
		if inst.Wanted == Runs && !checked[revision] && !ap.wasCompleted(job, job.Configs[revision]) {
			return ap.allReadyFor(job, time.Duration(job.UpdateConfig().Watch))
		}
		checked[revision] = checked[revision] || inst.Wanted == Runs
	}
	return true
}

// wasCompleted reports whether a job has a complete revision with the same tasks as c.
func (s *State) wasCompleted(job *Job, c *Config) bool {
	for revision, other := range job.Configs {
		inProgress := job.Update != nil && job.Update.Revision == revision
		if !inProgress && s.RevisionResult(job, revision).Complete() && SameTasks(c, other) {
			return true
		}
	}
	return false
}

// allReadyFor reports whether all wanted instances of a job have been ready for a period. The older
// task of an overlap counts only if it is like its replacement.
func (ap *applier) allReadyFor(job *Job, period time.Duration) bool {
	for i := range job.Size {
		if !ap.IsWanted(job, i) {
			continue
		}
		slot := Slot{job.Key, i}
		t := ap.ServingTask(slot)
		wanted := job.Configs[job.RevisionOf(ap.Instances[slot])]
		hasBeenReady := t.Ready() && !t.CrashLooping() && ap.now.Sub(t.Since()) >= period
		if !hasBeenReady || !SameTasks(job.Configs[t.Revision], wanted) {
			return false
		}
	}
	return true
}

// recordResult stores the result of a finished update in the caller's copy of its job.
func (ap *applier) recordResult(job *Job, u *Update) {
	if ap.Format < RevisionsFormat {
		return
	}
	job.setResult(u.Revision, u.Result())
	if ap.unproven && u.Result().Complete() {
		job.setResult(u.Revision, ResultUnverified)
	}
	if u.Result().Complete() && job.Configs[u.Revision].RevertsTo == 0 {
		job.Scale = nil
	}
}
