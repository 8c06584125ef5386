package core

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// A restored backup can be older than the launch of a task. The State then has the task as pending,
// or learns of it without its host and ports. Such a task cannot be launched again, listed or
// drained, so the leader evicts it: it is killed, and its instance gets a new task. This is
// unrelated to preemption.

// Evicted stops a task that the leader has found unfit. Its instance gets a new one.
type Evicted struct {
	Task   string `json:"task"`
	Reason string `json:"reason"` // a stored message
}

func (ap *applier) evict(e *Evicted) *RejectedError {
	t := ap.Tasks[e.Task]
	if !(t.isLive() || t.mayBeLaunched()) || e.Reason == "" {
		return reject(Conflict, "task %s cannot be evicted", task.Quote(e.Task))
	}
	ap.killTasks([]*Task{t}, e.Reason)
	return nil
}

// mayBeLaunched reports whether a task is waiting for placement only according to a backup. Mesos would
// reject a second launch with its ID. t may be nil.
func (t *Task) mayBeLaunched() bool {
	return t != nil && t.FromBackup && t.Status.awaitsPlacement()
}

// lacksAssignment reports whether a task may run, but the State does not have its host or ports. That
// happens if a backup from before its launch is restored. Nothing can find or drain such a task.
func (s *State) lacksAssignment(t *Task) bool {
	if !t.isLive() {
		return t.mayBeLaunched()
	}
	c := s.Config(t)
	return t.Host == "" || (len(t.Ports) == 0 && len(c.Ports)+len(c.Job.Task.Ports) > 0)
}

// evictUnassigned adds an event for each task that lacks its assignment.
func (l *Leader) evictUnassigned(now time.Time, d *Decision) {
	if len(l.unassigned) == 0 || l.state.Format < pacedFormat {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(l.unassigned)) {
		if l.state.lacksAssignment(l.state.Tasks[id]) {
			d.Events = append(d.Events, Event{At: now, Evicted: &Evicted{Task: id, Reason: wording.CodeNoAssignment.With()}})
		} else {
			delete(l.unassigned, id)
		}
	}
}
