package fsm

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// An update must find out whether a revision works while it risks only a few instances at a time.
// Each instance goes through three functions:
//
//  1. advanceUpdate opens a batch, and the leader chooses the instances for it
//     (leader/update_planner.go).
//  2. updateInstance sets the desired state of one instance, and puts it in flight. settle then
//     creates its new task.
//  3. evaluateInstance takes the instance out of flight when it has passed or failed, and calls
//     advanceUpdate again.
//
// The new task's deadline, Task.Until, times both of its stages. While the task is PENDING,
// STARTING or RUNNING but not ready, the deadline is the end of start_timeout, at which the
// instance fails. Other statuses have deadlines of their own (statusDeadline). While the task is
// ready, the deadline is the end of the watch, which starts over after a relapse. It is then
// extended until the executor confirms that the task is still there (watch_report.go). A ready task
// without a deadline has passed, with the exceptions in passedWatch.

// evaluateInstance takes an instance out of flight if its removal is complete, it has passed its
// watch, or it has failed more than max_per_instance_failures times.
func (ap *applier) evaluateInstance(job *Job, slot Slot) {
	old := ap.Instances[slot]
	if old == nil || !old.IsInFlight() {
		return
	}
	u := *job.Update
	failed := job.HasFailed(old)
	switch {
	case old.Wanted != Runs && len(ap.ActiveTasksOf(slot)) == 0:
	// The instance has passed. A task can be ready although its processes have failed too often.
	case old.Wanted == Runs && ap.passedWatch(old) && !failed:
	case failed:
		u.Failed++
	default:
		return
	}
	inst := *old
	inst.Updating = time.Time{}
	ap.Instances[slot] = &inst
	u.InFlight--
	ap.setUpdate(slot.Job, &u)
	if u.IsRollingBack() && inst.Overlap && ap.passedWatch(&inst) {
		// advanceUpdate may end the rollback, after which a restored task with a failing
		// process no longer meets the watch condition, and the task that it replaces would
		// never be stopped.
		ap.settleInstance(slot)
	}
	ap.advanceUpdate(slot.Job)
}

// passedWatch reports whether the newest task of an instance has passed its watch: it
// MeetsWatchCondition, has no deadline left (updateDeadline, awaitReport), and is neither
// superseded nor Unconfirmed.
func (ap *applier) passedWatch(inst *Instance) bool {
	t := ap.Tasks[inst.Task]
	return ap.MeetsWatchCondition(t) && t.Number >= inst.First && t.Until.IsZero() && !t.Unconfirmed
}

// advanceUpdate does whatever a running update can do next: it fails if too many instances have,
// starts on further instances, pauses after a batch, or ends. It is safe to call at any time.
func (ap *applier) advanceUpdate(key Key) {
	job := ap.Jobs[key]
	u, c := *job.Update, job.UpdateConfig()
	forward := u.Status == RollingForward
	if !u.IsRolling() || u.Reserving {
		return
	}
	u.Paced = u.Paced || u.nearsVerdict(job) || (ap.Format >= CapacitySkipFormat && ap.anyUnready(key, &u))
	paced := u.Paced || ap.IsPaced(job)
	if paced {
		ap.delta.UpdatesAwaiting = append(ap.delta.UpdatesAwaiting, key)
	}
	if u.TooManyFailed(c.MaxFailures) {
		leaderRestoresFirst := paced && !forward && u.HasWaiting() // the instances that are not serving
		if !leaderRestoresFirst {
			ap.failUpdate(key, ap.describeFailures(u.Failed))
		}
		return
	}
	first := u.Next
	ap.fillBatch(key, &u, &c, paced)
	done := !u.HasWaiting() && u.InFlight == 0
	if done && forward && u.onlyCanaries(c.Canary) {
		done = !ap.endBatch(key, &u, &c)
	}
	ap.setUpdate(key, &u)
	for _, i := range u.Order[first:u.Next] {
		ap.updateInstance(Slot{key, i}, u.TargetRevision(i), c.Overlap)
	}
	switch {
	case !done:
	case ap.leaderEndsUpdate(job, &u) && !ap.leavesSkipped:
	case forward:
		ap.endUpdate(key, RolledForward, "")
	default:
		ap.endUpdate(key, RolledBack, "")
	}
}

// fillBatch opens a batch in the caller's copy u, and adds the next instances of Order that it does not
// leave to the leader. An update that is not paced takes as many as the batch allows; see update_unpaced.go.
func (ap *applier) fillBatch(key Key, u *Update, c *task.UpdateConfig, paced bool) {
	u.Awaiting = false
	spare := allowance{}
	for u.HasWaiting() && ap.openBatch(key, u, c) {
		if paced && ap.leaderStartsNext(key, u) {
			return
		}
		if ap.Format < PacedFormat && !ap.chooseNextFormat3(key, u, &spare) {
			return
		}
		u.Next++
		u.InFlight++
		u.Begun++
		u.Blocked = time.Time{}
	}
}

