package core

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
)

// An unreachable or unconfirmed task may be serving, and may not be. So a rollout never counts on such a
// task, and replaces no more of them at a time than serving ones.

const lossSpread = 20 * time.Second // between the reports of hosts that fall silent together; the master pings every 15s

// isKnownToServe is for Apply, which sees only the unconfirmed tasks that are marked.
func (t *Task) isKnownToServe() bool { return t.Listed() && !t.Unconfirmed }

// classify finds the instances that are known to serve, and the unknown ones.
func (p *planner) classify() {
	p.serves, p.unknown, p.spared = make([]bool, p.job.Size), map[int]*Task{}, map[int]bool{}
	for i := range p.job.Size {
		p.serves[i] = p.state.ServingTask(p.slot(i)).Listed() && (len(p.unreported) == 0 || p.stops.isListed(p.slot(i)))
		if p.serves[i] {
			p.known++
		} else if inst := p.state.Instances[p.slot(i)]; inst.Wanted == Runs && !p.isSurplus(inst) {
			p.findUnknownTask(inst)
		}
	}
	if r := p.rollout; r.unknown != len(p.unknown) {
		r.unknown, r.unknownSince = len(p.unknown), p.now
	}
}

// mayGoPastUnknown reports whether the rollout may continue without the unknown instances, so that dead hosts
// do not block it. They must not be a majority, and no further host may be about to be lost or to return.
func (p *planner) mayGoPastUnknown() bool {
	return len(p.unknown) <= p.known && p.rollout.hasElapsed(p.now, p.rollout.unknownSince, p.job.capWait(lossSpread))
}

// isSurplus reports whether a job with instances: all has given up the host of an instance while others serve.
// The instance remains only because applyCoverage removes none during an update.
func (p *planner) isSurplus(inst *Instance) bool {
	t := p.state.Tasks[inst.Task]
	return p.job.runsEverywhere() && t != nil && t.Status == TaskPending && p.state.servingCount(t.Job) > 0 && p.hasWaited(t, absentTimeout)
}

// findUnknownTask looks for a task with which an instance may still be serving. One that has been taken, and
// so is stopped on its return, counts until its replacement runs. To drain a host is to give it up.
func (p *planner) findUnknownTask(inst *Instance) {
	replaced := false
	for t := p.state.Tasks[inst.Task]; t != nil && (t.Number >= inst.First || !replaced); t = p.state.Tasks[t.Ancestor] {
		taken := t.KillReason != "" || t.Number < inst.First
		away := t.Status == TaskPartitioned || (t.Status == TaskLost && !p.agents[t.Agent].Offered.After(t.Since()))
		unknown := (p.unreported[t.ID] && t.mayRun()) || ((away || taken) && t.wasUnreachable())
		if unknown && p.state.Drains[t.Host] == nil {
			p.unknown[t.Instance] = t
			if !taken {
				p.spared[t.Instance] = true
			}
			return
		}
		if t.wasReady() { // it has taken over from its ancestors
			return
		}
		replaced = replaced || !t.Ran.IsZero()
	}
}

// admitReplacement reports whether the unknown instances let the rollout replace an instance, and records that.
func (p *planner) admitReplacement(instance, batchSize int) bool {
	switch t := p.state.ServingTask(p.slot(instance)); {
	case p.serves[instance] && len(p.unknown) > 0 && p.stops.countsOf(p.job.Key).listed <= 1:
		p.recordWait(t, wording.CodeLastKnown.With(instance))
	case p.spared[instance] && len(p.unknown)-len(p.spared) >= batchSize && (p.stopsServing || !p.mayGoPastUnknown()):
		p.recordWait(t, wording.CodeUnknownTaken.With(instance))
	default:
		delete(p.spared, instance)
		return true
	}
	return false
}

// UnreachableTask returns the last task that served for an instance, if only the loss of contact
// with its agent has unlisted it, and otherwise nil. The task is PARTITIONED or LOST.
func (s *State) UnreachableTask(slot Slot) *Task {
	inst := s.Instances[slot]
	if inst == nil || inst.Wanted != Runs {
		return nil
	}
	for t := s.Tasks[inst.Task]; t != nil && (t.Number >= inst.First || inst.Overlap); t = s.Tasks[t.Ancestor] {
		if t.wasListedUntilUnreachable() {
			return t
		}
		if t.wasReady() {
			break // it has taken over from its ancestors
		}
	}
	return nil
}

func (t *Task) wasListedUntilUnreachable() bool {
	last := len(t.Events) - 1
	if t.Status == TaskLost && t.Events[last].Message == wording.PartitionTimeout.Current {
		last-- // the scheduler has stopped waiting, but Mesos has not reported an exit
	}
	if last < 1 || t.Events[last].Status != TaskPartitioned {
		return false
	}
	before := *t
	before.Status = t.Events[last-1].Status
	return before.Listed()
}
