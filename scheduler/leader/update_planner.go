package leader

import (
	"math"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// Replacing instances in a fixed order is safe only while all of them are healthy. Otherwise an
// update could stop the last instance that serves, or fail because of an instance that no revision
// could run. So the planner in this file chooses among five actions, and proposes
// them as one UpdateAdvanced event:
//
//	Start     replace an instance, those that do not serve first
//	Skip      stop waiting for an instance that cannot run
//	Watch     put a skipped instance back in flight, because it has found a host
//	Release   stop the old task of a held instance (update_held.go)
//	End       finish although instances were skipped
//
// It may also fail the update. Skipping must not let an untested revision succeed, so a forward
// update skips only if some other instance tries the revision (canTryRevision).

// updatePlanner chooses the next step of an update.
type updatePlanner struct {
	*planner

	// skips has the instances that cannot run, with the reason. It includes Update.NoCapacity.
	skips map[int]skipReason

	// hasInventory is true if the step depends on the master's inventory, which is then current.
	hasInventory bool

	// unplaceable is the result of lacksRoomDespiteRemovals.
	unplaceable bool

	floor floor

	stopping     map[int]bool  // the instances whose tasks the step stops
	roomForecast *roomForecast // nil until forecast is called

	inDoubt            bool // the result of trackDoubt
	hasDeferredRemoval bool // see deferRemoval

	mayPreempt  *bool // hasVictims for the new revision; nil until it is needed
	step        fsm.UpdateAdvanced
	coordinator *fsm.Task // the task for which the coordinator must be asked
}

// plan adds an event if the update can make progress or must fail.
func (p *updatePlanner) plan() {
	u := p.job.Update
	p.step = fsm.UpdateAdvanced{Job: p.job.Key, Revision: u.Revision, Status: u.Status}
	p.hasInventory = p.dependsOnInventory(p.job)
	p.prefetchForOverlap()
	p.findFloor()
	p.planRelease()
	switch {
	case len(p.step.Release) > 0: // a release is a whole step
		p.proposeStep()
	case !u.IsRolling() || u.Reserving:
		p.standBy()
	case u.LosesHosts() && !u.IsRollingBack():
		p.failForLostHosts()
	default:
		p.examine()
		p.planSkipped()
		p.planInstances()
		p.planVerdict()
		p.planFloor()
		p.proposeStep()
	}
}

// standBy is the plan while the update is paused, or waits for a pulse or a reservation. That time does not
// count toward a failure.
func (p *updatePlanner) standBy() {
	p.rollout.blocked = time.Time{}
	p.rollout.verdict = verdict{}
	p.requestPermission() // for a held instance
}

// examine finds the facts on which the later phases depend.
func (p *updatePlanner) examine() {
	u := p.job.Update
	p.findUnusableVolumes()
	p.findNoCapacity()
	willStop := func(i int) bool { return p.serves[i] && !p.cannotRun(i) }
	p.stopsServing = u.InFlight > 0 || slices.ContainsFunc(u.Waiting(), willStop)
	p.unplaceable = p.lacksRoomDespiteRemovals()
	p.inDoubt = p.trackDoubt()
}

// planSkipped decides about the instances that earlier steps have skipped. It watches those that have found
// a host, or ends or fails an update that has nothing else left to do.
func (p *updatePlanner) planSkipped() {
	u := p.job.Update
	p.step.Watch = p.placedSinceSkip()
	releaseWaits := p.objection != "" || p.coordinator != nil
	isOver := p.awaitSkipped()
	if !isOver || releaseWaits {
		return
	}
	p.step.End = u.IsRollingBack() || len(u.NoCapacity) == 0 || p.canTryRevision()
	switch {
	// No instance that could run is left to try the revision. Put a skipped one back in
	// flight, so that it either passes or fails the update.
	case !p.step.End:
		p.step.Watch = u.NoCapacity[:1]
	case p.skipsHideFailure():
		p.step.Failure = wording.CodeNonePassed.With(text.Count(u.Failed, "instance"), len(u.Skipped))
	}
}

// planInstances chooses the instances to start on and to skip, unless what planSkipped has chosen must be
// applied first.
func (p *updatePlanner) planInstances() {
	if p.step.End || len(p.step.Watch) > 0 {
		return
	}
	if p.job.Update.IsRollingBack() {
		p.planRollback()
	} else {
		p.planForward()
	}
	for _, i := range p.step.Skip {
		if p.skips[i].noCapacity {
			p.step.NoCapacity = append(p.step.NoCapacity, i)
		}
	}
}

// requestPermission queries the job's coordinator about the task that is waiting for it, if there is one.
func (p *updatePlanner) requestPermission() {
	p.rollout.coordinator = p.coordinator
	if p.coordinator != nil {
		p.rollout.wakeAt(p.now, p.queryCoordinator(p.now, []*fsm.Task{p.coordinator}, p.decision))
	}
}

// proposeStep adds the event for p.step. If the step is empty, it asks the coordinator instead, or
// fails an update that has been blocked for too long.
func (p *updatePlanner) proposeStep() {
	u := p.job.Update
	progress := makesProgress(&p.step)
	p.rollout.coordinator = p.coordinator
	// Ask only after the step is applied, or the coordinator would still count the tasks that it
	// stops.
	if !progress {
		p.requestPermission()
	}
	if p.objection != "" {
		p.rollout.wakeAt(p.now, p.stops.nextChange(p.job))
	}
	waitsForOthers := p.coordinator != nil || u.InFlight > 0 || p.jobAwaitsHost(p.job.Key)
	if progress || p.objection == "" || waitsForOthers {
		p.rollout.blocked = time.Time{}
	} else if p.step.Failure == "" {
		p.step.Failure = p.rollout.trackBlockage(p.now, p.job, p.objection)
	}
	if progress || p.step.Failure != "" {
		p.rollout.blocked = time.Time{}
		p.decision.Events = append(p.decision.Events, fsm.Event{At: p.now, UpdateAdvanced: &p.step})
	}
}

// planForward plans a step of an update that rolls forward. Instances that cannot run come last,
// because their hosts may return in the meantime. They are skipped if another instance tries the
// revision. If none does, the update starts on those that are down anyway, and is blocked by those
// that still run.
func (p *updatePlanner) planForward() {
	u := p.job.Update
	remaining := u.Waiting()
	maySkip := len(p.skips) > 0 && p.canTryRevision()
	if maySkip {
		p.skipInFlight()
	} else if p.anyLacksCapacity() {
		// Waiting for a placement is futile. Only the update's removal of surplus instances can
		// free a host, so let that proceed.
		p.placing = false
	}
	movable := slices.DeleteFunc(slices.Clone(remaining), p.cannotRun)
	switch {
	case len(movable) > 0:
		p.start(p.chooseOrder(movable), batchRoom(u, p.job.UpdateConfig()))
	case u.InFlight > 0:
	case maySkip:
		p.skip(remaining...)
	default:
		var down []int
		for _, i := range remaining {
			switch t, host := p.servingTask(i), p.skips[i].volumeHost; {
			case !t.IsLive() || p.state.VanishedVolume(t) != nil:
				down = append(down, i)
			case p.state.Drains[host] != nil:
				p.recordWait(t, wording.CodePinnedToDrain.With(i, host))
			default:
				p.recordWait(t, wording.CodePinnedToLost.With(i, host))
			}
		}
		p.start(down, batchRoom(u, p.job.UpdateConfig()))
	}
}

// chooseOrder returns the instances on which the update may start, in order. Those that do not serve
// come first, except that a job from Aurora keeps its order. Among them, the unknown ones are last, so that
// a fix is tried where it can run. The serving ones and the surplus ones,
// which the update removes, are omitted while an instance without a host has been neither placed
// nor skipped, because a skip would make the sla_policy apply to them (admitStop). So are those on
// excluded hosts, which come last (update_excluded.go). It sets p.placing if it waits for an instance that awaitsOldTask.
func (p *updatePlanner) chooseOrder(instances []int) []int {
	instances, excluded := p.splitExcluded(instances)
	keepsOrder := p.job.LatestConfig().Job.IsAurora()
	var down, unknown, rest []int
	for _, i := range instances {
		switch {
		case p.job.Update.Removes(i) || p.serves[i],
			keepsOrder && len(rest) > 0:
			rest = append(rest, i)
		case p.awaitsOldTask(i):
			p.placing = true
		case p.unknown[i] != nil:
			unknown = append(unknown, i)
		default:
			down = append(down, i)
		}
	}
	down = append(down, unknown...)
	if p.placing || slices.ContainsFunc(down, func(i int) bool { return p.pendingTask(i) != nil }) {
		return down
	}
	return slices.Concat(down, rest, excluded)
}

// canTryRevision reports whether the new revision gets tested even if all instances that cannot run
// are skipped: another instance is in Order, or already runs equivalent tasks.
func (p *updatePlanner) canTryRevision() bool {
	u := p.job.Update
	for at, i := range u.Order {
		gone := at < u.Next && p.state.IsAbsent(p.slot(i))
		if !u.Removes(i) && !p.cannotRun(i) && !gone {
			return true
		}
	}
	for i := range u.To {
		inst := p.instance(i)
		runs := inst.Wanted == fsm.Runs && p.state.HasLiveTask(p.slot(i))
		if runs && !p.cannotRun(i) && fsm.SameTasks(p.job.Configs[p.job.RevisionOf(inst)], p.job.Configs[u.Revision]) {
			return true
		}
	}
	return false
}

// skipInFlight skips the instances in flight that cannot run and have no live task. A skip
// makes room in the batch for another instance, so an unknown instance is skipped only if none is
// waiting, the revision LosesHosts, or mayGoPastUnknown.
func (p *updatePlanner) skipInFlight() {
	u := p.job.Update
	for _, i := range u.Started() {
		inst := p.instance(i)
		isDown := p.cannotRun(i) && inst.IsInFlight() && !p.state.Tasks[inst.Task].IsLive()
		if !isDown {
			continue
		}
		if p.unknown[i] == nil || !u.HasWaiting() || u.LosesHosts() || p.mayGoPastUnknown() {
			p.step.Skip = append(p.step.Skip, i)
		}
	}
}

// skip skips instances that await their turn. Skipping one that may return replaces its unreachable
// task, so that requires admitInBatch.
func (p *updatePlanner) skip(instances ...int) {
	for _, i := range instances {
		if !p.mayReturn[i] || p.admitInBatch(i) {
			p.step.Skip = append(p.step.Skip, i)
		}
	}
}

// planRollback plans a step of a rollback. It restores instances in this order:
//
//	blocking   those that must be removed first; see BlocksRollback
//	harmless   those for which no task that is known to serve is stopped
//	unknown    those that may return, and may be serving; harmless if the revision LosesHosts
//	serving    the rest
//
// If no instance is known to serve, it starts on a batch of the unknown ones, and on all blocking
// and harmless ones at once, so that a lost quorum can form again. If the rollback itself has too
// many failures, it still restores the harmless ones, and then fails.
func (p *updatePlanner) planRollback() {
	u, c := p.job.Update, p.job.UpdateConfig()
	failed := u.TooManyFailed(c.MaxFailures)
	p.skipInFlight()
	var blocking, harmless, unknown, serving []int
	for _, i := range u.Waiting() {
		t := p.servingTask(i)
		switch {
		case p.cannotRun(i) && (!t.IsLive() || t.Revision != u.Revision):
			p.skip(i)
		case p.cannotRun(i):
			if !(failed && t.Listed()) && p.admitStop(i) {
				p.step.Skip = append(p.step.Skip, i)
			}
		case u.BlocksRollback(p.job, i) && !failed:
			blocking = append(blocking, i)
		case p.mayReturn[i] && !u.LosesHosts():
			unknown = append(unknown, i)
		case p.serves[i] && !p.keepsServingTask(i):
			serving = append(serving, i)
		default:
			harmless = append(harmless, i)
		}
	}
	switch {
	case failed:
		p.start(harmless, math.MaxInt)
		if p.coordinator == nil && p.objection == "" { // otherwise one of them is still to be restored
			p.step.Failure = wording.CodeInstancesFailed.With(text.Count(u.Failed, "instance"))
		}
	case p.known == 0:
		p.start(unknown, batchRoom(u, c))
		p.start(slices.Concat(blocking, harmless), math.MaxInt)
	default:
		p.start(slices.Concat(blocking, harmless, unknown, serving), batchRoom(u, c))
	}
}

// makesProgress reports whether a step changes an instance or ends the update.
func makesProgress(e *fsm.UpdateAdvanced) bool {
	return e.End || len(e.Start)+len(e.Skip)+len(e.Watch)+len(e.Release) > 0
}

// batchRoom returns on how many more instances the current batch lets an update start.
func batchRoom(u *fsm.Update, c task.UpdateConfig) int {
	size, whole := c.Batch(u.Batch)
	if whole {
		return size - u.Begun
	}
	return size - u.InFlight
}
