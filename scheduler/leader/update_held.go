package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// holds is the leader's knowledge of the capacity that the instances of one update require; see update_room.go.
type holds struct {
	// instances are those that are held, or have a promise and have not been placed since.
	instances []int

	// promised has, by instance, the agent that has capacity for its next task. That is earmarked, or other jobs would
	// use it while the old task is stopping.
	promised map[int]string

	// missing has what each of the other held instances lacks.
	missing map[int]string

	// gathering has the agents on which the exit of batch tasks would make room for the instance gatheringFor.
	gathering    []string
	gatheringFor int

	// offered has the agents whose offer may have room for that instance, with the time of the offer. They are
	// earmarked until a later inventory decides, which includes any task that was launched on the offer.
	offered map[string]time.Time

	keepsQuota bool // see keepScarceQuota

	blockage holdBlockage
}

// lackHost reports whether instances are held, and none has capacity.
func (h *holds) lackHost() bool { return len(h.missing) > 0 && len(h.promised) == 0 }

// bindingPromise returns the agent on which other instances must leave capacity for an instance, or "". A blocked
// instance has none: it may wait without limit, and is checked again before its release.
func (h *holds) bindingPromise(instance int) string {
	if slices.Contains(h.blockage.instances, instance) {
		return ""
	}
	return h.promised[instance]
}

// promise records the result of findRoom for an instance that is being replaced, or that may be.
func (p *updatePlanner) promise(instance int, room roomResult) {
	if room.agent == "" {
		return
	}
	h := &p.rollout.holds
	if !slices.Contains(h.instances, instance) {
		h.instances = append(h.instances, instance)
	}
	makemap.IfNil(&h.promised)
	h.promised[instance] = room.agent
	p.updateForecast(instance)
}

// planRelease adds the held instances that have capacity and may stop to the step. That includes a paused update,
// whose started instances always continue.
func (p *updatePlanner) planRelease() {
	h := &p.rollout.holds
	if p.job.Update.IsRollingBack() {
		*h = holds{}
		return
	}
	held := p.state.HeldInstances(p.job)
	p.forgetPlaced(held)
	var blocked []int
	for _, i := range held {
		room := p.findRoom(i)
		switch {
		// Count the instance as stopped, so that the sla_policy admits no more than could be released.
		case room.missing != "":
			p.stops.record(p.servingTask(i), forUpdate)
			p.recordMissing(i, room.missing)
		case p.admitStop(i):
			p.step.Release = append(p.step.Release, i)
			p.recordStopping(i)
			p.promise(i, room)
			p.keepScarceQuota(i)
		default:
			blocked = append(blocked, i)
			h.blockage.instances = blocked
			p.promise(i, room)
		}
	}
	p.trackHoldBlockage(blocked)
	if len(held) > 0 {
		p.rollout.wakeAt(p.now, p.inventory.received.Add(inventoryInterval))
	}
}

// forgetPlaced discards the conclusions about held instances, and the promises to those that have a host. It also
// ends the promise to an instance that staysPending: the capacity is evidently not there, and others must not wait for it.
func (p *updatePlanner) forgetPlaced(held []int) {
	h := &p.rollout.holds
	isHeld := makemap.Set(held)
	leaving := slices.DeleteFunc(h.instances, func(i int) bool { return !p.awaitsHost(i) || isHeld[i] })
	isLeaving := makemap.Set(leaving)
	maps.DeleteFunc(h.promised, func(i int, _ string) bool { return !isLeaving[i] || p.staysPending(i) })
	isDecided := func(_ string, at time.Time) bool { return len(held) == 0 || p.inventory.asOf.Sub(at) > launchDelay }
	maps.DeleteFunc(h.offered, isDecided)
	h.keepsQuota = h.keepsQuota && len(leaving) > 0
	h.instances = append(leaving, held...)
	h.missing = nil
	h.gathering = nil
	h.blockage.instances = nil
}

