package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// The resources that the task of a service frees must still be there for the next task of its instance. They
// are earmarked in three stages. For example, an update replaces task #1 on agent a of a full cluster, while
// another job is waiting for capacity:
//
//	0:00  #1 is being killed; its resources are earmarked already, because their offer may arrive
//	      before its last report (earmarkExiting)
//	0:05  #1 has exited, and #2 is PENDING; they stay earmarked for #2 (earmarkFromAncestor)
//	0:06  #2 is placed on another agent; they stay earmarked for a retry or a rollback (earmarkForRetry)
//	1:00  #2 has passed its watch; earmarks_rollback.go decides whether anything is still kept
//
// Had #2 been placed on a, and been as large as #1, it would have needed no retry earmark, because its own
// exit would free the same resources.

// earmarkExiting adds the earmark of a task that is about to exit, and reports whether
// there is one. t may be nil.
func (l *Leader) earmarkExiting(now time.Time, t *fsm.Task, until time.Time) bool {
	if t.ActiveAgent() == "" || !now.Before(until) {
		return false
	}
	until = rebase(now, until).Round(0) // the other expiries are wall-clock times
	e := &earmark{agent: t.Agent, until: until, slot: t.Slot(), config: l.state.Config(t), kind: replacementEarmark, precedesExit: true}
	switch u := l.state.Jobs[t.Job].Update; {
	case l.keepsFreed(t):
		next := l.state.Tasks[l.state.Instances[e.slot].Task]
		e.isReplaced = next != t && next.Listed()
	case u != nil && !u.IsRollingBack() && u.Removes(t.Instance) && l.canKeepFreed(t):
		e.kind = rollbackEarmark
	default:
		return false
	}
	l.earmarks.addCached(e)
	l.earmarks.agentDependents.add(t)
	return true
}

// earmarkForInstance adds the earmarks of an instance in the earmarkCache, or removes the instance
// from there if it needs none.
func (l *Leader) earmarkForInstance(now time.Time, slot fsm.Slot) {
	cached := l.earmarks.replaced[slot]
	if cached.isBetweenTasks {
		cached.isBetweenTasks = l.earmarkBetweenTasks(now, slot)
	}
	for id, until := range cached.exiting {
		if !l.earmarkExiting(now, l.state.Tasks[id], until) {
			delete(cached.exiting, id)
		}
	}
	if cached.isBetweenTasks || len(cached.exiting) > 0 {
		l.earmarks.scheduleExpiry(slot)
	} else {
		delete(l.earmarks.replaced, slot)
	}
}

// earmarkBetweenTasks adds the earmarks on what the earlier tasks of an instance have freed, and reports whether it
// may still need any.
func (l *Leader) earmarkBetweenTasks(now time.Time, slot fsm.Slot) bool {
	waits := l.earmarkForReplacement(now, slot)
	oldTaskWaits := l.earmarkForFallbackTask(now, slot)
	mayRetry := l.earmarkForRetry(now, slot)
	mayRollBack := l.earmarkForRollback(now, slot)
	if waits && hasLongBackoff(l.state.Instances[slot], now) { // time alone can give it a retry earmark
		l.earmarks.instanceChanged(slot)
	}
	return waits || oldTaskWaits || mayRetry || mayRollBack
}

// hasLongBackoff reports whether more than maxEarmarkTime remains of the instance's backoff.
func hasLongBackoff(inst *fsm.Instance, now time.Time) bool {
	return inst.After.Sub(now) > maxEarmarkTime
}

// earmarkForReplacement adds the replacement earmark of an instance whose newest task is not placed
// yet. It adds that task to firstInLine if it belongs there, and reports whether it does.
func (l *Leader) earmarkForReplacement(now time.Time, slot fsm.Slot) bool {
	s, inst := l.state, l.state.Instances[slot]
	if inst == nil {
		return false
	}
	t := s.Tasks[inst.Task]
	if t == nil || !t.Status.AwaitsPlacement() {
		return false
	}
	// An update that has stopped the instance's task fails unless the replacement is placed, so
	// that goes first even without an earmark.
	updateNeedsIt := inst.IsInFlight() && !inst.Skippable
	earmarked := l.earmarkFromAncestor(now, t)
	if !earmarked && !updateNeedsIt {
		return false
	}
	if l.earmarks.firstInLine[t.Job] == nil {
		makemap.IfNil(&l.earmarks.firstInLine)
		l.earmarks.firstInLine[t.Job] = map[int]*fsm.Task{}
	}
	l.earmarks.firstInLine[t.Job][t.Instance] = t
	return true
}

