package leader

import (
	"cmp"
	"slices"
)

// The planner offers instances to start in the order that it prefers. This file decides which of them an
// update may stop now.

// start adds up to limit of the instances to the step, in order, skipping those that may not stop. An instance whose
// successor lacks capacity is held. A step holds all of its instances or none, so it ends where that changes.
func (p *updatePlanner) start(instances []int, limit int) {
	u := p.job.Update
	getsRevision := func(i int) bool { return !u.Removes(i) }
	for _, i := range instances {
		if len(p.step.Start) >= limit {
			return
		}
		if p.deferRemoval(i) {
			continue
		}
		var room roomResult
		if p.hasInventory && !p.job.UpdateConfig().Overlap {
			room = p.findRoom(i)
		}
		holds := room.missing != ""
		if getsRevision(i) && holds != p.step.Hold && slices.ContainsFunc(p.step.Start, getsRevision) {
			return
		}
		if !p.admitStop(i) {
			continue
		}
		p.step.Start = append(p.step.Start, i)
		p.step.Hold = p.step.Hold || holds
		if !holds {
			p.recordStopping(i)
		}
		if room.agent != "" {
			p.promise(i, room)
			p.keepScarceQuota(i)
		}
	}
}

// admitStop decides whether the update may start on an instance now. It records either the objection, or the
// stop if that takes the instance's serving task at once. An instance that admitInBatch admits may no
// longer return for the rest of this Decision, even if the policy then objects.
func (p *updatePlanner) admitStop(instance int) (admitted bool) {
	if p.keepsServingTask(instance) {
		return true
	}
	u := p.job.Update
	stops := p.stops
	overlaps := p.job.UpdateConfig().Overlap && u.TargetRevision(instance) > 0
	keepsServing := overlaps && p.serves[instance]
	if !keepsServing && !p.admitInBatch(instance) {
		return false
	}
	if !p.admitAboveFloor(instance, overlaps) {
		return false
	}
	t := p.servingTask(instance)
	purpose := forUpdate
	if u.InFlight == 0 && u.BlocksRollback(p.job, instance) {
		purpose = forRemoval
	}
	switch {
	case !p.obeysPolicy():
	case needsCoordinator(p.state, t):
		if p.coordinator != nil || !p.coordinators.permits(p.now, t) { // it is asked about one instance at a time, in order
			p.coordinator = cmp.Or(p.coordinator, t)
			return false
		}
		delete(p.coordinators.allowed, t.ID)
	case p.policyMayObject(instance) && !stops.allows(t, purpose):
		p.recordWait(t, stops.objection(t, purpose))
		return false
	}
	if !overlaps {
		stops.record(t, purpose)
	}
	return true
}

// obeysPolicy reports whether the sla_policy applies to the update. It does with sla_aware. An explicit policy
// also applies if some instance cannot run or was skipped, since the batch size then no longer bounds how many
// are down.
func (p *updatePlanner) obeysPolicy() bool {
	skips := len(p.skips)+len(p.job.Update.Skipped) > 0
	return p.job.UpdateConfig().SLAAware || (skips && p.job.HasExplicitSLA())
}

// policyMayObject reports whether the count or percentage of the sla_policy can keep the update from starting on
// an instance. With overlap, the old task stays until the new one has passed, so only a coordinator can. But an
// instance that is removed has no new task, so an sla_aware update with an explicit policy removes it only if
// enough others are ready. A rollback is exempt: it removes only what the update has added, and waiting would
// keep the bad revision in service.
func (p *updatePlanner) policyMayObject(instance int) bool {
	u, c := p.job.Update, p.job.UpdateConfig()
	scalesDown := !u.IsRollingBack() && u.Removes(instance)
	guardsRemoval := scalesDown && c.SLAAware && p.job.HasExplicitSLA()
	return !c.Overlap || guardsRemoval
}

// admitInBatch is admitReplacement with the update's batch size. It always admits an instance if the
// revision LosesHosts, because the tasks on those hosts must not stay.
func (p *updatePlanner) admitInBatch(instance int) (admitted bool) {
	size, _ := new(p.job.UpdateConfig()).Batch(p.job.Update.Batch)
	return p.job.Update.LosesHosts() || p.admitReplacement(instance, size)
}

// keepsServingTask reports whether updating an instance would keep its healthiest task, because
// that already matches the target revision.
func (p *updatePlanner) keepsServingTask(instance int) bool {
	slot := p.slot(instance)
	t := p.state.RestorableTask(slot, p.job.Update.TargetRevision(instance), p.job.UpdateConfig().Overlap)
	return t != nil && t.Level() >= p.state.ServingTask(slot).Level()
}
