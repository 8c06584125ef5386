package core

import "time"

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
func (s *State) isSuperfluous(t *Task) bool {
	inst := s.Instances[t.Slot()]
	return inst.isFallbackTask(t) && !s.reliesOnFallback(inst)
}

// retryFallback requests offers for a task that has ceased to be superfluous, because the new task of its instance
// no longer serves. old and current are as in taskModified.
func (l *Leader) retryFallback(old, current *Task) {
	if !old.Listed() || current.Listed() {
		return
	}
	if inst := l.state.Instances[current.Slot()]; inst != nil && inst.Fallback != nil {
		l.needOffers()
	}
}

// yieldsToNewTask reports whether a pending task is the old task of an overlap, and must wait because a new task
// mayGoFirst. That is the new task of its own instance, or the next one that the job's update is waiting for.
func (l *Leader) yieldsToNewTask(now time.Time, t *Task) bool {
	inst := l.state.Instances[t.Slot()]
	if !inst.isFallbackTask(t) {
		return false
	}
	var sibling *Task
	for i, other := range l.earmarks.firstInLine[t.Job] {
		isAwaited := i != t.Instance && l.state.isAwaitedInOverlap(other.Slot(), l.state.Config(other))
		if isAwaited && (sibling == nil || other.Number < sibling.Number) {
			sibling = other
		}
	}
	return l.mayGoFirst(now, l.state.Tasks[inst.Task], t) || l.mayGoFirst(now, sibling, t)
}

// mayGoFirst reports whether next, which may be nil, is pending, and either fits now or may fit into what the
// ancestor of old has just freed.
func (l *Leader) mayGoFirst(now time.Time, next, old *Task) bool {
	s := l.state
	if !next.isPending() || !s.mayPlace(next) || l.awaitedSibling(next) != nil {
		return false
	}
	config := s.Config(next)
	if last := s.placedAncestor(old); last != nil {
		due := last.Since().Add(offerSettleTime)
		anywhere, homes := l.needAnywhere(config)
		if now.Before(due) && l.pool.CouldTake(now, anywhere, last.Agent, homes, l.usedAtLastOffer) {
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
func (l *Leader) returnsToItsHost(now time.Time, t *Task) bool {
	s := l.state
	inst := s.Instances[t.Slot()]
	if !inst.isFallbackTask(t) {
		return false
	}
	next := s.Tasks[inst.Task]
	last := s.placedAncestor(t)
	if next == nil || !next.Status.awaitsPlacement() || last == nil {
		return false
	}
	if hostMayBeBroken := last.Ran.IsZero() || inst.Fallback.ShortRuns > 1; hostMayBeBroken {
		return false
	}
	config := s.Config(next)
	anywhere, homes := l.needAnywhere(config)
	if !l.pool.CouldTake(now, anywhere, last.Agent, homes, l.usedAtLastOffer) {
		return true
	}
	return !l.fitsBesideServices(config, last.Agent, []int{t.Instance})
}

// isAwaitedInOverlap reports whether an instance is in flight with a Fallback, and config is the revision of its update.
func (s *State) isAwaitedInOverlap(slot Slot, config *Config) bool {
	inst := s.Instances[slot]
	return inst != nil && inst.Fallback != nil && inst.isInFlight() && config == s.Jobs[slot.Job].latestConfig()
}

// isKeptForNewTask reports whether an earmark of an instance has what a task of the new revision has freed, and
// config is the revision of the instance's Fallback.
func (s *State) isKeptForNewTask(e *earmark, config *Config) bool {
	inst := s.Instances[e.slot]
	if e.kind != replacementEarmark || e.config == config || inst == nil || inst.Fallback == nil {
		return false
	}
	return config == s.Jobs[e.slot.Job].Configs[inst.Fallback.Revision]
}

// earmarkForFallbackTask adds the replacement earmark of an overlap's old task that is not placed yet, and reports
// whether it needs one. It must follow earmarkForReplacement, which may keep the same resources.
func (l *Leader) earmarkForFallbackTask(now time.Time, slot Slot) bool {
	t := l.state.predecessor(slot)
	if t == nil || !t.Status.awaitsPlacement() || !l.state.Instances[slot].isFallbackTask(t) {
		return false
	}
	last := l.state.placedAncestor(t)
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
