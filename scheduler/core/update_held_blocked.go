package core

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
)

// A held instance is blocked if it has a suitable host, but its old task may not stop yet. For example, the only
// host returns, and the sla_policy requires its tasks to have been ready for longer than start_timeout.
//
// That says nothing about the revision, and without the hold, the update would have waited before it started on
// the instance. So a blocked instance gets the time that trackBlockage gives such an update. Its start_timeout
// starts over whenever it expires within that time.

// holdBlockage describes the blocked instances of an update, as of its last examination.
type holdBlockage struct {
	instances []int

	// since is when the update began to wait for nothing but the sla_policy. It is zero while another instance is
	// being replaced, which may satisfy the policy.
	since time.Time

	// isUnlimited is true if the update waits for a coordinator, and has no instance left to repair. Otherwise
	// the coordinator may be waiting for that repair, which can begin only after a blocked instance has failed.
	isUnlimited bool
}

// trackHoldBlockage records the held instances that admitStop has just rejected.
func (p *updatePlanner) trackHoldBlockage(blocked []int) {
	u := p.job.Update
	next := holdBlockage{instances: blocked}
	isReplacing := func(i int) bool { return p.instance(i).isInFlight() && !slices.Contains(blocked, i) }
	if len(blocked) > 0 && !slices.ContainsFunc(u.started(), isReplacing) {
		next.since = firstDeadline(p.rollout.holds.blockage.since, p.now)
	}
	needsRepair := func(i int) bool { return p.state.isWanted(p.job, i) && !p.serves[i] }
	next.isUnlimited = p.coordinator != nil && !slices.ContainsFunc(u.waiting(), needsRepair)
	p.rollout.holds.blockage = next
}

// isBlockedHold reports whether an instance is held and blocked.
func (l *Leader) isBlockedHold(slot Slot) bool {
	r, inst := l.rollouts[slot.Job], l.state.Instances[slot]
	return r != nil && inst != nil && inst.Held && slices.Contains(r.holds.blockage.instances, slot.Instance)
}

// isOverdueHold reports whether an instance is blocked, and has outlasted its first start_timeout. Its wait may have
// no limit, so its earmarks must not keep another service down. Before then, it schedules a recheck for that time.
func (l *Leader) isOverdueHold(now time.Time, slot Slot) bool {
	if !l.isBlockedHold(slot) {
		return false
	}
	due := l.state.overdueAt(slot)
	if now.Before(due) {
		l.recheckAt(now, due)
		return false
	}
	return !due.IsZero()
}

// overdueAt returns when the first start_timeout of a held instance ends, or zero if it has no task yet.
func (s *State) overdueAt(slot Slot) time.Time {
	t := s.Tasks[s.Instances[slot].Task]
	if t == nil {
		return time.Time{}
	}
	return t.Events[0].At.Add(time.Duration(s.Jobs[slot.Job].updateConfig().StartTimeout))
}

// isTakenWhileOverdue reports whether a held instance is overdue, and services have so much of a suitable agent that
// the revision does not fit there. A release would then only leave the instance down.
func (p *updatePlanner) isTakenWhileOverdue(agent string, held []int) bool {
	due := p.state.overdueAt(Slot{p.job.Key, held[0]})
	if !p.job.updateConfig().SLAAware || due.IsZero() || p.now.Before(due) {
		return false
	}
	if p.fitsBesideServices(p.job.latestConfig(), agent, p.rollout.holds.instances) {
		return false
	}
	p.rollout.wakeAt(p.now, p.now.Add(placementTime)) // the tasks of other jobs cause no examination
	return true
}

// awaitsPolicy reports whether the pending task of a blocked instance must not fail at start_timeout.
func (l *Leader) awaitsPolicy(now time.Time, t *Task) bool {
	job := l.state.Jobs[t.Job]
	if !l.isBlockedHold(t.Slot()) || !job.updateConfig().SLAAware {
		return false
	}
	b := l.rollouts[t.Job].holds.blockage
	limit := time.Duration(job.updateConfig().StartTimeout + job.sla().Duration)
	return b.isUnlimited || b.since.IsZero() || now.Sub(b.since) < limit
}

// explainBlockedHold returns in one line why the old task of a blocked instance may not stop.
func (l *Leader) explainBlockedHold(slot Slot) string {
	objection := l.rollouts[slot.Job].waits[l.state.ServingTask(slot).ID]
	if objection == "" {
		return "the SLA coordinator has not allowed the old task to stop"
	}
	return "the old task may not stop: " + wording.Reword(objection)
}
