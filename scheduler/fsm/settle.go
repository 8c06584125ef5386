package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// Many things end or replace a task: exits, lost hosts, restarts, updates, drains and preemption.
// If each created the replacement itself, any two of them together could leave an instance with no
// task or with two. So they only record the desired state, kill tasks, and add the instance to
// applier.touched. settle then restores the invariant: a wanted instance has an active task, and
// all its other tasks are being killed, except for the predecessor in an overlap.

// settle reconciles the tasks of each touched instance with its desired state, and lets the job's
// update, restart or cron run react. Those may touch further instances, so it continues until none
// is left. It is the only place that creates tasks.
func (ap *applier) settle() {
	for len(ap.touched) > 0 {
		slot := ap.touched[0]
		ap.touched = ap.touched[1:]
		ap.delta.Settled = append(ap.delta.Settled, slot)
		if j := ap.Jobs[slot.Job]; j != nil && j.Update != nil {
			ap.indexInstance(slot)
			ap.evaluateInstance(j, slot)
		}
		ap.settleInstance(slot)
		ap.indexInstance(slot)
		if j := ap.Jobs[slot.Job]; j != nil {
			ap.settleCrashLoop(j, slot)
		}
		if j := ap.Jobs[slot.Job]; j != nil && j.Update != nil && j.UpdateConfig().SLAAware { // the update may have been waiting for this instance
			ap.advanceUpdate(slot.Job)
		}
		if j := ap.Jobs[slot.Job]; j != nil && j.Rolling != nil && !j.Rolling.Paced {
			ap.continueRestart(j)
		}
		if j := ap.Jobs[slot.Job]; j != nil && j.Cron != nil {
			ap.continueCron(j)
		}
	}
}

// settleInstance creates or kills the tasks of one instance. Outside an overlap, a new task is
// created only after the old one has terminated.
//
// That includes a duplicate that is being killed, because it may still run. If a lost host returns and
// drops again just as an update starts, the instance therefore stays down until the master reports the
// loss, as it would after any crash of its host.
func (ap *applier) settleInstance(slot Slot) {
	job, inst := ap.Jobs[slot.Job], ap.Instances[slot]
	active := ap.ActiveTasksOf(slot)
	switch {
	case job == nil || inst == nil || slot.Instance >= job.Size:
		ap.killTasks(active, ap.message(wording.ScaledDown))
		if inst != nil && len(active) == 0 {
			delete(ap.Instances, slot)
		}
	case inst.Wanted != Runs:
		ap.killTasks(active, ap.message(wording.InstanceUnwanted, inst.Wanted))
	case len(active) == 0 && inst.Task != "" && job.IsOneOff(): // its command runs at most once
		done := *inst
		done.Wanted = Done
		ap.Instances[slot] = &done
	case slices.ContainsFunc(active, inst.isReturnedNewTask):
		ap.renumberNewTasks(slot, active)
	case ap.LacksOldTask(slot, active):
		ap.replaceHeldTask(job, active[0])
	case ap.LacksFallbackTask(inst, active):
		ap.replaceFallbackTask(job, active[0])
	case len(active) == 0, inst.Overlap && active[len(active)-1].Number < inst.First:
		ap.createTask(job, slot, *inst)
	default:
		ap.killDuplicates(slot, *inst, active)
	}
}

// killDuplicates chooses the task of a wanted instance that has active tasks, and kills the others.
// There are several if a task that was considered lost comes back, or in an overlap, which this
// function ends once the replacement has passed.
//
// Tasks older than Instance.First are killed, except for the predecessor. Of the rest, the oldest
// stays, unless the partition_policy prefers the replacement and that is RUNNING. A service never
// gives up a listed task for an unlisted replacement.
func (ap *applier) killDuplicates(slot Slot, inst Instance, active []*Task) {
	if ap.cancelOverlap(slot, inst) {
		return
	}
	old := active[0]
	if ap.Format >= PacedFormat {
		old = cmp.Or(ap.Predecessor(slot), old)
	}
	reason := ""
	var cause KillCause
	if ap.mayEndOverlap(&inst, old) {
		cause.Drain = ap.Drains[old.Host] != nil
		reason = ap.replacedReason(old, ap.Tasks[inst.Task])
		inst.endOverlap()
		ap.Instances[slot] = &inst
	}
	var kept *Task
	before := ap.Predecessor(slot)
	for _, t := range active { // the oldest first
		switch {
		case t == before:
		case t.Number < inst.First:
			ap.killTasksFor(cause, []*Task{t}, cmp.Or(reason, ap.supersededReason(t, &inst)))
		case t.Status == TaskKilling:
		case ap.Format >= HostFaultFormat && ap.Config(t).Job.Service && kept.Listed() && !t.Listed(): // the instance must keep serving
		case kept == nil:
			kept = t
		case ap.Config(t).Job.PartitionPolicy.Keep == task.KeepReplacement && t.Status == TaskRunning:
			kept = t
		}
	}
	if kept == nil {
		return
	}
	if inst.Task != kept.ID {
		inst.Task = kept.ID
		ap.Instances[slot] = &inst
		// The update ignored this crash loop, because the task was not Instance.Task when it
		// reported it.
		if kept.CrashLooping() {
			ap.countProcessFailures(kept, kept)
			ap.touched = append(ap.touched, slot)
		}
	}
	for _, t := range active {
		if t != kept && t != before {
			ap.killTasks([]*Task{t}, ap.message(wording.Duplicate, kept.ID))
		}
	}
}

