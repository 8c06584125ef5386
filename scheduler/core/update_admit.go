package core

import "cmp"

// The planner offers instances to start in the order that it prefers. This file decides which of them a paced
// update may stop now. An update that is not paced never gets here; see "Updates" in doc.go.

// start adds up to limit of the instances to the step, in order, skipping those that may not stop.
func (p *updatePlanner) start(instances []int, limit int) {
	for _, i := range instances {
		if len(p.step.Start) >= limit {
			return
		}
		if !p.deferRemoval(i) && p.admitStop(i) {
			p.step.Start = append(p.step.Start, i)
		}
	}
}

// admitStop decides whether the update may start on an instance now. It records either the objection, or the
// stop if that takes the instance's serving task at once. A spared instance that admitInBatch admits counts as
// taken for the rest of this Decision, even if the policy then objects.
func (p *updatePlanner) admitStop(instance int) (admitted bool) {
	if p.keepsServingTask(instance) {
		return true
	}
	u := p.job.Update
	stops := p.stops
	overlaps := p.job.updateConfig().Overlap && u.targetRevision(instance) > 0
	keepsServing := overlaps && p.serves[instance]
	if !keepsServing && !p.admitInBatch(instance) {
		return false
	}
	t := p.servingTask(instance)
	purpose := forUpdate
	if u.InFlight == 0 && u.blocksRollback(p.job, instance) {
		purpose = forRemoval
	}
	switch {
	case !p.obeysPolicy():
	case p.state.needsCoordinator(t):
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
	skips := len(p.stranded)+len(p.unplaced)+len(p.job.Update.Skipped) > 0
	return p.job.updateConfig().SLAAware || (skips && p.job.hasExplicitSLA())
}

// policyMayObject reports whether the count or percentage of the sla_policy can keep the update from starting on
// an instance. With overlap, the old task stays until the new one has passed, so only a coordinator can. But an
// instance that is removed has no new task, so an sla_aware update with an explicit policy removes it only if
// enough others are ready. A rollback is exempt: it removes only what the update has added, and waiting would
// keep the bad revision in service.
func (p *updatePlanner) policyMayObject(instance int) bool {
	u, c := p.job.Update, p.job.updateConfig()
	scalesDown := !u.IsRollingBack() && u.removes(instance)
	guardsRemoval := scalesDown && c.SLAAware && p.job.hasExplicitSLA()
	return !c.Overlap || guardsRemoval
}

// admitInBatch is admitReplacement with the update's batch size. It always admits an instance if the
// revision losesHosts, because the tasks on those hosts must not stay.
func (p *updatePlanner) admitInBatch(instance int) (admitted bool) {
	size, _ := new(p.job.updateConfig()).Batch(p.job.Update.Batch)
	return p.job.Update.losesHosts() || p.admitReplacement(instance, size)
}

// keepsServingTask reports whether updating an instance would keep its healthiest task, because
// that already matches the target revision.
func (p *updatePlanner) keepsServingTask(instance int) bool {
	slot := p.slot(instance)
	t := p.state.restorableTask(slot, p.job.Update.targetRevision(instance), p.job.updateConfig().Overlap)
	return t != nil && t.level() >= p.state.ServingTask(slot).level()
}
