package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// The replacement of an overlap's old task (overlap_fallback.go) must not stand in the way of the new task. There
// may be capacity, or a fixed port, for only one of them, and the update may be the fix for the old one's exits.
// So the new task has the first choice:
//
//   - While it is pending and may fit, the old task is not placed (yieldsToNewTask). During the update, that includes
//     the new tasks of the other instances in flight, to which the old task's earmark yields too.
//   - While it is pending, the old task prefers its previous host if only other hosts suit the new one
//     (returnsToItsHost).
//   - What a task of the new revision has freed stays earmarked for the next, also during its backoff
//     (isKeptForNewTask).
//   - While it serves, the old task is not needed (isSuperfluous).

// isSuperfluous reports whether a pending task is the old task of an overlap whose new task has begun to serve.
func isSuperfluous(s *fsm.State, t *fsm.Task) bool {
	inst := s.Instances[t.Slot()]
	return inst.IsFallbackTask(t) && !s.ReliesOnFallback(inst)
}

// retryFallback requests offers for a task that has ceased to be superfluous, because the new task of its instance
// no longer serves. old and current are as in taskModified.
func (l *Leader) retryFallback(old, current *fsm.Task) {
	if !old.Listed() || current.Listed() {
		return
	}
	if inst := l.state.Instances[current.Slot()]; inst != nil && inst.Fallback != nil {
		l.needOffers()
	}
}

// yieldsToNewTask reports whether a pending task is the old task of an overlap, and must wait because a new task
// mayGoFirst. That is the new task of its own instance, or the next one that the job's update is waiting for.
func (l *Leader) yieldsToNewTask(now time.Time, t *fsm.Task) bool {
	inst := l.state.Instances[t.Slot()]
	if !inst.IsFallbackTask(t) {
		return false
	}
	var sibling *fsm.Task
	for i, other := range l.earmarks.firstInLine[t.Job] {
		isAwaited := i != t.Instance && isAwaitedInOverlap(l.state, other.Slot(), l.state.Config(other))
		if isAwaited && (sibling == nil || other.Number < sibling.Number) {
			sibling = other
		}
	}
	return l.mayGoFirst(now, l.state.Tasks[inst.Task], t) || l.mayGoFirst(now, sibling, t)
}

// mayGoFirst reports whether next, which may be nil, is pending, and either fits now or may fit into what the
// ancestor of old has just freed.
func (l *Leader) mayGoFirst(now time.Time, next, old *fsm.Task) bool {
	s := l.state
	if !next.IsPending() || !mayPlace(s, next) || l.awaitedSibling(next) != nil {
		return false
	}
	config := s.Config(next)
	if last := s.PlacedAncestor(old); last != nil {
		due := last.Since().Add(offerSettleTime)
		if now.Before(due) && l.fitsBesideServices(now, last, config) {
			l.recheckAt(now, due)
			return true
		}
	}
	need := needOf(next.Job, config)
	need.Avoid = l.excludedFor(now, next)
	need.Earmarked = l.bindingOn(now, next.Slot(), config)
	return l.pool.Fits(now, need)
}

// returnsToItsHost reports whether a pending task is the old task of an overlap, and prefers the host of its
// ancestor because the pending new task could not run there. On another host, it could take capacity for which that
// task is waiting, as after a preemption.
func (l *Leader) returnsToItsHost(now time.Time, t *fsm.Task) bool {
	s := l.state
	inst := s.Instances[t.Slot()]
	if !inst.IsFallbackTask(t) {
		return false
	}
	next := s.Tasks[inst.Task]
	last := s.PlacedAncestor(t)
	if next == nil || !next.Status.AwaitsPlacement() || last == nil {
		return false
	}
	if hostMayBeBroken := last.Ran.IsZero() || inst.Fallback.ShortRuns > 1; hostMayBeBroken {
		return false
	}
	return !l.fitsBesideServices(now, last, s.Config(next))
}

// fitsBesideServices reports whether a task of a configuration could run on the agent of old in place of that task,
// once the batch tasks there have exited and those that it outranks are preempted. It uses the last inventory, and
// requests a newer one.
func (l *Leader) fitsBesideServices(now time.Time, old *fsm.Task, config *fsm.Config) bool {
	if l.fitsInPlaceOf(old, config) {
		return l.avoided.drained[old.Agent] == ""
	}
	l.RequestInventory(now)
	if l.inventory.room == nil {
		return false
	}
	need := l.needOnAnyHost(old.Job, config)
	need.Agent = old.Agent
	forecast := l.inventory.room.NewForecast(func(agent string) (claims []place.Claim) {
		for _, id := range l.tasksOn[agent] {
			t := l.state.Tasks[id]
			if !l.usesSharedResources(t) || t.Slot() == old.Slot() {
				continue
			}
			isOutranked := fsm.CanPreempt(&config.Job, &l.state.Config(t).Job) && isPreemptible(l.state, t)
			claim := l.claimOfTask(t)
			claim.Preemptible = isOutranked || l.isFinite(t) || t.Status == fsm.TaskKilling
			claims = append(claims, claim)
		}
		return claims
	})
	agent, _ := forecast.NewSearch(need).Find(place.Home{})
	return agent != ""
}

// isAwaitedInOverlap reports whether an instance is in flight with a Fallback, and config is the revision of its update.
func isAwaitedInOverlap(s *fsm.State, slot fsm.Slot, config *fsm.Config) bool {
	inst := s.Instances[slot]
	return inst != nil && inst.Fallback != nil && inst.IsInFlight() && config == s.Jobs[slot.Job].LatestConfig()
}

// isKeptForNewTask reports whether an earmark of an instance has what a task of the new revision has freed, and
// config is the revision of the instance's Fallback.
func isKeptForNewTask(s *fsm.State, e *earmark, config *fsm.Config) bool {
	inst := s.Instances[e.slot]
	if e.kind != replacementEarmark || e.config == config || inst == nil || inst.Fallback == nil {
		return false
	}
	return config == s.Jobs[e.slot.Job].Configs[inst.Fallback.Revision]
}

// earmarkForFallbackTask adds the replacement earmark of an overlap's old task that is not placed yet, and reports
// whether it needs one. It must follow earmarkForReplacement, which may keep the same resources.
func (l *Leader) earmarkForFallbackTask(now time.Time, slot fsm.Slot) bool {
	t := l.state.Predecessor(slot)
	if t == nil || !t.Status.AwaitsPlacement() || !l.state.Instances[slot].IsFallbackTask(t) {
		return false
	}
	last := l.state.PlacedAncestor(t)
	if last == nil {
		return false
	}
	if l.hasEarmarkOn(last) {
		return true
	}
	if !l.earmarkFromAncestor(now, t) {
		return false
	}
	cached := l.earmarks.replaced[slot].list
	cached[len(cached)-1].isForFallback = true
	return true
}

// prefetchForOverlap requests the first inventory of a session for an overlap that requires more than before, so that
// fitsBesideServices has one when an old task exits.
func (p *updatePlanner) prefetchForOverlap() {
	u := p.job.Update
	if !p.job.UpdateConfig().Overlap || u.IsRollingBack() || !p.inventory.received.IsZero() {
		return
	}
	if slices.ContainsFunc(u.Started(), func(i int) bool { return p.requiresRoomCheck(p.job, i) }) {
		p.RequestInventory(p.now)
	}
}
