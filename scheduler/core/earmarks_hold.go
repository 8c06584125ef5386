package core

import "time"

// A released instance is down from the stop of its old task until its new one is placed. If another task takes
// the only suitable host meanwhile, it stays down until start_timeout. A hold earmark on each suitable agent
// prevents that. It yields only to a task that may have no other way to succeed; see mayUseHoldEarmark.

// earmarkForHolds adds the earmarks of holds.suitable. Those of a released instance end once its new task has had
// the time to be placed, because the capacity is evidently not there.
func (l *Leader) earmarkForHolds(now time.Time, d *Decision) {
	for key, r := range l.rollouts {
		job := l.state.Jobs[key]
		if len(r.holds.suitable) == 0 || job == nil || job.Update == nil {
			continue
		}
		for _, i := range r.holds.instances {
			slot := Slot{key, i}
			inst := l.state.Instances[slot]
			if inst == nil {
				continue
			}
			if t := l.state.Tasks[inst.Task]; t.isPending() && !inst.Held {
				until := t.Since().Add(placementTime)
				if !now.Before(until) {
					continue
				}
				d.wakeAt(until)
			}
			for agent := range r.holds.suitable {
				l.earmarks.addUncached(&earmark{agent: agent, slot: slot, config: job.latestConfig(), kind: holdEarmark})
			}
		}
	}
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
func (l *Leader) mayUseHoldEarmark(now time.Time, e *earmark, slot Slot, config *Config) bool {
	job := l.state.Jobs[slot.Job]
	if job == nil {
		return false
	}
	if job.Update == nil {
		return config.Job.Service && l.isOverdueHold(now, e.slot)
	}
	if slot.Job == e.slot.Job {
		isKept := !job.Update.removes(slot.Instance)
		return l.isBlockedHold(e.slot) || (isKept && l.state.wasDownBeforeUpdate(e.slot))
	}
	for _, t := range l.state.ActiveTasksOf(slot) {
		if t.isPending() && l.state.Config(t) == config {
			return l.state.isTiedToHost(t) || !now.Before(l.otherOffersDue(t))
		}
	}
	return true // a reservation is growing, on the only host that it can use
}

// wasDownBeforeUpdate reports whether no task of an instance has had a host since its job's update began.
func (s *State) wasDownBeforeUpdate(slot Slot) bool {
	inst := s.Instances[slot]
	if inst == nil || s.Tasks[inst.Task] == nil {
		return true
	}
	last := s.placedAncestor(s.Tasks[inst.Task])
	began := s.Jobs[slot.Job].Update.Steps[0].At
	return last == nil || (!last.Status.Active() && last.Since().Before(began))
}

// otherOffersDue returns until when a pending task of a job with an update leaves hold earmarks alone, because
// other agents have yet to make their offers.
func (l *Leader) otherOffersDue(t *Task) time.Time {
	return t.Since().Add(l.state.Jobs[t.Job].capWait(offerSettleTime))
}

// recheckAfterOtherOffers makes a task that has found no host try again when hold earmarks yield to it.
func (l *Leader) recheckAfterOtherOffers(now time.Time, t *Task) {
	if l.state.Jobs[t.Job].Update == nil {
		return
	}
	if due := l.otherOffersDue(t); now.Before(due) && l.hasEndingHolds() {
		l.recheckAt(now, due)
	}
}
