package fsm

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/task"
)

// A rolling restart replaces the tasks of a job without changing their revision, a few at a time.
// This file has its events. The leader chooses the steps, by one of two rules:
//
//   - The restart of a service considers health and the sla_policy (leader/rolling_restart.go).
//   - That of a batch job, or by an Aurora client, stops the next instance as soon as a replacement
//     is RUNNING (leader/rolling_restart_plain.go).
//
// Before PacedRestartFormat, Apply followed the second rule itself (rolling_restart_unpaced.go).
//
// There is no older revision to return to, so a restart that fails just ends, and leaves a
// RestartFailure. The restarts of processes that executors request are a different feature
// (restart_budget.go).

// Rolling is a restart in progress.
type Rolling struct {
	Remaining []int `json:"left"` // instances still to be restarted, in this order
	Down      []int `json:"away"` // unless Paced, the stopped instances that are not yet RUNNING again

	// AtOnce is the number of instances that may be down at a time; at least 1.
	AtOnce int `json:"at_once"`

	Reason string `json:"why"`

	// Paced is set if the leader chooses when each instance is restarted.
	Paced bool `json:"paced,omitempty" since:"4"`

	// IgnoresHealth is set if a paced restart waits only until each replacement is RUNNING.
	IgnoresHealth bool `json:"ignores_health,omitempty" since:"12"`

	// Named is true if a user selected the instances. They are then stopped regardless of the
	// sla_policy, and without overlap.
	Named bool `json:"named,omitempty" since:"4"`

	Began time.Time `json:"began,omitzero" since:"4"` // identifies the restart

	// Replaced lists the instances that a paced restart has started on, including those that have
	// passed.
	Replaced []Replaced `json:"replaced,omitempty" since:"4"`

	// Overlapping lists the instances of Replaced that are replaced with overlap. An entry stays
	// until the first step after the old task has exited.
	Overlapping []int `json:"overlapping,omitempty" since:"6"`
}

// Overlaps reports whether a restart, which may be nil, replaces an instance with overlap.
func (r *Rolling) Overlaps(instance int) bool {
	return r != nil && slices.Contains(r.Overlapping, instance)
}

// Replaced is an instance that a paced restart has stopped.
type Replaced struct {
	Instance int         `json:"instance"`
	Was      PriorHealth `json:"was"`
}

// PriorHealth is the health of an instance before its restart. It determines what its replacement
// must achieve.
type PriorHealth string

const (
	WasReady    PriorHealth = "ready"
	WasDegraded PriorHealth = "degraded"
	WasUnlisted PriorHealth = "unlisted" // it may be a standby
	WasFailing  PriorHealth = "failing"  // in a crash loop, and not listed
)

func (h PriorHealth) Served() bool { return h == WasReady || h == WasDegraded }

// RestartAdvanced is the leader's choice of the next step of a paced restart.
type RestartAdvanced struct {
	Job   Key       `json:"job"`
	Began time.Time `json:"began"` // see Rolling

	Stop    []Replaced `json:"stop,omitempty"`    // instances to replace now
	End     bool       `json:"end,omitempty"`     // the restart then ends
	Failure string     `json:"failure,omitempty"` // why it ends early, as a stored message

	// Overlap lists the instances of Stop whose task stays until its replacement has passed its watch.
	// A later step can name them in Stop again, to stop that task at once.
	Overlap []int `json:"overlap,omitempty" since:"6"`
}

// RestartCanceled ends the restart of a job. Instances that it has stopped are still replaced.
type RestartCanceled struct {
	Job    Key    `json:"job"`
	Reason string `json:"reason,omitempty"`
}

// RestartFailure describes a restart that has ended early. A job keeps it until it is next restarted,
// updated, killed or created.
type RestartFailure struct {
	At        time.Time `json:"at"`
	Message   string    `json:"message"`        // a stored message
	Remaining []int     `json:"left,omitempty"` // instances that were not restarted
}

