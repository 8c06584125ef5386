package leader

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// Mesos offers the resources of a victim to whichever framework has the lowest share, so they may
// never reach Dewar. Further preemption would then kill tasks to no purpose. A preemption counts as
// lost if its preemptor is still pending freedOfferTimeout after the last victim has exited. The
// leader then suspends preemption; see explainNoPreemption.

const (
	freedOfferTimeout = 30 * time.Second // how long the resources of the victims may take to be offered
	preemptionPause   = 10 * time.Minute // how long all jobs stop preempting after another framework took such resources
)

// lostPreemption is a preemption whose resources were not offered to this scheduler.
type lostPreemption struct {
	agent *fsm.Agent // still has EarmarkedFor set to the job that preempted
	freed time.Time
}

// lostPreemptions returns the lost preemptions of jobs that are still waiting, by agent ID. They
// follow from the State, so a new leader finds the same ones.
func (l *Leader) lostPreemptions(now time.Time) map[string]lostPreemption {
	var lost map[string]lostPreemption
	for id, a := range l.state.Agents {
		if a.EarmarkedFor == "" || l.agents.isLost(id) || l.state.Drains[a.Host] != nil {
			continue
		}
		freed, ok := l.freedAt(a)
		if ok && now.Sub(freed) >= freedOfferTimeout && l.hasPreemptorSince(a.EarmarkedFor, freed) {
			makemap.IfNil(&lost)
			lost[id] = lostPreemption{a, freed}
		}
	}
	return lost
}

// freedAt returns when the last victim on an earmarked agent exited. ok is false if a victim has not
// exited, or was lost.
func (l *Leader) freedAt(a *fsm.Agent) (freed time.Time, ok bool) {
	for _, id := range l.tasksOn[a.ID] {
		switch t := l.state.Tasks[id]; {
		case t.PreemptedFor != a.EarmarkedFor:
		case t.Status.Active(), t.Status == fsm.TaskLost:
			return time.Time{}, false
		case t.Since().After(freed):
			freed = t.Since()
		}
	}
	if freed.IsZero() { // the victims have left the history
		freed = a.EarmarkedUntil
	}
	return freed, true
}

// hasPreemptorSince reports whether a job has a pending task that last preempted others no later
// than the given time.
func (l *Leader) hasPreemptorSince(job fsm.Key, at time.Time) bool {
	for _, q := range l.queues[job] {
		for _, id := range q.tasks {
			if t := l.state.Tasks[id]; l.isPending(id) && hasPreempted(t) && !t.Since().After(at) {
				return true
			}
		}
	}
	return false
}

// hasPreempted reports whether tasks were preempted for a pending task. Nothing else adds a step
// from PENDING to PENDING.
func hasPreempted(t *fsm.Task) bool {
	n := len(t.Events)
	return n > 1 && t.Events[n-2].Status == fsm.TaskPending
}

// explainNoPreemption returns why a job must not preempt tasks now, or "" if it may. The job that
// lost resources waits until its task is placed or replaced, and other jobs for preemptionPause.
func explainNoPreemption(lost map[string]lostPreemption, job fsm.Key, now time.Time) string {
	reason := ""
	for _, id := range slices.Sorted(maps.Keys(lost)) {
		switch p := lost[id]; {
		case p.agent.EarmarkedFor == job:
			return fmt.Sprintf("the resources that preemption freed on %s went to another framework or to an instance with storage, so no more tasks are preempted for this job; to try again, kill and restart its pending instances", p.agent.Host)
		case now.Sub(p.freed) < preemptionPause:
			reason = fmt.Sprintf("the resources that preemption freed on %s for %s went to another framework or to an instance with storage, so preemption is paused until %s",
				p.agent.Host, p.agent.EarmarkedFor, p.freed.Add(preemptionPause).UTC().Format(time.DateTime+" UTC"))
		}
	}
	return reason
}

// explainPreemptors adds to causes why the pending tasks of a job may not preempt others.
func (l *Leader) explainPreemptors(now time.Time, job fsm.Key, causes map[string]v1.Cause) {
	if l.pool == nil || len(l.queues[job]) == 0 || now.Sub(l.subscribedAt) < freedOfferTimeout {
		return
	}
	reason := explainNoPreemption(l.lostPreemptions(now), job, now)
	for _, q := range l.queues[job] {
		for _, id := range q.tasks {
			if reason == "" || !l.isPending(id) {
				continue
			}
			if hasRank(queueJob(l.state, q)) || hasPreempted(l.state.Tasks[id]) {
				causes[id] = v1.Cause{Code: v1.CausePreemptionSuspended, Message: reason}
			}
		}
	}
}
