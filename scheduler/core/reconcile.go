package core

import (
	"slices"
	"time"
)

// Status updates can be lost, as can the launch of a task. To reconcile is to ask the master for
// the status of tasks, which it sends as ordinary reports. The leader reconciles all tasks at long
// intervals, and those whose status is in doubt more often.

const (
	// All tasks are reconciled after each subscription, again after five minutes, and then at
	// intervals that double up to an hour, with up to 25% of jitter subtracted.
	minReconcileInterval = 5 * time.Minute
	maxReconcileInterval = time.Hour

	// A restarted master waits ten minutes for its agents. During that time it does not respond
	// about the tasks of a missing agent, and it announces neither the agent's return nor its loss.
	// So those tasks are reconciled at this interval until it responds.
	unreportedReconcileInterval = 15 * time.Second

	launchReconcileDelay = 30 * time.Second // a launched task that has not been reported after this time is reconciled
)

// RequestReconciliation makes the next decision reconcile all tasks.
func (l *Leader) RequestReconciliation(now time.Time) {
	l.nextReconcile = now
	l.reconcileInterval /= 2 // reconcileDue doubles it again
}

// reconcileDue adds a reconciliation if one is due: either a periodic one of all tasks, or one
// of the tasks that have had no status update in this session, or since they were launched or
// killed, and of the PARTITIONED ones. A killed task that turns out to be running is killed again.
func (l *Leader) reconcileDue(now time.Time, d *Decision) {
	var r Reconcile
	for len(l.reconcileTimers) > 0 {
		next := l.reconcileTimers[0]
		t := l.state.Tasks[next.name]
		launchUnconfirmed := t != nil && t.Status == TaskAssigned
		killUnconfirmed := t != nil && t.Status == TaskLost && t.KillReason != ""
		unconfirmed := launchUnconfirmed || killUnconfirmed
		if unconfirmed && next.at.After(now) {
			d.wakeAt(next.at)
			break
		}
		l.reconcileTimers.removeFirst()
		if unconfirmed {
			r.Tasks = append(r.Tasks, t)
		}
	}
	if !l.nextUnreportedReconcile.After(now) {
		unreported := l.unreportedTasks()
		r.Tasks = slices.Concat(r.Tasks, unreported, l.partitionedTasks())
		l.nextUnreportedReconcile = now.Add(unreportedReconcileInterval)
		l.giveUpUnconfirmed(now, unreported, d)
	}
	if len(l.unreported)+len(l.partitioned) > 0 {
		d.wakeAt(l.nextUnreportedReconcile)
	}
	if !l.nextReconcile.After(now) {
		r = Reconcile{All: true}
		for _, t := range l.state.tasksByAge() {
			if t.activeAgent() != "" {
				r.Tasks = append(r.Tasks, t)
			}
		}
		l.reconcileInterval = min(max(minReconcileInterval, 2*l.reconcileInterval), maxReconcileInterval)
		jitter := splitMix64(l.config.Seed^uint64(now.UnixNano())) % uint64(l.reconcileInterval/4)
		l.nextReconcile = now.Add(l.reconcileInterval - time.Duration(jitter))
	}
	d.wakeAt(l.nextReconcile)
	if r.All || len(r.Tasks) > 0 {
		d.Reconcile = &r
	}
}

// partitionedTasks returns the PARTITIONED tasks that are not among the unreported ones, the oldest first.
//
// An agent that returns reports only the tasks that it has. If a launch never reached it, the master says
// nothing until it is asked, and the agent's return itself is not announced while offers are suppressed.
func (l *Leader) partitionedTasks() (tasks []*Task) {
	for id := range l.partitioned {
		switch t := l.state.Tasks[id]; {
		case t == nil || t.Status != TaskPartitioned:
			delete(l.partitioned, id)
		case !l.unreported[id]:
			tasks = append(tasks, t)
		}
	}
	slices.SortFunc(tasks, compareAge)
	return tasks
}
