package leader

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// taskChanged updates the queues and timers after a task has changed. old is nil for a new
// task, and current is nil for a deleted one.
func (l *Leader) taskChanged(old, current *fsm.Task) {
	switch {
	case old == nil:
		l.taskCreated(current)
	case current != nil:
		l.taskModified(old, current)
	case !l.state.HasTasks(old.Job): // the job's last task was deleted
		delete(l.avoided.byJob, old.Job)
		delete(l.avoided.drops, old.Job)
	}
	if current != nil && current.AwaitsReport {
		l.requestReport(current, current.Until.Add(-fsm.ReportTimeout))
	}
	t := cmp.Or(current, old)
	l.reexamineRollout(t.Job)
	l.earmarks.instanceChanged(t.Slot())
	l.earmarks.capacityChanged(t.Agent)
	queues := l.queues[t.Job]
	for _, q := range queues {
		l.markDirty(q)
	}
	hasLeftAgent := old.ActiveAgent() != "" && current.ActiveAgent() == ""
	if len(queues) > 0 && hasLeftAgent { // a limit may now allow another task there
		l.needOffers()
		if current != nil && current.Status == fsm.TaskFinished {
			queues[0].succeededOn = current.Agent
		}
	}
	l.trackRestartRequests(current)
	l.trackCrashLoop(current)
	l.indexAgent(old, current)
	l.volumes.taskChanged(old, current)
	l.syncPool(old, current)
}

// taskCreated is the part of taskChanged for a task that is new to this Leader.
func (l *Leader) taskCreated(t *fsm.Task) {
	l.statusChanged(nil, t)
	l.trackOneOff(t)
	if l.reconciler.unreported[t.Ancestor] {
		l.lateOverlaps = append(l.lateOverlaps, t.Ancestor)
	}
}

// taskModified is the part of taskChanged for a task that is neither new nor deleted.
func (l *Leader) taskModified(old, current *fsm.Task) {
	if old.Status != current.Status || old.KillReason != current.KillReason {
		l.statusChanged(old, current)
	}
	if old.KillNow != current.KillNow || old.PreemptedFor != current.PreemptedFor {
		l.kills.sendBy(current, time.Time{}) // it has become more urgent
	}
	if current.Status == fsm.TaskRunning && old.Status != fsm.TaskRunning {
		l.markReachable(current.Agent)
	}
	l.retryFallback(old, current)
}

// statusChanged enters a task in the lists of candidates that its status calls for. old may be nil.
func (l *Leader) statusChanged(old, current *fsm.Task) {
	l.hasRankedJobs = l.hasRankedJobs || hasRank(&l.state.Config(current).Job)
	if job := l.state.Jobs[current.Job]; job.RunsEverywhere() || job.Configs[job.Revision].Job.Everywhere {
		l.everyHost.track(current.Job)
	}
	if lacksAssignment(l.state, current) {
		makemap.IfNil(&l.unassigned)
		l.unassigned[current.ID] = true
	}
	l.trackReplacement(current)
	l.followUps.statusChanged(old, current)
	switch current.Status {
	case fsm.TaskPending:
		l.enqueue(current)
	case fsm.TaskKilling:
		l.kills.sendBy(current, time.Time{})
	case fsm.TaskLost:
		if WasDropped(current) {
			l.avoided.recordDrop(current)
		}
	}
}

// syncPool updates the offer pool when a task changes agents. old and current are as in
// taskChanged.
func (l *Leader) syncPool(old, current *fsm.Task) {
	from, to := old.ActiveAgent(), current.ActiveAgent()
	if l.pool == nil || from == to {
		return
	}
	if from != "" {
		l.pool.RemoveTask(string(old.Job), from)
	}
	if to != "" {
		a := l.state.Agents[to]
		l.pool.AddTask(string(current.Job), place.Agent{ID: a.ID, Host: a.Host, IP: a.IP, Attributes: a.Attributes}, l.state.Config(current).Job.Task.Limits().GPU)
	}
}

// indexAgent updates tasksOn. old and current are as in taskChanged.
func (l *Leader) indexAgent(old, current *fsm.Task) {
	if old != nil && current != nil && old.Agent == current.Agent {
		return
	}
	if old != nil && old.Agent != "" {
		ids := slices.DeleteFunc(l.tasksOn[old.Agent], func(id string) bool { return id == old.ID })
		l.tasksOn[old.Agent] = ids
		if len(ids) == 0 {
			delete(l.tasksOn, old.Agent)
		}
	}
	if current != nil && current.Agent != "" {
		makemap.IfNil(&l.tasksOn)
		l.tasksOn[current.Agent] = append(l.tasksOn[current.Agent], current.ID)
	}
}
