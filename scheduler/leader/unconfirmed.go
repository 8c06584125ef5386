package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// A master that has restarted says nothing about a dead host for ten minutes, while the State still
// shows its tasks as RUNNING. A rollout that counted on them could stop the last instance that
// really serves. So every task that may be running starts each session as unreported, and counts as
// serving only once the master has reported it. If the master stays silent for too long, the leader
// reports the task as unreachable itself.
//
// For example, a service has task #1 on host a and #2 on host b, which dies while the master restarts:
//
//	0:00  a session starts; both tasks are RUNNING, but unreported, so neither counts as serving
//	0:01  the master reports #1, which counts again (markReported)
//	0:15  the master has not responded about #2, so the leader asks again, every 15 seconds
//	3:00  #2 becomes PARTITIONED (giveUpUnconfirmed), and its partition_policy applies
//
// The leader's rules read reconciler.unreported. Apply cannot, so the few tasks whose health it acts on
// are also marked in the State (Task.Unconfirmed).

const (
	// unconfirmedTimeout is how long the master may be silent about the task of a service.
	unconfirmedTimeout = 3 * time.Minute

	// cautiousUnconfirmedTimeout applies where a second task could repeat work or lack its data. It outlasts
	// the master's own wait, which never ends for an agent that was marked gone during it.
	cautiousUnconfirmedTimeout = 15 * time.Minute
)

// giveUpUnconfirmed reports tasks as unreachable, in place of a master that stays silent about them. They
// remain unreported, because the master does not announce the return of their agents either.
func (r *reconciler) giveUpUnconfirmed(now time.Time, unreported []*fsm.Task, d *Decision) {
	for _, t := range unreported {
		if t.Status == fsm.TaskPartitioned || t.Status == fsm.TaskLost || now.Sub(r.started) < silenceLimit(r.state, t, now) {
			continue
		}
		if len(d.Events) >= maxAssignments { // a later decision continues
			r.nextUnreported = now.Add(time.Second)
			return
		}
		message := "the Mesos master has not confirmed the task, so " + t.Host + " counts as unreachable"
		d.Events = append(d.Events, fsm.Event{At: now, Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskPartitioned, Message: message}})
	}
}

// silenceLimit returns for how much of a session the master may leave a task unconfirmed. A service's task
// on a host whose drain is past its deadline gets only the time for one reconciliation.
func silenceLimit(s *fsm.State, t *fsm.Task, now time.Time) time.Duration {
	job := &s.Config(t).Job
	drain := s.Drains[t.Host]
	switch {
	case !job.Service || HasHostData(job):
		return cautiousUnconfirmedTimeout
	case drain != nil && !now.Before(drain.Deadline):
		return unreportedReconcileInterval
	}
	return unconfirmedTimeout
}

// awaitConfirmation is called for the first offer of a new or returning agent. Tasks that were
// given up there may still be running, and another task next to them could exceed a limit
// constraint. So if there are any, it brings the next reconciliation of unreported tasks forward,
// and delays placement by catchUpTime.
func (l *Leader) awaitConfirmation(now time.Time, agent string) {
	givenUp := func(id string) bool { return l.state.Tasks[id].Status == fsm.TaskLost && l.state.Tasks[id].MayRun() }
	if slices.ContainsFunc(l.tasksOn[agent], givenUp) {
		l.reconciler.requestUnreportedBy(now.Add(catchUpTime / 2))
		l.caughtUp = now.Add(catchUpTime)
	}
}

// IsUnconfirmed reports whether a task is live, but the master has not reported it in this session.
func (l *Leader) IsUnconfirmed(id string) bool {
	t := l.state.Tasks[id]
	return t != nil && l.reconciler.unreported[id] && t.IsLive()
}

// UnconfirmedTasks returns the tasks for which IsUnconfirmed is true, in any order.
func (l *Leader) UnconfirmedTasks() (tasks []*fsm.Task) {
	for id := range l.reconciler.unreported {
		if l.IsUnconfirmed(id) {
			tasks = append(tasks, l.state.Tasks[id])
		}
	}
	return tasks
}

// markReported records that the master has reported a task.
func (l *Leader) markReported(id string) {
	t := l.state.Tasks[id]
	if t == nil || !l.reconciler.unreported[id] {
		return
	}
	delete(l.reconciler.unreported, id)
	l.reexamineRollout(t.Job)        // the task counts toward the sla_policy again
	if t.Status == fsm.TaskKilling { // the master drops the kills of tasks that it does not know
		l.kills.sendBy(t, time.Time{})
	}
}

// markLateOverlaps adds an event that marks the unreported tasks whose overlap began during the session.
func (l *Leader) markLateOverlaps(now time.Time, d *Decision) {
	l.lateOverlaps = slices.DeleteFunc(l.lateOverlaps, func(id string) bool {
		t := l.state.Tasks[id]
		return !l.reconciler.unreported[id] || !l.state.NeedsUnconfirmedMark(t) || t.Unconfirmed
	})
	if len(l.lateOverlaps) > 0 {
		d.Events = append(d.Events, fsm.Event{At: now, Woken: &fsm.Woken{Unconfirmed: slices.Clone(l.lateOverlaps)}})
	}
}