// describeFailures returns the stored reason for an update in which too many instances have failed.
func (s *State) describeFailures(instances int) string {
	if instances == 1 {
		return s.message(wording.InstanceFailed)
	}
	return s.message(wording.InstancesFailed, instances)
}

// leaderStartsNext reports whether a paced update leaves its next instance to the leader. There is one
// exception: a rollback restores an instance without a live task at once, because settle would otherwise
// give it another task of the bad revision. An unreachable task may still serve, so it counts as live.
func (ap *applier) leaderStartsNext(key Key, u *Update) bool {
	next := Slot{key, u.Order[u.Next]}
	if u.Status == RollingForward || ap.Tasks[ap.Instances[next].Task].IsLive() {
		return true
	}
	return ap.Format >= UnknownFormat && ap.UnreachableTask(next) != nil
}

// failUpdate rolls an update back if that is possible and configured, and ends it otherwise. One that
// LosesHosts pauses instead of ending, because its revision would then be placed again.
func (ap *applier) failUpdate(key Key, reason string) {
	switch u := *ap.Jobs[key].Update; {
	case u.Status == RollingForward && ap.Jobs[key].UpdateConfig().Rollback:
		ap.rollBack(key, reason)
	case u.Status == RollingForward && u.LosesHosts():
		u.setStatus(ap, key, ForwardPaused, reason)
		ap.setUpdate(key, &u)
	default:
		ap.endUpdate(key, UpdateFailed, reason)
	}
}

// openBatch prepares the caller's copy u for another instance: after a complete batch, it begins the next one
// or pauses, and without a recent pulse, it waits. A batch is either whole, so that all of it must finish before
// the next begins, or a sliding window of instances in flight.
func (ap *applier) openBatch(key Key, u *Update, c *task.UpdateConfig) (hasRoom bool) {
	size, whole := c.Batch(u.Batch)
	if whole && u.Begun >= size {
		if u.InFlight > 0 || ap.endBatch(key, u, c) {
			return false
		}
		size, whole = c.Batch(u.Batch)
	}
	return !ap.waitForPulse(key, u, c) && (whole || u.InFlight < size)
}

// waitForPulse makes an update wait if its last pulse is too old, and reports whether it does.
func (ap *applier) waitForPulse(key Key, u *Update, c *task.UpdateConfig) bool {
	if c.Pulse <= 0 || ap.now.Before(u.Pulsed.Add(time.Duration(c.Pulse))) {
		return false
	}
	ap.by = ""
	u.setStatus(ap, key, updateTable[u.Status][AwaitPulse], ap.message(wording.NoPulse, c.Pulse))
	return true
}

// endBatch ends a batch, and reports whether the update has paused.
func (ap *applier) endBatch(key Key, u *Update, c *task.UpdateConfig) bool {
	pause := c.PauseAfterBatch
	reason := ap.message(wording.BatchDone)
	if c.Canary > 0 && u.Batch == 0 {
		pause = !c.AutoPromote || u.Failed > 0
		reason = ap.canaryMessage(key, u.Failed > 0)
	}
	u.nextBatch()
	if !pause || u.Status != RollingForward {
		return false
	}
	ap.by = "" // the pause is not attributed to a user
	u.setStatus(ap, key, ForwardPaused, reason)
	return true
}

// nextBatch starts the next batch. A rollback uses the batch sizes in reverse order.
func (u *Update) nextBatch() {
	u.Begun = 0
	if u.Status == RollingBack {
		u.Batch = max(0, u.Batch-1)
	} else {
		u.Batch++
	}
}

// TargetRevision returns the revision that an instance is to have now; see Before.Revision.
func (u *Update) TargetRevision(instance int) int {
	switch {
	case u.IsRollingBack():
		return u.PreviousRevision(instance)
	case u.Removes(instance):
		return 0
	}
	return u.Revision
}

// updateInstance gives an instance a revision and puts it in flight. A revision of 0 stops the
// instance, and absentRevision makes it Absent. All its tasks are killed except at most one: a task
// that already is what the revision calls for (RestorableTask) or, with overlap, the predecessor.
func (ap *applier) updateInstance(slot Slot, revision int, overlap bool) {
	var predecessor *Task
	if overlap {
		predecessor = ap.choosePredecessor(slot)
	}
	if ap.mayBlockFix(predecessor) {
		predecessor = ap.chooseStandIn(predecessor, revision)
	}
	ap.startOnInstance(slot, revision, overlap, predecessor)
}

