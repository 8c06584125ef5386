package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// A retry earmark ends when its instance has passed. That is enough if the new task is as large as
// the old one, because its exit makes room for a rollback. But if the update has removed or shrunk the
// instance, a waiting job would take the difference, and the rollback could not get it back. So a
// rollback earmark keeps that difference until the update ends, as the quota does.
//
// Nothing is kept once an overlap has moved an instance to a smaller task on another agent. The whole old task
// in addition to the new one would leave hosts empty. The difference, on the new agent, would block the jobs that
// need that agent, and would not be enough for a rollback that overlaps too. Without overlap, the old task's
// resources must stay, or a rollback would lose instances.
//
// A rollback is only a possibility, and updates can be long. These earmarks therefore yield to every task
// that someone is waiting for; see mayUseRollbackEarmark.

// earmarkForRollback adds the rollback earmark of an instance, and reports whether it needs one. It must
// follow the instance's other earmarks, because it omits what those keep.
func (l *Leader) earmarkForRollback(now time.Time, slot fsm.Slot) bool {
	s := l.state
	job, inst := s.Jobs[slot.Job], s.Instances[slot]
	if inst == nil || job.Update == nil {
		return false
	}
	old, tried := replacedTask(s, job.Update, inst)
	if old == nil || old.Status.Active() {
		return false
	}
	site := old
	if tried != nil && l.mayRestoreOn(tried, old) {
		switch {
		case resourcesOf(s.Config(tried)).Covers(resourcesOf(s.Config(old))):
			site = tried // its exit makes room for the old revision
		case job.UpdateConfig().Overlap && tried.Agent != old.Agent && !tried.Ran.IsZero():
			return false
		}
	}
	l.earmarks.agentDependents.add(site)
	var until time.Time
	if !job.Update.IsRolling() {
		until = pausedDeadline(job, old)
	}
	if hasExpired := !until.IsZero() && !now.Before(until); hasExpired || !l.canKeepFreed(site) {
		return false
	}

	missing := resourcesOf(s.Config(old))
	if t := s.Tasks[inst.Task]; t.ActiveAgent() == site.Agent {
		missing = excessOver(missing, resourcesOf(s.Config(t)))
	}
	for _, e := range l.earmarks.replaced[slot].list {
		if e.agent == site.Agent {
			missing = excessOver(missing, e.need.Resources)
		}
	}
	if missing == (place.Resources{}) {
		return false
	}
	e := &earmark{agent: site.Agent, until: until, slot: slot, config: s.Config(old), kind: rollbackEarmark}
	l.earmarks.addCached(e)
	e.need.Resources = missing
	return true
}

// replacedTask returns the task of an instance that an update has stopped, and the last task of the
// update's revision that was placed. Either may be nil.
func replacedTask(s *fsm.State, u *fsm.Update, inst *fsm.Instance) (old, tried *fsm.Task) {
	rollback := slices.IndexFunc(u.Steps, func(step fsm.UpdateStep) bool { return step.Status == fsm.RollingBack })
	for t := s.Tasks[inst.Task]; t != nil; t = s.Tasks[t.Ancestor] {
		isRestoring := rollback >= 0 && !t.Events[0].At.Before(u.Steps[rollback].At)
		switch {
		case t.Agent == "":
		case t.Revision == u.Revision:
			if tried == nil {
				tried = t
			}
		case isRestoring:
		case t.KillReason == "" || t.Since().Before(u.Steps[0].At):
			return nil, tried
		default:
			return t, tried
		}
	}
	return nil, tried
}

// mayRestoreOn reports whether a rollback could use t's agent instead of old's.
func (l *Leader) mayRestoreOn(t, old *fsm.Task) bool {
	current, previous := l.state.Config(t), l.state.Config(old)
	if maps.Equal(current.Job.Constraints, previous.Job.Constraints) {
		return true
	}
	// A job with instances: all needs each of its hosts back, and earmarkVacated keeps none that the update excludes.
	if previous.Job.Everywhere && t.Agent != old.Agent {
		return false
	}
	l.earmarks.capacityDependents.add(t) // its attributes come with its offers
	// Without a group, the job's own tasks reach no limit.
	return l.pool.IsEligible(needOf("", previous), t.Agent)
}

// mayUseRollbackEarmark reports whether the next task of a service's instance may use the resources of another
// job's rollback earmark. It may only if
//
//   - their job is being updated, because that update would otherwise fail,
//   - they replace a task that was placed, or
//   - they are newer than the earmark's update, because a command may be waiting for them.
//
// A task with a replacement earmark first waits for the offer of its own resources; see freedOfferDue.
func (l *Leader) mayUseRollbackEarmark(now time.Time, e *earmark, slot fsm.Slot) bool {
	s := l.state
	inst := s.Instances[slot]
	if inst == nil {
		return false
	}
	t := s.Tasks[inst.Task]
	if t == nil || now.Before(l.freedOfferDue(t)) {
		return false
	}
	if s.Jobs[slot.Job].Update != nil || s.PlacedAncestor(t) != nil {
		return true
	}
	owner := s.Jobs[e.slot.Job]
	return owner == nil || owner.Update == nil || !t.Events[0].At.Before(owner.Update.Steps[0].At)
}

// freedOfferDue returns until when a pending task leaves rollback earmarks alone, because the resources of
// its ancestor are about to be offered. It returns zero if the task has no reason to wait.
func (l *Leader) freedOfferDue(t *fsm.Task) time.Time {
	cached := l.earmarks.replaced[t.Slot()]
	if l.earmarks.rollbacks == 0 || cached == nil || !t.IsPending() {
		return time.Time{}
	}
	isEnough := func(e *earmark) bool {
		return e.kind == replacementEarmark && !e.precedesExit && e.need.Covers(resourcesOf(l.state.Config(t)))
	}
	if !slices.ContainsFunc(cached.list, isEnough) {
		return time.Time{}
	}
	return t.Since().Add(capWait(l.state.Jobs[t.Job], offerSettleTime))
}