// restart begins a rolling restart.
func (ap *applier) restart(r *Restarted) *RejectedError {
	job, slots, rejection := ap.findInstances(r.Job, r.Instances)
	if rejection == nil {
		rejection = ap.checkNotUpdating(r.Job)
	}
	if rejection != nil {
		return rejection
	}
	if job.Size == 0 {
		return reject(Conflict, `job %s has no instances; run "dewar job scale %[1]s COUNT"`, r.Job)
	}
	if job.Cron != nil && ap.IsIdle(job) {
		return reject(Conflict, `cron job %s has no run in progress; run "dewar cron start" to start one`, r.Job)
	}
	started := map[Slot]bool{}
	for _, slot := range slots {
		started[slot] = true
	}
	if rejection := ap.CheckQuota(r.Job, ap.ChargedQuota(job, started)); rejection != nil {
		return rejection
	}
	if len(slots) == 0 {
		return ap.restartAbsent(job)
	}
	rolling := &Rolling{AtOnce: max(r.AtOnce, 1), Reason: ap.describeAction("restarted", r.Reason)}
	switch {
	case r.FollowsHealth && job.Configs[job.Revision].Job.Service:
		rolling.Named = len(r.Instances) > 0
		ap.beginPacedRestart(job, rolling)
		ap.queueRestarts(slots, rolling)
	case ap.Format >= PacedRestartFormat:
		rolling.IgnoresHealth = true
		ap.beginPacedRestart(job, rolling)
		ap.queuePlainRestarts(slots, rolling)
	default:
		ap.beginUnpacedRestart(job, slots, rolling)
	}
	ap.waitingFirst(job.Key, rolling.Remaining)
	ap.touchRestartOverlaps(job)
	rolled := *job
	rolled.Rolling = rolling
	rolled.RestartFailure = nil
	awaitsRunning := rolling.IgnoresHealth && len(rolling.Replaced) > 0
	if rolling.Paced && job.Rolling == nil && len(rolling.Remaining) == 0 && !awaitsRunning {
		rolled.Rolling = nil
	}
	ap.Jobs[job.Key] = &rolled
	ap.touched = append(ap.touched, slots[0])
	return nil
}

// restartInstance replaces the task of an instance by a new one. A PENDING task is kept, because it
// has not been launched yet, unless it has the old revision of an overlap.
func (ap *applier) restartInstance(slot Slot, reason string) {
	before := ap.Instances[slot]
	ap.startInstance(slot, before.Revision)
	for _, t := range ap.ActiveTasksOf(slot) {
		if t.Status == TaskPending && !before.IsFallbackTask(t) {
			inst := *ap.Instances[slot]
			inst.First = t.Number
			ap.Instances[slot] = &inst
			ap.clearRestartState(t)
		} else {
			ap.killTasks([]*Task{t}, reason)
		}
	}
}

// InstanceRunning reports whether the newest task of an instance is RUNNING.
func (s *State) InstanceRunning(slot Slot) bool {
	t := s.Tasks[s.Instances[slot].Task]
	return t != nil && t.Status == TaskRunning
}

// beginPacedRestart hands a new restart to the leader. It still waits for the instances that an earlier
// restart has stopped.
func (ap *applier) beginPacedRestart(job *Job, rolling *Rolling) {
	rolling.Paced = true
	rolling.Began = ap.now
	if earlier := job.Rolling; earlier != nil {
		rolling.Replaced = earlier.Replaced
		for _, i := range earlier.Down {
			rolling.addReplaced(Replaced{Instance: i, Was: WasReady})
		}
	}
	ap.delta.RestartsBegun = append(ap.delta.RestartsBegun, job.Key)
}

// queueRestarts starts the stopped instances among slots, and leaves the others to the leader.
func (ap *applier) queueRestarts(slots []Slot, rolling *Rolling) {
	for _, slot := range slots {
		if ap.Instances[slot].Wanted == Runs {
			rolling.Remaining = append(rolling.Remaining, slot.Instance)
		} else {
			ap.restartInstance(slot, rolling.Reason)
			rolling.addReplaced(Replaced{Instance: slot.Instance, Was: WasUnlisted})
		}
	}
}