// earmarkFromAncestor earmarks the resources of t's last placed ancestor for t, and reports whether
// it has. The earmark ends after freedOfferTimeout: if t is still pending by then, the resources
// have gone elsewhere or do not suit it.
func (l *Leader) earmarkFromAncestor(now time.Time, t *fsm.Task) bool {
	s := l.state
	old := s.PlacedAncestor(t)
	pendingFrom := t.Since()
	if t.Status == fsm.TaskThrottled {
		pendingFrom = t.Until
	}
	if old == nil || old.Status.Active() || pendingFrom.Sub(old.Since()) > maxEarmarkTime {
		return false
	}
	start := timing.Later(timing.Later(pendingFrom, old.Since()), l.placeableSince(now, t))
	timeout := freedOfferTimeout
	// t is larger than its ancestor, so the earmark alone may never be enough. Give it up sooner.
	if !resourcesOf(s.Config(old)).Covers(resourcesOf(s.Config(t))) {
		timeout = placementTime
	}
	l.earmarks.capacityDependents.add(old) // a sibling's drop there changes placeableSince
	return l.earmarkFreed(now, old, replacementEarmark, start.Add(timeout))
}

// earmarkForRetry adds the retry earmark of an instance, and reports whether it needs one. A
// replacement may be smaller than the old task, be placed on a broken host, or fit nowhere. If it
// then fails, it frees nothing of use to a retry or a rollback. So the resources of the last task that
// ran stay earmarked until a replacement runs or, in an update, until the instance has passed or is
// restored. retryDeadline limits that.
func (l *Leader) earmarkForRetry(now time.Time, slot fsm.Slot) bool {
	s := l.state
	job := l.state.Jobs[slot.Job]
	inst := l.state.Instances[slot]
	if inst == nil || hasLongBackoff(inst, now) {
		return false
	}
	updating := keepsForRollback(s, job, inst)
	t := s.Tasks[inst.Task]
	old := t
	if restoresUnplaced(s, job, t) {
		old = s.Tasks[t.Ancestor]
	}
	isOfUpdate := func(t *fsm.Task) bool { return updating && t.Revision == job.Update.Revision }
	for old != nil && (old.Ran.IsZero() || isOfUpdate(old)) {
		old = s.Tasks[old.Ancestor]
	}
	if old == nil || old.Status.Active() {
		return false
	}
	l.earmarks.agentDependents.add(old)
	hasReturned := t.Agent == old.Agent && resourcesOf(s.Config(t)).Covers(resourcesOf(s.Config(old)))
	// No earmark is needed if the replacement occupies at least the same resources, which its own
	// exit would free.
	if hasReturned {
		return false
	}
	// Unless a rollback may follow, there is none for a pending replacement that is too large for the
	// old agent.
	if !updating && t.Agent == "" {
		l.earmarks.capacityDependents.add(old)
		if !l.capacityOf(old.Agent).Covers(resourcesOf(s.Config(t))) {
			return false
		}
	}
	// A replacement earmark may cover the same resources already.
	return l.hasEarmarkOn(old) || l.earmarkFreed(now, old, retryEarmark, retryDeadline(s, job, inst, old))
}

// hasEarmarkOn reports whether the resources that a task has freed are earmarked for its instance.
func (l *Leader) hasEarmarkOn(old *fsm.Task) bool {
	isSame := func(e *earmark) bool { return e.slot == old.Slot() && e.config == l.state.Config(old) }
	return slices.ContainsFunc(l.earmarks.byAgent[old.Agent], isSame)
}

// restoresUnplaced reports whether a rollback in progress has created t, which may be nil, to replace a
// task that found no host. t may use the earmark of a sibling that awaits its turn. That sibling then
// needs the earmark of t's instance, which therefore lasts until the rollback ends.
func restoresUnplaced(s *fsm.State, job *fsm.Job, t *fsm.Task) bool {
	if t == nil || !s.IsRollingBack(job.Key) || t.Revision == job.Update.Revision {
		return false
	}
	replaced := s.Tasks[t.Ancestor]
	return replaced != nil && replaced.Revision == job.Update.Revision && replaced.Agent == ""
}

// keepsForRollback reports whether a rollback may need what the job's update has taken from an
// instance: it is in flight, has failed within max_failures, is down and awaits its rollback, or
// restoresUnplaced.
func keepsForRollback(s *fsm.State, job *fsm.Job, inst *fsm.Instance) bool {
	u := job.Update
	t := s.Tasks[inst.Task]
	switch {
	case u == nil:
		return false
	case inst.IsInFlight(), restoresUnplaced(s, job, t):
		return true
	case t == nil || t.Revision != u.Revision:
		return false
	}
	return job.HasFailed(inst) || (u.IsRollingBack() && !t.Ready())
}