// recordMissing records what a held instance lacks. Capacity is gathered for the first such instance.
func (p *updatePlanner) recordMissing(instance int, missing string) {
	h := &p.rollout.holds
	if len(h.missing) == 0 {
		h.gatheringFor = instance
		p.gatherRoom(instance)
	}
	makemap.IfNil(&h.missing)
	h.missing[instance] = missing
}

// HoldReason returns what a held instance lacks, or "".
func (l *Leader) HoldReason(slot fsm.Slot) string {
	if r := l.rollouts[slot.Job]; r != nil {
		return r.holds.missing[slot.Instance]
	}
	return ""
}

// awaitsHost reports whether an instance is wanted, and its next task has not been placed yet.
func (p *updatePlanner) awaitsHost(instance int) bool {
	if !p.state.IsWanted(p.job, instance) {
		return false
	}
	inst := p.instance(instance)
	t := p.state.Tasks[inst.Task]
	return t == nil || t.Number < inst.First || t.Status.AwaitsPlacement()
}

// awaitedRelease returns the newest task of a released instance in flight that lacks a host, if t belongs to
// one that failed while it was held. Otherwise it returns nil. The failure of t's instance is counted already, so
// it must not cause another by taking the only suitable host.
func (l *Leader) awaitedRelease(t *fsm.Task) *fsm.Task {
	r := l.rollouts[t.Job]
	if r == nil || !slices.Contains(r.holds.instances, t.Instance) || l.state.IsOnWatch(t.Slot()) {
		return nil
	}
	for _, i := range r.holds.instances {
		if inst := l.state.Instances[fsm.Slot{Job: t.Job, Instance: i}]; inst != nil && inst.IsInFlight() && !inst.Held {
			return l.state.Tasks[inst.Task]
		}
	}
	return nil
}

// offerToHolds earmarks an offer that may end a hold. Pending tasks would otherwise use it before the next inventory
// shows it.
func (l *Leader) offerToHolds(now time.Time, o *place.Offer) {
	for key, r := range l.rollouts {
		h, job := &r.holds, l.state.Jobs[key]
		if len(h.missing) == 0 || job == nil {
			continue
		}
		need := needOf("", job.LatestConfig())
		need.Avoid = l.avoided.drained
		increase := l.increaseOn(o.Agent.ID, fsm.Slot{Job: key, Instance: h.gatheringFor}, need.Resources)
		if o.Covers(increase) && l.pool.IsEligible(need, o.Agent.ID) {
			makemap.IfNil(&h.offered)
			h.offered[o.Agent.ID] = now
		}
	}
}

// increaseOn returns what a task of an instance requires on an agent beyond what the instance has there.
func (l *Leader) increaseOn(agent string, slot fsm.Slot, want place.Resources) place.Resources {
	for _, t := range l.state.ActiveTasksOf(slot) {
		if t.Agent == agent {
			want = want.Beyond(resourcesOf(l.state.Config(t)))
		}
	}
	return want
}

// hasEndingHolds reports whether an instance has a promise. It has no pending task while its old task stops. It needs
// the offer of the promised agent all the same, and an earmark does not keep that from other frameworks.
func (l *Leader) hasEndingHolds() bool {
	for _, r := range l.rollouts {
		if len(r.holds.promised) > 0 {
			return true
		}
	}
	return false
}

// explainHold returns what the pending task of a held instance is waiting for.
func (l *Leader) explainHold(t *fsm.Task) v1.Cause {
	old := l.state.Predecessor(t.Slot())
	switch {
	case l.state.IsRollingBack(t.Job):
		return Causef(v1.CauseHeld, "not placed, because revision %d is being rolled back", t.Revision)
	case l.isBlockedHold(t.Slot()):
		return Causef(v1.CauseHeld, "a host could run revision %d, but the old task may not stop yet", t.Revision)
	case old == nil || old.Ran.IsZero():
		return Causef(v1.CauseHeld, "waiting for a host that could run revision %d; the old task is being replaced meanwhile", t.Revision)
	}
	return Causef(v1.CauseHeld, "waiting for a host that could run revision %d; the old task keeps running meanwhile", t.Revision)
}
