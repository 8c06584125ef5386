package core

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// updatePlanner chooses the next step of a paced update.
type updatePlanner struct {
	*planner

	stranded    map[int]string // by instance, the result of strandedOn
	unplaced    map[int]bool   // see findUnplaced
	mayPreempt  *bool          // hasVictims for the new revision; nil until it is needed
	step        UpdateAdvanced
	coordinator *Task // the task for which the coordinator must be asked
}

// plan adds an event if the update can make progress or must fail.
func (p *updatePlanner) plan() {
	u := p.job.Update
	if (u.Status != RollingForward && u.Status != RollingBack) || u.Reserving {
		p.rollout.blocked = time.Time{}
		return
	}
	p.step = UpdateAdvanced{Job: p.job.Key, Revision: u.Revision, Status: u.Status}
	if u.losesHosts() && !u.IsRollingBack() {
		if p.rollout.hasElapsed(p.now, u.LostHosts[1].At, lossSpread) { // no host with the old revision has followed
			p.step.Failure = wording.CodeHostsLost.With(u.LostHosts[0].Host, u.LostHosts[1].Host)
			p.decision.Events = append(p.decision.Events, Event{At: p.now, UpdateAdvanced: &p.step})
		}
		return
	}
	p.findStranded()
	p.findUnplaced()
	p.stopsServing = u.InFlight > 0 || slices.ContainsFunc(u.Order[u.Next:], func(i int) bool { return p.serves[i] && !p.cannotRun(i) })
	p.step.Watch = p.placedSinceSkip()
	if p.givesUpOnSkipped() {
		p.step.End = u.IsRollingBack() || len(u.Unplaced) == 0 || p.canTryRevision()
		if !p.step.End { // the instances that were to try the revision are gone
			p.step.Watch = u.Unplaced[:1]
		} else if p.skipsHideFailure() {
			p.step.Failure = wording.CodeNonePassed.With(text.Count(u.Failed, "instance"), len(u.Skipped))
		}
	}
	switch {
	case p.step.End || len(p.step.Watch) > 0: // the next step depends on it
	case u.IsRollingBack():
		p.planRollback()
	default:
		p.planForward()
	}
	for _, i := range p.step.Skip {
		if p.unplaced[i] {
			p.step.Unplaced = append(p.step.Unplaced, i)
		}
	}
	progress := p.step.End || len(p.step.Start)+len(p.step.Skip)+len(p.step.Watch) > 0
	p.rollout.coordinator = p.coordinator
	if p.coordinator != nil && !progress { // otherwise the coordinator would still count the tasks being stopped
		p.rollout.wakeAt(p.queryCoordinator(p.now, []*Task{p.coordinator}, p.decision))
	}
	if p.objection != "" {
		p.rollout.wakeAt(p.stops.nextChange(p.job))
	}
	if progress || p.objection == "" || p.coordinator != nil || u.InFlight > 0 || p.jobAwaitsHost(p.job.Key) {
		p.rollout.blocked = time.Time{}
	} else if p.step.Failure == "" {
		p.step.Failure = p.rollout.blockedTooLong(p.now, p.job, p.objection)
	}
	if progress || p.step.Failure != "" {
		p.rollout.blocked = time.Time{}
		p.decision.Events = append(p.decision.Events, Event{At: p.now, UpdateAdvanced: &p.step})
	}
}

func (p *updatePlanner) findStranded() {
	if len(p.state.Volumes) == 0 {
		return
	}
	for i := range p.job.Size {
		host, recheck := p.strandedOn(p.now, p.slot(i), p.job.Configs[p.job.Update.targetRevision(i)])
		p.rollout.wakeAt(recheck)
		if host != "" {
			initMap(&p.stranded)
			p.stranded[i] = host
		}
	}
}

// planForward updates stranded instances last, because their hosts may return in the meantime. It
// skips them only if another instance tries the new revision.
func (p *updatePlanner) planForward() {
	u := p.job.Update
	remaining := u.Order[u.Next:]
	maySkip := len(p.stranded)+len(p.unplaced) > 0 && p.canTryRevision()
	if maySkip {
		p.skipHostlessInFlight()
	} else if len(p.unplaced) > 0 { // only the removal of an instance can free a host
		p.placing = false
	}
	movable := slices.DeleteFunc(slices.Clone(remaining), p.cannotRun)
	switch {
	case len(movable) > 0:
		p.start(p.inTurn(movable), u.room(p.job.updateConfig()))
	case u.InFlight > 0:
	case maySkip:
		p.skip(remaining...)
	default:
		var down []int
		for _, i := range remaining {
			switch t, host := p.state.ServingTask(p.slot(i)), p.stranded[i]; {
			case !t.isLive() || p.state.vanishedVolume(t) != nil:
				down = append(down, i)
			case p.state.Drains[host] != nil:
				p.recordWait(t, wording.CodePinnedToDrain.With(i, host))
			default:
				p.recordWait(t, wording.CodePinnedToLost.With(i, host))
			}
		}
		p.start(down, u.room(p.job.updateConfig()))
	}
}

// inTurn returns the instances on which the update may start, those that do not serve first. No serving
// one follows a pending one before that is placed or skipped, because a skip makes the policy apply.
func (p *updatePlanner) inTurn(instances []int) []int {
	keepsOrder := p.job.latestConfig().Job.IsAurora()
	var down, rest []int
	for _, i := range instances {
		switch {
		case i >= p.job.Update.To || p.serves[i] || (keepsOrder && len(rest) > 0):
			rest = append(rest, i)
		case p.mayReturn(i):
			p.placing = true
		default:
			down = append(down, i)
		}
	}
	if p.placing || slices.ContainsFunc(down, func(i int) bool { return p.pendingTask(i) != nil }) {
		return down
	}
	return append(down, rest...)
}