// retryDeadline returns when the retry earmark on the resources of old ends. It returns zero if a
// rolling update has freed them, because that has timeouts.
func retryDeadline(s *fsm.State, job *fsm.Job, inst *fsm.Instance, old *fsm.Task) time.Time {
	deadline := old.Since().Add(freedOfferTimeout)
	if !keepsForRollback(s, job, inst) {
		return deadline
	}
	u := job.Update
	hadHost := !inst.Skippable
	if u.IsRollingBack() { // it marks an instance as Skippable even if the update has taken its host away
		hadHost = hadHost || !old.Since().Before(u.Steps[0].At)
	}
	switch {
	case !hadHost:
		return deadline
	case u.IsRolling():
		return time.Time{}
	}
	return pausedDeadline(job, old)
}

// pausedDeadline returns until when a paused update keeps the resources of old. A pause has no timeout,
// so that is only for as long as one attempt could have taken.
func pausedDeadline(job *fsm.Job, old *fsm.Task) time.Time {
	c := job.UpdateConfig()
	return old.Since().Add(freedOfferTimeout + time.Duration(c.StartTimeout+c.Watch))
}

// earmarkFreed adds a cached earmark on the resources of old that lasts until the given time, unless
// that is zero, and reports whether there is one. A retry earmark omits what a replacement occupies on
// the same agent, because the exit of that task would free it.
func (l *Leader) earmarkFreed(now time.Time, old *fsm.Task, kind earmarkKind, until time.Time) bool {
	hasExpired := !until.IsZero() && !now.Before(until)
	if hasExpired || !l.keepsFreed(old) {
		return false
	}
	e := &earmark{agent: old.Agent, until: until, slot: old.Slot(), config: l.state.Config(old), kind: kind}
	l.earmarks.addCached(e)
	if t := l.state.Tasks[l.state.Instances[e.slot].Task]; kind == retryEarmark && t.ActiveAgent() == old.Agent {
		e.need.Resources = excessOver(e.need.Resources, resourcesOf(l.state.Config(t)))
	}
	return true
}

// excessOver returns how much more of each resource r has than other, or zero where it has less.
func excessOver(r, other place.Resources) place.Resources {
	return place.Resources{
		CPU:  max(0, r.CPU-other.CPU),
		RAM:  max(0, r.RAM-other.RAM),
		Disk: max(0, r.Disk-other.Disk),
		GPU:  max(0, r.GPU-other.GPU),
	}
}

// keepsFreed reports whether the resources that a task frees may be earmarked for its instance's next task.
func (l *Leader) keepsFreed(old *fsm.Task) bool {
	return l.state.IsWanted(l.state.Jobs[old.Job], old.Instance) && l.canKeepFreed(old)
}

// canKeepFreed reports whether a task frees resources that another task of its service could use.
func (l *Leader) canKeepFreed(old *fsm.Task) bool {
	s := l.state
	c := l.state.Config(old)
	switch {
	case !c.Job.Service || c.HasStorage():
		return false
	case old.PreemptedFor != "":
		return false
	case s.Drains[old.Host] != nil || l.agents.isLost(old.Agent) || l.shutdowns.agents[old.Agent] != nil:
		return false
	// The task was only given up, and has freed nothing. The case above misses this if the agent
	// was lost before this session.
	case old.Status == fsm.TaskLost && old.MayRun():
		return false
	}
	return true
}

// capacityOf estimates what an agent would offer if all of its tasks exited.
func (l *Leader) capacityOf(agent string) place.Resources {
	return l.freeWithout(agent, func(*fsm.Task) bool { return true })
}

// freeWithout estimates what an agent would offer if some of its tasks exited.
func (l *Leader) freeWithout(agent string, exits func(*fsm.Task) bool) place.Resources {
	total := l.agents[agent].Offer.Resources
	for _, id := range l.tasksOn[agent] {
		t := l.state.Tasks[id]
		if exitedSince := !t.Status.Active() && t.Since().After(l.agents[agent].Offered); exitedSince || (t.Status.Active() && exits(t)) {
			r := resourcesOf(l.state.Config(t))
			total = place.Resources{CPU: total.CPU + r.CPU, RAM: total.RAM + r.RAM, Disk: total.Disk + r.Disk, GPU: total.GPU + r.GPU}
		}
	}
	return total
}
