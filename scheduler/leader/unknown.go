package leader

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// An instance is unknown if it is not known to serve, but has an unreachable or unreported task, even
// one that was given up as LOST. Clients may still be using it, or its host may be dead. A rollout
// must be safe in both cases. If it treated such instances as serving, it could stop the last one
// that really does. If it treated them as down, it would replace all of them at once, and a network
// failure that only affects the master would end in an outage.
//
// So a rollout never counts on an unknown instance, but replaces them in batches as if they served.
//
// If more instances are unknown than are known to serve, the rollout waits for their hosts instead
// of skipping them, and fails after start_timeout. If it only spares the last instance that is known
// to serve, it waits three minutes longer.
//
// An unknown instance may return while nothing has killed or superseded its task, which would keep running if
// its host came back. After that, whether the rollout or anything else has caused it, the instance counts
// against the batch until a replacement runs.
//
// For example, a service has three instances and reschedule: false, and is updated one instance at a time:
//
//	0:00  the hosts of instances 1 and 2 are unreachable, so both are unknown and may return
//	0:10  the update starts on 1, which may no longer return; 0 must not stop, because only it is known to serve
//	0:20  the host of 2 returns, and its task serves again, because nothing has killed it
//	0:30  the replacement of 1 runs, so no instance is unknown any longer

// classify finds the instances that are known to serve, and the unknown ones.
func (p *planner) classify() {
	p.serves = make([]bool, p.job.Size)
	p.unknown = map[int]*fsm.Task{}
	p.mayReturn = map[int]bool{}
	for i := range p.job.Size {
		p.serves[i] = p.servingTask(i).Listed() && (len(p.reconciler.unreported) == 0 || p.stops.isListed(p.slot(i)))
		if p.serves[i] {
			p.known++
		} else if inst := p.instance(i); inst.Wanted == fsm.Runs && !p.isSurplus(inst) {
			p.findUnknownTask(inst)
		}
	}
	if p.hostsHaveChanged() {
		p.rollout.unknownSince = p.now
	}
	p.rollout.unknown = p.unknown
}

// hostsHaveChanged reports whether an instance has become unknown since the rollout was last examined,
// or has ceased to be. It ignores an instance whose replacement has begun to serve, or that is no
// longer wanted, because neither says anything about its host.
func (p *planner) hostsHaveChanged() bool {
	for i := range p.unknown {
		if p.rollout.unknown[i] == nil {
			return true
		}
	}
	for i, lost := range p.rollout.unknown {
		if p.unknown[i] != nil || !p.state.IsWanted(p.job, i) {
			continue
		}
		isReplaced := p.serves[i] && p.servingTask(i).ID != lost.ID
		if !isReplaced {
			return true
		}
	}
	return false
}

// mayGoPastUnknown reports whether the rollout may continue without waiting for the unknown
// instances, so that dead hosts do not block it. They must not outnumber the instances known to
// serve, and no host may have been lost or have returned for LossSpread (capped by capWait), so that
// no further one is about to follow.
func (p *planner) mayGoPastUnknown() bool {
	return len(p.unknown) <= p.known && p.rollout.hasElapsed(p.now, p.rollout.unknownSince, capWait(p.job, fsm.LossSpread))
}

// isSurplus reports whether an instance of a job with instances: all has been pending long enough
// to become Absent, which an update prevents by suspending applyHostCount. Unlike CompareWithHosts, it
// does not compare the numbers of instances and hosts. The instance's host is considered gone, so
// it is not unknown. That applies only while another instance serves.
func (p *planner) isSurplus(inst *fsm.Instance) bool {
	t := p.state.Tasks[inst.Task]
	if !p.job.RunsEverywhere() || !t.IsPending() {
		return false
	}
	return p.state.ServingCount(t.Job) > 0 && p.hasWaited(t, fsm.AbsentTimeout)
}

// findUnknownTask adds an instance that is not known to serve to p.unknown and p.mayReturn, where it
// belongs. It walks from the newest task back through its ancestors, in search of one of these:
//
//   - an unreported task that may be running
//   - a task that is unreachable now
//   - a killed or superseded task that was ever unreachable, even if it has since returned or
//     exited
//
// The search ends at a task that was ready, and does not look at superseded tasks once a newer one
// has run. A task on a drained host does not count, so draining is how an operator declares a host
// dead.
func (p *planner) findUnknownTask(inst *fsm.Instance) {
	replaced := false
	for t := p.state.Tasks[inst.Task]; t != nil && (t.Number >= inst.First || !replaced); t = p.state.Tasks[t.Ancestor] {
		isSuperseded := t.KillReason != "" || t.Number < inst.First
		// An offer since the task was given up shows that its agent is back, and would have
		// reported the task.
		away := t.Status == fsm.TaskPartitioned || (t.Status == fsm.TaskLost && !p.agents[t.Agent].Offered.After(t.Since()))
		unreported := p.reconciler.unreported[t.ID] && t.MayRun()
		unreachable := (away || isSuperseded) && t.WasUnreachable()
		if (unreported || unreachable) && p.state.Drains[t.Host] == nil {
			p.unknown[t.Instance] = t
			if !isSuperseded {
				p.mayReturn[t.Instance] = true
			}
			return
		}
		if t.WasReady() { // it has taken over from its ancestors
			return
		}
		replaced = replaced || !t.Ran.IsZero()
	}
}

// admitReplacement reports whether the unknown instances let the rollout replace an instance. If
// so, the instance may no longer return; if not, the objection is recorded. There are two objections:
//
//   - The instance is the last one known to serve, and others are unknown.
//   - The instance may return, and a full batch of others may not. This is waived if
//     mayGoPastUnknown, once no serving instance is left to replace and, in an update, none is in
//     flight.
func (p *planner) admitReplacement(instance, batchSize int) bool {
	exceedsBatch := p.mayReturn[instance] && len(p.unknown)-len(p.mayReturn) >= batchSize
	switch t := p.servingTask(instance); {
	case p.serves[instance] && len(p.unknown) > 0 && p.stops.countsOf(p.job.Key).listed <= 1:
		p.recordWait(t, p.describeLastKnown(instance))
	case exceedsBatch && (p.stopsServing || !p.mayGoPastUnknown()):
		p.recordWait(t, wording.CodeUnknownTaken.With(instance))
	default:
		delete(p.mayReturn, instance)
		return true
	}
	return false
}

// describeLastKnown returns the objection to stopping the last instance that is known to serve. An
// instance stays unknown after its host has returned, until a replacement runs. If all the hosts have
// returned, the objection must not suggest that they are dead.
func (p *planner) describeLastKnown(instance int) string {
	for _, t := range p.unknown {
		if !p.hostHasReturned(t) {
			return wording.CodeLastKnown.With(instance)
		}
	}
	first := slices.Min(slices.Collect(maps.Keys(p.unknown)))
	return wording.CodeHostReturned.With(instance, p.unknown[first].Host, first)
}

// hostHasReturned reports whether the host of a task that was unreachable or unconfirmed is known to be
// back, possibly under a new agent ID.
func (p *planner) hostHasReturned(t *fsm.Task) bool {
	if t.Status == fsm.TaskPartitioned || p.reconciler.unreported[t.ID] {
		return false
	}
	agentIsBack := p.hasHeardFrom(t.Agent) && !p.agents.isLost(t.Agent)
	return agentIsBack || p.agents.hasSuccessor(t.Agent, t.Host)
}