// canTryRevision reports whether an instance that is not stranded runs the tasks of the new revision,
// or is going to get them.
func (p *updatePlanner) canTryRevision() bool {
	u := p.job.Update
	for at, i := range u.Order {
		gone := at < u.Next && p.state.isAbsent(p.slot(i))
		if i < u.To && !p.cannotRun(i) && !gone {
			return true
		}
	}
	for i := range u.To {
		inst := p.state.Instances[p.slot(i)]
		runs := inst.Wanted == Runs && p.state.hasLiveTask(p.slot(i))
		if runs && !p.cannotRun(i) && SameTasks(p.job.Configs[p.job.revisionOf(inst)], p.job.Configs[u.Revision]) {
			return true
		}
	}
	return false
}

// skipHostlessInFlight skips the instances in flight that have no host.
func (p *updatePlanner) skipHostlessInFlight() {
	u := p.job.Update
	for _, i := range u.Order[:u.Next] {
		inst := p.state.Instances[p.slot(i)]
		hostless := p.cannotRun(i) && !inst.Updating.IsZero() && !p.state.Tasks[inst.Task].isLive()
		if hostless && (p.unknown[i] == nil || u.Next == len(u.Order) || u.losesHosts() || p.mayGoPastUnknown()) {
			p.step.Skip = append(p.step.Skip, i)
		}
	}
}

// skip skips instances that await their turn. That takes the tasks of unknown ones.
func (p *updatePlanner) skip(instances ...int) {
	for _, i := range instances {
		if !p.spared[i] || p.mayReplace(i) {
			p.step.Skip = append(p.step.Skip, i)
		}
	}
}

// planRollback first restores the instances for which it stops no serving task. If none serves, it
// restores all that are not unknown at once, so that a lost quorum can form again, and before it gives up.
func (p *updatePlanner) planRollback() {
	u, c := p.job.Update, p.job.updateConfig()
	failed := u.tooManyFailed(c.MaxFailures)
	p.skipHostlessInFlight()
	var blocking, harmless, unknown, serving []int
	for _, i := range u.Order[u.Next:] {
		t := p.state.ServingTask(p.slot(i))
		switch {
		case p.cannotRun(i) && (!t.isLive() || t.Revision != u.Revision):
			p.skip(i)
		case p.cannotRun(i):
			if !(failed && t.Listed()) && p.mayStop(i) {
				p.step.Skip = append(p.step.Skip, i)
			}
		case u.blocksRollback(p.job, i) && !failed:
			blocking = append(blocking, i)
		case p.spared[i] && !u.losesHosts():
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
		p.start(unknown, u.room(c))
		p.start(slices.Concat(blocking, harmless), math.MaxInt)
	default:
		p.start(slices.Concat(blocking, harmless, unknown, serving), u.room(c))
	}
}

// start adds up to limit of the instances to the step, in order, skipping those that may not stop.
func (p *updatePlanner) start(instances []int, limit int) {
	for _, i := range instances {
		if len(p.step.Start) >= limit {
			return
		}
		if p.mayStop(i) {
			p.step.Start = append(p.step.Start, i)
		}
	}
}

// mayStop reports whether the update may stop an instance now, and if so records that it does. With
// overlap, the old task stays until the new one is healthy, so only a coordinator can object.
func (p *updatePlanner) mayStop(instance int) bool {
	if p.keepsServingTask(instance) {
		return true
	}
	u, c, stops := p.job.Update, p.job.updateConfig(), p.stops
	if keepsServing := c.Overlap && p.serves[instance]; !keepsServing && !p.mayReplace(instance) {
		return false
	}
	t := p.state.ServingTask(p.slot(instance))
	purpose := forUpdate
	if u.InFlight == 0 && u.blocksRollback(p.job, instance) {
		purpose = forRemoval
	}
	skips := len(p.stranded)+len(p.unplaced)+len(u.Skipped) > 0
	obeysPolicy := c.SLAAware || (skips && p.job.hasExplicitSLA())
	switch {
	case !obeysPolicy:
	case p.state.needsCoordinator(t):
		if p.coordinator != nil || !p.permits(p.now, t) { // it is asked about one instance at a time, in order
			p.coordinator = cmp.Or(p.coordinator, t)
			return false
		}
		delete(p.allowed, t.ID)
	case !c.Overlap && !stops.allows(t, purpose):
		p.recordWait(t, stops.objection(t, purpose))
		return false
	}
	if !c.Overlap {
		stops.record(t, purpose)
	}
	return true
}

// mayReplace is take for an update. It spares no task of a revision that losesHosts.
func (p *updatePlanner) mayReplace(instance int) bool {
	size, _ := new(p.job.updateConfig()).Batch(p.job.Update.Batch)
	return p.job.Update.losesHosts() || p.admitReplacement(instance, size)
}

// keepsServingTask reports whether an instance has a task that the update wants, and none that is healthier.
func (p *updatePlanner) keepsServingTask(instance int) bool {
	slot := p.slot(instance)
	t := p.state.restorableTask(slot, p.job.Update.targetRevision(instance), p.job.updateConfig().Overlap)
	return t != nil && t.level() >= p.state.ServingTask(slot).level()
}

// cannotRun reports whether a new task of an instance could not run.
func (p *updatePlanner) cannotRun(instance int) bool {
	return p.stranded[instance] != "" || p.unplaced[instance]
}
