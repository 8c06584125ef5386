package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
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
	isReplacing := func(i int) bool { return p.instance(i).IsInFlight() && !slices.Contains(blocked, i) }
	if len(blocked) > 0 && !slices.ContainsFunc(u.Started(), isReplacing) {
		next.since = timing.FirstDeadline(p.rollout.holds.blockage.since, p.now)
	}
	needsRepair := func(i int) bool { return p.state.IsWanted(p.job, i) && !p.serves[i] }
	next.isUnlimited = p.coordinator != nil && !slices.ContainsFunc(u.Waiting(), needsRepair)
	p.rollout.holds.blockage = next
}

// isBlockedHold reports whether an instance is held and blocked.
func (l *Leader) isBlockedHold(slot fsm.Slot) bool {
	r, inst := l.rollouts[slot.Job], l.state.Instances[slot]
	return r != nil && inst != nil && inst.Held && slices.Contains(r.holds.blockage.instances, slot.Instance)
}

// isOverdueHold reports whether an instance is blocked, and has outlasted its first start_timeout. Its wait may have
// no limit, so its earmarks must not keep another service down. Before then, it schedules a recheck for that time.
func (l *Leader) isOverdueHold(now time.Time, slot fsm.Slot) bool {
	if !l.isBlockedHold(slot) {
		return false
	}
	due := overdueAt(l.state, slot)
	if now.Before(due) {
		l.recheckAt(now, due)
		return false
	}
	return !due.IsZero()
}

// overdueAt returns when the first start_timeout of a held instance ends, or zero if it has no task yet.
func overdueAt(s *fsm.State, slot fsm.Slot) time.Time {
	t := s.Tasks[s.Instances[slot].Task]
	if t == nil {
		return time.Time{}
	}
	return t.Events[0].At.Add(time.Duration(s.Jobs[slot.Job].UpdateConfig().StartTimeout))
}

// awaitsPolicy reports whether the pending task of a blocked instance must not fail at start_timeout.
func (l *Leader) awaitsPolicy(now time.Time, t *fsm.Task) bool {
	job := l.state.Jobs[t.Job]
	if !l.isBlockedHold(t.Slot()) || !job.UpdateConfig().SLAAware {
		return false
	}
	b := l.rollouts[t.Job].holds.blockage
	limit := time.Duration(job.UpdateConfig().StartTimeout + job.SLAPolicy().Duration)
	return b.isUnlimited || b.since.IsZero() || now.Sub(b.since) < limit
}

// explainBlockedHold returns in one line why the old task of a blocked instance may not stop.
func (l *Leader) explainBlockedHold(slot fsm.Slot) string {
	objection := l.rollouts[slot.Job].waits[l.state.ServingTask(slot).ID]
	if objection == "" {
		return "the SLA coordinator has not allowed the old task to stop"
	}
	return "the old task may not stop: " + wording.Reword(objection)
}
