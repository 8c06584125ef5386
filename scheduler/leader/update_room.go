package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// An update stops the task of an instance only if its successor can then be placed. Otherwise it holds the instance
// (update_held.go).
//
// A successor that fits in place of the old task requires no check. For any other, the planner looks for an agent in
// the master's inventory. It adds what the old task frees and what the successor may preempt, and subtracts what is
// earmarked or promised. The agent is then promised to the instance until its task is placed, so that no other
// instance or update counts on the same capacity. For example, two services grow from 1 CPU to 2, and only one
// host has 3 CPUs free:
//
//	0:00  that host is promised to the first service, whose old task stops
//	0:00  1 CPU is left there, so the second service is held
//	0:05  the first service's new task is placed, and takes the place of its promise
//
// An instance without a live task has nothing to lose, so it is held only if no host could take it even when empty.
//
// Mesos knows nothing of promises, and may offer the capacity to another framework.
//
// Offers cannot replace the inventory: a full host makes none, a quota trims them, and collecting them
// keeps them from other frameworks.

// roomResult is the result of looking for capacity for the next task of an instance.
type roomResult struct {
	agent   string // "" if there is none, or if the instance requires none
	missing string // what is missing; "" if the instance may be replaced
}

// awaitsInventory requests the master's inventory if the next step of a job's update depends on it, and reports
// whether it has yet to arrive.
func (l *Leader) awaitsInventory(now time.Time, job *fsm.Job) bool {
	return !l.inventory.isCurrent(now) && l.dependsOnInventory(job) && l.RequestInventory(now)
}

// dependsOnInventory reports whether a job's update has a held instance, or may start on one that requires a check.
func (l *Leader) dependsOnInventory(job *fsm.Job) bool {
	if job == nil || job.Update == nil || job.Update.IsRollingBack() || !l.state.IsPaced(job) {
		return false
	}
	u := job.Update
	requiresCheck := func(i int) bool { return l.requiresRoomCheck(job, i) }
	if len(l.state.HeldInstances(job)) > 0 {
		return true
	}
	if !u.IsRolling() || u.Reserving {
		return false
	}
	if mayDeferRemovals(u) {
		return slices.ContainsFunc(u.Order, requiresCheck)
	}
	mayStart := batchRoom(u, job.UpdateConfig()) > 0 && !job.UpdateConfig().Overlap
	return mayStart && slices.ContainsFunc(u.Waiting(), requiresCheck)
}

// mayDeferRemovals reports whether an update has yet to remove instances, and does so only if its revision can run.
func mayDeferRemovals(u *fsm.Update) bool {
	return u.Accepted == 0 && slices.ContainsFunc(u.Waiting(), u.Removes)
}

// lastPlacedTask returns the task whose place the next task of an instance takes, or nil if none has had a host.
func lastPlacedTask(s *fsm.State, slot fsm.Slot) *fsm.Task {
	t := s.Predecessor(slot)
	if t == nil || !s.Instances[slot].Held {
		t = s.ServingTask(slot)
	}
	if t != nil && t.Agent == "" {
		return s.PlacedAncestor(t)
	}
	return t
}

// requiresRoomCheck reports whether the new revision needs more than an instance has.
func (l *Leader) requiresRoomCheck(job *fsm.Job, instance int) bool {
	slot := fsm.Slot{Job: job.Key, Instance: instance}
	old := lastPlacedTask(l.state, slot)
	if job.Update.Removes(instance) || old == nil {
		return false
	}
	config := job.LatestConfig()
	if old.IsLive() && config.HasStorage() && l.state.Config(old).HasStorage() { // reserveIncrease has secured the increase
		return false
	}
	hasLostHost := !old.IsLive() && !config.HasStorage() && (old.MayRun() || l.avoided.drained[old.Agent] != "")
	return hasLostHost || !l.fitsInPlaceOf(old, config)
}