// mayEndOverlap reports whether an instance is in an overlap, and its newest task can take over from
// old. A task that is being rolled back never replaces one of another revision.
func (ap *applier) mayEndOverlap(inst *Instance, old *Task) bool {
	if !inst.Overlap || !ap.passedWatch(inst) {
		return false
	}
	return !ap.isBeingRolledBack(ap.Tasks[inst.Task]) || ap.isBeingRolledBack(old)
}

// replacedReason returns the reason for killing old at the end of its overlap with next.
func (ap *applier) replacedReason(old, next *Task) string {
	job := ap.Jobs[old.Job]
	switch {
	case ap.Drains[old.Host] != nil:
		return ap.Drains[old.Host].KillReason()
	case job.Rolling.Overlaps(old.Instance):
		return job.Rolling.Reason
	// The drain that began the overlap was canceled.
	case ap.Format >= PacedFormat && job.Update == nil && SameTasks(ap.Config(old), ap.Config(next)):
		return ap.message(wording.Duplicate, next.ID)
	}
	return ap.message(wording.ReplacedByUpdate, next.ID)
}

// supersededReason returns the reason for killing a task that is older than its instance's last
// restart or update, such as one that was unreachable at that time.
func (ap *applier) supersededReason(t *Task, inst *Instance) string {
	if old := ap.Predecessor(t.Slot()); old != nil && (ap.isOldTaskOfHold(t) || inst.IsFallbackTask(t)) {
		return ap.message(wording.Duplicate, old.ID)
	}
	if revision := ap.Jobs[t.Job].RevisionOf(inst); ap.Format >= WordingFormat && revision != t.Revision {
		return fmt.Sprintf("replaced by an update: the task has revision %d, and its instance now runs revision %d", t.Revision, revision)
	}
	return ap.message(wording.Superseded)
}

// killTasks kills tasks, except those that are being killed already.
func (ap *applier) killTasks(tasks []*Task, reason string) {
	ap.killTasksFor(KillCause{}, tasks, reason)
}

// killTasksFor is killTasks for a cause that matters to later rules.
func (ap *applier) killTasksFor(cause KillCause, tasks []*Task, reason string) {
	for _, t := range tasks {
		ap.applyStatusWithCause(Reported{Task: t.ID, Status: TaskKilling, Message: reason}, statusCause{kill: cause})
	}
}

// createTask creates a new task for an instance.
func (ap *applier) createTask(job *Job, slot Slot, inst Instance) {
	last := ap.Tasks[inst.Task]
	retriesStart := last != nil && last.Number >= inst.First && last.Ran.IsZero()
	if inst.IsInFlight() && !retriesStart {
		inst.Updating = ap.now // start_timeout counts from the exit of the old task
	}
	t := ap.newTask(job, slot, job.RevisionOf(&inst), inst.Task)
	ap.inheritRestartState(t, &inst)
	inst.Task = t.ID
	ap.Instances[slot] = &inst
	ap.queueTask(t)
}

// newTask returns a task with the next Number. It has no status and is not stored until queueTask.
func (ap *applier) newTask(job *Job, slot Slot, revision int, ancestor string) *Task {
	ap.TasksCreated++
	return &Task{
		ID:       ap.newID(slot),
		Number:   ap.TasksCreated,
		Job:      slot.Job,
		Instance: slot.Instance,
		Revision: revision,
		Ancestor: ancestor,
		Thermos:  job.Configs[revision].Job.IsAurora(),
	}
}

// queueTask stores a new task as PENDING, or as THROTTLED during the backoff of its instance.
func (ap *applier) queueTask(t *Task) {
	if inst := ap.FailureHistoryOf(t); inst.After.After(ap.now) {
		ap.transition(t, TaskThrottled, Reported{Message: ap.message(wording.CrashLoop, inst.ShortRuns)})
	} else {
		ap.transition(t, TaskPending, Reported{})
	}
}

// newID returns the id role-environment-job-instance-unique. The last part is made of the
// time and a counter, so an id does not repeat after the State was restored from a
// backup.
func (ap *applier) newID(slot Slot) string {
	for salt := ap.TasksCreated; ; salt++ {
		id := FormatTaskID(slot, strconv.FormatUint(SplitMix64(uint64(ap.now.UnixNano())^SplitMix64(salt)), 36))
		if ap.Tasks[id] == nil {
			return id
		}
	}
}

// FormatTaskID returns the ID of a task of an instance. It shortens the job's key as necessary.
func FormatTaskID(slot Slot, unique string) string {
	tail := "-" + strconv.Itoa(slot.Instance) + "-" + unique
	head := strings.TrimLeft(strings.ReplaceAll(string(slot.Job), "/", "-"), "-.")
	return head[:min(len(head), task.MaxID-len(tail))] + tail
}

// IDStem returns what the IDs of all tasks of an instance have in common, however FormatTaskID has shortened
// them. Instances of jobs with similar keys can have the same stem.
func IDStem(id string) string {
	const maxTailLength = 32
	rest := id[:max(0, strings.LastIndex(id, "-"))]
	headLength := max(0, strings.LastIndex(rest, "-"))
	return rest[:min(headLength, task.MaxID-maxTailLength)] + rest[headLength:]
}

// SplitMix64 is the SplitMix64 mixing function. It maps nearby numbers to unrelated ones.
func SplitMix64(n uint64) uint64 {
	n += 0x9e3779b97f4a7c15
	n = (n ^ n>>30) * 0xbf58476d1ce4e5b9
	n = (n ^ n>>27) * 0x94d049bb133111eb
	return n ^ n>>31
}
