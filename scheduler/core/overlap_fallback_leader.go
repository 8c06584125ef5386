package core

import "time"

// The replacement of an overlap's old task (overlap_fallback.go) must not stand in the way of the new task. There
// may be capacity, or a fixed port, for only one of them, and the update may be the fix for the old one's exits.
// So the new task has the first choice:
//
//   - While it is pending and may fit, the old task is not placed (yieldsToNewTask).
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

// yieldsToNewTask reports whether a pending task is the old task of an overlap whose new task is pending too, and
// either fits now or may fit into what the last old task has just freed.
func (l *Leader) yieldsToNewTask(now time.Time, t *Task) bool {
	s := l.state
	inst := s.Instances[t.Slot()]
	if !inst.isFallbackTask(t) {
		return false
	}
	next := s.Tasks[inst.Task]
	if !next.isPending() || !s.mayPlace(next) || l.awaitedSibling(next) != nil {
		return false
	}
	config := s.Config(next)
	if last := s.placedAncestor(t); last != nil {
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
	return last != nil && (l.hasEarmarkOn(last) || l.earmarkFromAncestor(now, t))
}
