package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// earmarkGathered adds an earmark on each agent that the gatherer has chosen for a waiter, which is
// a task that mayGather. It must run before the Decision uses or declines offers.
//
// Gathering starts when an agent makes an offer after the exit of a batch task. The agent goes to
// the oldest waiter that would fit there once its batch tasks have exited. A waiter has at most one
// agent, and an agent one waiter. Gathering has no time limit. It ends when the task is placed or
// may no longer gather, when the agent is lost, or when an offer shows that the exits would no
// longer suffice. A waiter also changes agents if the exits stall; see place.Gatherer.Update.
func (l *Leader) earmarkGathered(now time.Time) {
	if l.earmarks.gatherer.NeedsUpdate() {
		l.earmarks.gatherer.Update(now, l.pool, l.findWaiters(now), l.batchTasksOn)
	}
	for agent, id := range l.earmarks.gatherer.Targets() {
		if t := l.state.Tasks[id]; l.mayGather(t) && !l.agents.isLost(agent) {
			l.earmarks.addUncached(&earmark{agent: agent, slot: t.Slot(), config: l.state.Config(t), kind: gatheredEarmark})
		} else {
			l.earmarks.gatherer.Release(agent)
		}
	}
}

// mayGather reports whether t, a task of a service or nil, is a pending replacement with no other
// way to get resources: it is not in firstInLine, has not preempted, and has no storage. An
// instance that has never been placed does not gather.
func (l *Leader) mayGather(t *fsm.Task) bool {
	if !t.IsPending() || l.state.PlacedAncestor(t) == nil {
		return false
	}
	isFirstInLine := l.earmarks.firstInLine[t.Job][t.Instance] != nil
	return !isFirstInLine && !hasPreempted(t) && !l.state.Config(t).HasStorage()
}

// ignoresGathering reports whether the tasks of a job may use gathered resources. Gathering has no
// time limit, so it must not keep another service down, or delay a cron run until the next one is
// due.
func ignoresGathering(job *task.Job) bool { return job.Service || job.CronSchedule != "" }

// findWaiters returns the tasks that may gather, up to maxPlacementsPerJob from each queue.
func (l *Leader) findWaiters(now time.Time) (waiters []place.Waiter) {
	for _, queues := range l.queues {
		for _, q := range queues {
			if !slices.ContainsFunc(q.tasks, l.isPending) || !queueJob(l.state, q).Service {
				continue
			}
			limit := len(waiters) + maxPlacementsPerJob
			for i := 0; i < len(q.tasks) && len(waiters) < limit; i++ {
				if t := l.state.Tasks[q.tasks[i]]; l.mayGather(t) {
					need := q.needOf(l.state, t)
					need.Avoid = l.excludedFor(now, t)
					waiters = append(waiters, place.Waiter{Task: t.ID, Since: t.Since(), Need: need})
				}
			}
		}
	}
	return waiters
}

// batchTasksOn returns the batch tasks on an agent whose exit would add to its offers. It omits
// those with storage, whose resources stay reserved, and exiting ones, whose resources may be in
// the offers already.
func (l *Leader) batchTasksOn(agent string) (tasks []place.FiniteTask) {
	for _, id := range l.tasksOn[agent] {
		t := l.state.Tasks[id]
		if !t.Status.Active() || l.earmarks.exitingBatch[id] {
			continue
		}
		if c := l.state.Config(t); !c.Job.Service && !c.HasStorage() {
			tasks = append(tasks, place.FiniteTask{Resources: resourcesOf(c), Ports: len(t.Ports), Started: t.Since()})
		}
	}
	return tasks
}