// startOnInstance is updateInstance with the caller's choice of the predecessor, which may be nil.
func (ap *applier) startOnInstance(slot Slot, revision int, overlap bool, predecessor *Task) {
	old := ap.Instances[slot]
	tasks := ap.ActiveTasksOf(slot)
	next := Instance{Wanted: Runs, First: ap.TasksCreated + 1, Task: old.Task, Revision: max(0, revision), Updating: ap.now}
	next.Skippable = ap.Format >= CapacitySkipFormat && old.Wanted == Runs && !ap.HasLiveTask(slot)
	if u := ap.Jobs[slot.Job].Update; ap.Format >= RemovedFormat && u.IsRollingBack() && u.Removes(slot.Instance) {
		next.Skippable = true
	}
	if ap.Format >= HostFaultFormat {
		next.FailedOn = old.FailedOn
	}
	reason := updatedReason(revision)
	if revision <= 0 {
		next.Wanted = Stopped
		reason = ap.message(wording.RemovedByUpdate)
	}
	if revision == absentRevision {
		next.Wanted = Absent
	}
	kept := ap.RestorableTask(slot, revision, overlap)
	if kept != nil {
		next.First = kept.Number
		next.Task = kept.ID
	} else if revision > 0 {
		kept = predecessor
		if overlap {
			next.Fallback = ap.chooseFallback(slot, kept)
		}
		replacesUnready := overlap && ap.mayBlockFix(ap.Predecessor(slot)) // without waiting for its exit
		next.Overlap = kept != nil || next.Fallback != nil || replacesUnready
	}
	ap.Instances[slot] = &next
	for _, t := range tasks {
		if t != kept {
			ap.killTasksFor(KillCause{Revision: max(0, revision)}, []*Task{t}, reason)
		}
	}
	isRestored := kept != nil && !next.Overlap
	hasDeadline := isRestored && (kept.Status == TaskRunning || (kept.Status == TaskStarting && ap.Format >= HeldExitFormat))
	if hasDeadline && !ap.MeetsWatchCondition(kept) { // it must become ready within start_timeout
		t := *kept
		t.setDeadline(ap.updateDeadline(&t))
		ap.putTask(t.ID, &t)
	}
	ap.indexInstance(slot)
	ap.touched = append(ap.touched, slot)
}

// updatedReason returns the stored reason for killing a task that an update replaces.
func updatedReason(revision int) string { return fmt.Sprintf("updated to revision %d", revision) }

// rollBack turns the update around. It reverts all instances that the update has started on or
// skipped: first those that block the rollback, then those that are down, then the rest, each in
// reverse order.
func (ap *applier) rollBack(key Key, reason string) {
	u := *ap.Jobs[key].Update
	u.setStatus(ap, key, RollingBack, reason)
	var added, down, up []int
	for _, i := range slices.Backward(slices.Concat(u.Started(), u.Skipped)) {
		slot := Slot{key, i}
		ap.clearUpdating(slot)
		switch {
		case u.BlocksRollback(ap.Jobs[key], i):
			added = append(added, i)
		case ap.Instances[slot].Wanted == Runs && ap.instanceReady(slot):
			up = append(up, i)
		default:
			down = append(down, i)
		}
	}
	u.Order = slices.Concat(added, down, up)
	u.Skipped = nil
	u.NoCapacity = nil
	u.Awaiting = false
	u.Reserving = false
	u.Next = 0
	u.InFlight = 0
	u.Failed = 0
	u.Accepted = 0
	u.Begun = 0
	ap.setUpdate(key, &u)
	ap.advanceUpdate(key)
}

// BlocksRollback reports whether an instance must be removed before others can be restored. That is
// so if the update added it while changing the job from instances: all to a number. The old
// revision allows one task per host, so the extra instance may occupy a host that another one
// needs.
func (u *Update) BlocksRollback(job *Job, instance int) bool {
	if u.Status != RollingBack || u.PreviousRevision(instance) > 0 {
		return false
	}
	return job.Configs[job.Revision].Job.Everywhere && !job.RunsEverywhere()
}

// clearUpdating marks an instance as no longer in flight, without changing its desired state.
func (ap *applier) clearUpdating(slot Slot) {
	old := ap.Instances[slot]
	if !old.IsInFlight() {
		return
	}
	inst := *old
	inst.Updating = time.Time{}
	ap.Instances[slot] = &inst
	ap.delta.LeftFlight = append(ap.delta.LeftFlight, slot)
}

func (ap *applier) setUpdate(key Key, u *Update) {
	job := *ap.Jobs[key]
	job.Update = u
	ap.Jobs[key] = &job
}