// queuePlainRestarts is queueRestarts for a restart that IgnoresHealth. It replaces the instances that are not
// RUNNING, and does not wait for them. If the request is a single batch, there is nothing to choose, so it replaces
// the others too. An Aurora client sends one batch after another, and none may supersede one that has not begun.
func (ap *applier) queuePlainRestarts(slots []Slot, rolling *Rolling) {
	isOneBatch := len(slots)+len(rolling.Replaced) <= rolling.AtOnce
	for _, slot := range slots {
		switch {
		case !ap.InstanceRunning(slot) && !ap.Instances[slot].Overlap: // the older task of an overlap may be running
			ap.restartInstance(slot, rolling.Reason)
		case !isOneBatch:
			rolling.Remaining = append(rolling.Remaining, slot.Instance)
		case ap.Instances[slot].Wanted == Runs:
			ap.restartInstance(slot, rolling.Reason)
			rolling.addReplaced(Replaced{Instance: slot.Instance, Was: WasReady})
		}
	}
}

// addReplaced adds an instance to Replaced in a copy of a restart. If an earlier restart has stopped
// it while it served, it must still serve again.
func (r *Rolling) addReplaced(next Replaced) {
	at := slices.IndexFunc(r.Replaced, func(old Replaced) bool { return old.Instance == next.Instance })
	switch {
	case at < 0:
		r.Replaced = append(slices.Clip(r.Replaced), next)
	case next.Was.Served() || !r.Replaced[at].Was.Served():
		r.Replaced = slices.Clone(r.Replaced)
		r.Replaced[at] = next
	}
}

// applyRestartStep carries out the leader's choice.
func (ap *applier) applyRestartStep(e *RestartAdvanced) *RejectedError {
	old := ap.Jobs[e.Job]
	if old == nil || old.Rolling == nil || !old.Rolling.Paced || !old.Rolling.Began.Equal(e.Began) {
		return reject(Conflict, "the restart of %s has ended", task.Quote(string(e.Job)))
	}
	job, rolling := *old, *old.Rolling
	open := makemap.Set(rolling.Remaining)
	rolling.Overlapping = slices.DeleteFunc(slices.Clone(rolling.Overlapping), func(i int) bool { return ap.Older(Slot{e.Job, i}) == nil })
	for _, stop := range e.Stop {
		switch slot := (Slot{e.Job, stop.Instance}); {
		case !ap.IsWanted(old, stop.Instance):
		case open[stop.Instance] && slices.Contains(e.Overlap, stop.Instance):
			ap.beginOverlap(slot)
			rolling.Overlapping = append(rolling.Overlapping, stop.Instance)
			rolling.addReplaced(stop)
		case open[stop.Instance]:
			ap.restartInstance(slot, rolling.Reason)
			rolling.addReplaced(stop)
		case rolling.Overlaps(stop.Instance):
			ap.stopPredecessor(slot, rolling.Reason)
		}
		delete(open, stop.Instance)
	}
	rolling.Remaining = slices.DeleteFunc(slices.Clone(rolling.Remaining), func(i int) bool { return !open[i] || !ap.IsWanted(old, i) })
	job.Rolling = &rolling
	ap.Jobs[e.Job] = &job
	if e.End {
		ap.endRestart(e.Job, e.Failure)
	}
	return nil
}

func (ap *applier) cancelRestart(c *RestartCanceled) *RejectedError {
	job, _, rejection := ap.findInstances(c.Job, nil)
	if rejection != nil {
		return rejection
	}
	if job.Rolling == nil {
		return reject(Conflict, "job %s has no restart in progress", c.Job)
	}
	ap.endRestart(c.Job, ap.describeAction("canceled", c.Reason))
	return nil
}

// endRestart ends the restart of a job. failure is empty if it is complete.
func (ap *applier) endRestart(key Key, failure string) {
	job := *ap.Jobs[key]
	if failure != "" {
		kept := slices.DeleteFunc(slices.Clone(job.Rolling.Overlapping), func(i int) bool { return ap.Predecessor(Slot{key, i}) == nil })
		job.RestartFailure = &RestartFailure{At: ap.now, Message: failure, Remaining: append(kept, job.Rolling.Remaining...)}
		ap.changes = append(ap.changes, Change{About: AboutRestart, Job: key, Status: RestartFailed, Message: failure})
	}
	ap.touchRestartOverlaps(&job)
	job.Rolling = nil
	ap.Jobs[key] = &job
}

// IsWanted reports whether a job has an instance with this number, and the instance should run.
func (s *State) IsWanted(job *Job, instance int) bool {
	return instance < job.Size && s.Instances[Slot{job.Key, instance}].Wanted == Runs
}
