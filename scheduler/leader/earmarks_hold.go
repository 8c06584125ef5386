package leader

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// An instance is down from the stop of its old task until its new one is placed. If another task takes the capacity
// that it was promised meanwhile, it stays down until start_timeout. A hold earmark on that agent prevents that. It
// yields only to a task that may have no other way to succeed; see mayUseHoldEarmark.

// earmarkForHolds adds the earmarks for the capacity that updates were promised or are waiting for. That of a promise
// ends once the new task has had the time to be placed, because the capacity is evidently not there.
func (l *Leader) earmarkForHolds(now time.Time, d *Decision) {
	keepsQuota := false
	for key, r := range l.rollouts {
		h, job := &r.holds, l.state.Jobs[key]
		if job == nil || job.Update == nil {
			continue
		}
		add := func(instance int, agent string, kind earmarkKind) {
			e := &earmark{agent: agent, slot: fsm.Slot{Job: key, Instance: instance}, config: job.LatestConfig(), kind: kind}
			l.earmarks.addUncached(e)
			e.need.Resources = l.increaseOn(agent, e.slot, e.need.Resources)
		}
		isWaiting := len(h.gathering) > 0
		for i, agent := range h.promised {
			if l.mayStillBePlaced(now, fsm.Slot{Job: key, Instance: i}, d) {
				add(i, agent, holdEarmark)
				isWaiting = true
			}
		}
		for agent := range h.offered {
			add(h.gatheringFor, agent, holdEarmark)
		}
		for _, agent := range h.gathering {
			add(h.gatheringFor, agent, gatheredEarmark)
		}
		keepsQuota = keepsQuota || (h.keepsQuota && isWaiting)
	}
	if l.earmarks.keepsQuota && !keepsQuota {
		l.retryPlacement()
	}
	l.earmarks.keepsQuota = keepsQuota
}

// mayStillBePlaced reports whether the next task of an instance has yet to have its placementTime.
func (l *Leader) mayStillBePlaced(now time.Time, slot fsm.Slot, d *Decision) bool {
	inst := l.state.Instances[slot]
	if inst == nil {
		return false
	}
	t := l.state.Tasks[inst.Task]
	if !t.IsPending() || inst.Held {
		return true
	}
	until := t.Since().Add(placementTime)
	if now.Before(until) {
		d.wakeAt(until)
	}
	return now.Before(until)
}

// isKeptForRelease reports whether an earmark binds a task of its own held instance, which has the given
// configuration. If the replacement of the old task took an offer that is about to end the hold, it would serve by
// the time of the next inventory, and might then not be allowed to stop.
func (l *Leader) isKeptForRelease(e *earmark, config *fsm.Config) bool {
	inst := l.state.Instances[e.slot]
	isHeld := inst != nil && inst.Held
	return e.kind == holdEarmark && config != e.config && isHeld && !l.isBlockedHold(e.slot)
}

// mayUseHoldEarmark reports whether the next task of an instance, which has the given configuration, may use the
// resources of a hold earmark that binds it. These tasks may:
//
//   - A sibling, while the owner is blocked, because the sla_policy may be waiting for that sibling.
//   - A sibling that the update keeps, if the owner was down already when the update began. Both need a host, and
//     the update would skip the sibling instead of waiting for the next host to join.
//   - The task of another job's update, which may have been waiting for the same host. It first looks for
//     another; see otherOffersDue.
//   - The task of any other service, if the owner isOverdueHold.
func (l *Leader) mayUseHoldEarmark(now time.Time, e *earmark, slot fsm.Slot, config *fsm.Config) bool {
	job := l.state.Jobs[slot.Job]
	if job == nil {
		return false
	}
	if job.Update == nil {
		return config.Job.Service && l.isOverdueHold(now, e.slot)
	}
	if slot.Job == e.slot.Job {
		isKept := !job.Update.Removes(slot.Instance)
		return l.isBlockedHold(e.slot) || (isKept && wasDownBeforeUpdate(l.state, e.slot))
	}
	for _, t := range l.state.ActiveTasksOf(slot) {
		if t.IsPending() && l.state.Config(t) == config {
			return isTiedToHost(l.state, t) || !now.Before(l.otherOffersDue(t))
		}
	}
	return true // a reservation is growing, on the only host that it can use
}

// wasDownBeforeUpdate reports whether no task of an instance has had a host since its job's update began.
func wasDownBeforeUpdate(s *fsm.State, slot fsm.Slot) bool {
	inst := s.Instances[slot]
	if inst == nil || s.Tasks[inst.Task] == nil {
		return true
	}
	last := s.PlacedAncestor(s.Tasks[inst.Task])
	began := s.Jobs[slot.Job].Update.Steps[0].At
	return last == nil || (!last.Status.Active() && last.Since().Before(began))
}

// otherOffersDue returns until when a pending task of a job with an update leaves hold earmarks alone, because
// other agents have yet to make their offers.
func (l *Leader) otherOffersDue(t *fsm.Task) time.Time {
	return t.Since().Add(capWait(l.state.Jobs[t.Job], offerSettleTime))
}

// recheckAfterOtherOffers makes a task that has found no host try again when hold earmarks yield to it.
func (l *Leader) recheckAfterOtherOffers(now time.Time, t *fsm.Task) {
	if l.state.Jobs[t.Job].Update == nil {
		return
	}
	if due := l.otherOffersDue(t); now.Before(due) && l.hasEndingHolds() {
		l.recheckAt(now, due)
	}
}