// updateDeadline returns the deadline of a task in an update or overlap: the end of a watch that
// begins now if the task MeetsWatchCondition, and otherwise the end of start_timeout. It returns
// zero if nothing is waiting for the task.
func (ap *applier) updateDeadline(t *Task) time.Time {
	job, inst := ap.Jobs[t.Job], ap.Instances[t.Slot()]
	switch {
	case inst == nil || t.Number < inst.First:
		return time.Time{}
	case job.Update == nil || !inst.IsInFlight():
		return ap.overlapDeadline(inst, t)
	}
	switch {
	case ap.hasWaitedForHost(job, t):
		return timing.Earlier(ap.now.Add(lastPlacementTime), inst.startDeadline(job))
	case !ap.MeetsWatchCondition(t):
		return inst.startDeadline(job)
	}
	return ap.watchEnd(t, job.UpdateWatch())
}

// UpdateWatch returns how long a new task of the job's update must stay ready. With sla_aware, that
// lasts until the task counts toward the sla_policy, so that an earlier exit is a failure.
func (j *Job) UpdateWatch() time.Duration {
	c := j.UpdateConfig()
	if c.SLAAware {
		return time.Duration(max(c.Watch, j.SLAPolicy().Duration))
	}
	return time.Duration(c.Watch)
}

// startDeadline returns the end of start_timeout for an instance in flight. A backoff does not count.
func (inst *Instance) startDeadline(job *Job) time.Time {
	return timing.Later(inst.Updating, inst.After).Add(time.Duration(job.UpdateConfig().StartTimeout))
}

// handleUpdateTimer handles the deadlines set by updateDeadline, awaitReport and scheduleSLARetry.
// A task that is neither ready nor MeetsWatchCondition by then fails its instance, regardless of
// max_per_instance_failures.
func (ap *applier) handleUpdateTimer(old *Task) {
	if ap.awaitReport(old) {
		return
	}
	t := *old
	t.setDeadline(time.Time{})
	ap.saveTask(&t)
	// Clearing the deadline has made the task pass, which settle will notice. failBlocked is only
	// for formats up to 3.
	if t.Ready() || ap.MeetsWatchCondition(&t) {
		ap.failBlocked(ap.Jobs[t.Job])
		return
	}
	inst := *ap.Instances[t.Slot()]
	if !inst.IsInFlight() || inst.Task != t.ID {
		return
	}
	if t.Status == TaskPending {
		if ap.mayAwaitExit(old) {
			ap.restartStartTimeout(old)
			return
		}
		if excused := ap.handleSurplusTimeout(old); excused {
			return
		}
	}
	c := ap.Jobs[t.Job].UpdateConfig()
	reason := ap.message(wording.StartTimeout, c.StartTimeout)
	switch t.Status {
	case TaskRunning:
		reason = ap.message(wording.ReadyTimeout, c.StartTimeout, t.Events[len(t.Events)-1].Message)
		if t.Health != nil {
			reason = fmt.Sprintf("not ready within %s (start_timeout): %s", c.StartTimeout, t.Health.Reason)
		}
	case TaskStarting:
		if t.Health != nil && t.Health.Reason != "" {
			reason += ": " + t.Health.Reason
		}
	case TaskPending:
		reason = ap.message(wording.PlaceTimeout, c.StartTimeout)
		if vetoes := ap.vetoes[t.ID]; vetoes != "" {
			reason += ": " + vetoes
		}
	}
	inst.Failures = c.MaxPerInstanceFailures + 1
	ap.Instances[t.Slot()] = &inst
	ap.recordUpdateFailure(&t, reason, "")
}

// versionRunsElsewhere is runsElsewhere during an update. Only healthy instances of the same
// revision count, because the old revision proves nothing about the new one.
func (ap *applier) versionRunsElsewhere(t *Task) bool {
	for i := range ap.Jobs[t.Job].Size {
		inst := ap.Instances[Slot{t.Job, i}]
		other := ap.Tasks[inst.Task]
		isHealthy := !inst.IsInFlight() && other.Ready()
		if isHealthy && other.Revision == t.Revision && other.Agent != t.Agent {
			return true
		}
	}
	return false
}

// restartStartTimeout makes the start_timeout of a pending task, which may be nil, begin now.
func (ap *applier) restartStartTimeout(old *Task) {
	if !old.IsPending() || old.Until.IsZero() {
		return
	}
	if current := ap.Instances[old.Slot()]; current != nil && current.IsInFlight() {
		inst := *current
		inst.Updating = ap.now
		ap.Instances[old.Slot()] = &inst
		t := *old
		t.Until = ap.statusDeadline(&t)
		ap.putTask(t.ID, &t)
	}
}