// findRoom looks for capacity for the next task of an instance.
func (p *updatePlanner) findRoom(instance int) roomResult {
	slot := p.slot(instance)
	old := lastPlacedTask(p.state, slot)
	requiresCheck := p.requiresRoomCheck(p.job, instance)
	// Without an inventory, a hold would never end, and keep a fix such as more memory from an instance that is down.
	isProtected := p.serves[instance] || p.instance(instance).Held
	switch {
	case !p.hasInventory || p.job.Update.Removes(instance):
		return roomResult{}
	case !requiresCheck && old != nil:
		return roomResult{agent: old.Agent}
	case p.inventory.err != nil && requiresCheck && isProtected && p.needsFreeCapacity(instance):
		return roomResult{missing: "the capacity of the agents is unknown: " + p.inventory.err.Error()}
	case p.inventory.err != nil:
		return roomResult{}
	}
	agent, missing := p.forecast().find(instance)
	if agent == "" && requiresCheck && !p.needsFreeCapacity(instance) {
		agent, missing = p.forecast().findOnEmptyAgents(instance)
	}
	switch {
	case agent != "":
		return roomResult{agent: agent}
	case requiresCheck:
		return roomResult{missing: missing}
	}
	return roomResult{} // a new instance waits as a pending task
}

// needsFreeCapacity reports whether an instance may be replaced only if there is capacity now. Otherwise a host that
// is large enough suffices: the instance was down when the update reached it, its volume determines its host, or a
// revision with instances: all is meant to remove it from its host.
func (p *updatePlanner) needsFreeCapacity(instance int) bool {
	slot, inst := p.slot(instance), p.instance(instance)
	wasLive := p.state.HasLiveTask(slot) || (inst.Held && !inst.Skippable)
	old := lastPlacedTask(p.state, slot)
	if !wasLive || old == nil || p.hasHome(instance) {
		return false
	}
	return !p.job.RunsEverywhere() || p.pool.IsEligibleInstead(needOf(p.job.Key, p.job.LatestConfig()), old.Agent, old.Status.Active())
}

// hasHome reports whether the next task of an instance uses a volume that exists.
func (p *updatePlanner) hasHome(instance int) bool {
	config := p.job.LatestConfig()
	return config.HasStorage() && fsm.StorageOf(p.state, p.slot(instance)).VolumeSet(config).Home != nil
}

// isFinite reports whether a task exits by itself.
func (l *Leader) isFinite(t *fsm.Task) bool { return !l.state.Config(t).Job.Service }

// lacksRoomDespiteRemovals reports whether the revision could not be placed even after the update had removed its
// surplus instances, and all batch tasks had exited.
func (p *updatePlanner) lacksRoomDespiteRemovals() bool {
	u := p.job.Update
	if !p.hasInventory || !mayDeferRemovals(u) {
		return false
	}
	first := slices.IndexFunc(u.Order, func(i int) bool { return !u.Removes(i) })
	if first < 0 || !p.requiresRoomCheck(p.job, u.Order[first]) {
		return false
	}
	if p.inventory.err != nil {
		return true
	}
	forecast := p.newRoomForecast(func(t *fsm.Task) bool {
		return p.isFinite(t) || (t.Job == p.job.Key && u.Removes(t.Instance))
	})
	find := forecast.find
	if !p.needsFreeCapacity(u.Order[first]) {
		find = forecast.findOnEmptyAgents
	}
	agent, _ := find(u.Order[first])
	return agent == ""
}

// gatherRoom keeps pending batch tasks from using what running ones free, wherever that would make room for a held
// instance. A backlog would otherwise starve the update.
func (p *updatePlanner) gatherRoom(instance int) {
	if p.inventory.err != nil {
		return
	}
	h := &p.rollout.holds
	h.gathering = p.newRoomForecast(p.isFinite).findAll(instance)
	if len(h.gathering) > 0 {
		p.keepScarceQuota(instance)
	}
}

// keepScarceQuota stops the placement of batch tasks if they could use up the Mesos quota that an instance requires.
// Earmarks cannot prevent that, because a quota applies to all agents.
func (p *updatePlanner) keepScarceQuota(instance int) {
	if p.inventory.room != nil && p.forecast().isQuotaScarce(instance) {
		p.rollout.holds.keepsQuota = true
	}
}

// yieldsQuota reports whether a pending task must wait, because an update keeps the rest of the Mesos quota.
func (l *Leader) yieldsQuota(t *fsm.Task) bool {
	return l.earmarks.keepsQuota && !ignoresGathering(&l.state.Config(t).Job)
}
