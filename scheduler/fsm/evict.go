package fsm

import "github.com/dewarhq/dewar/task"

// A restored backup can be older than the launch of a task. The State then has the task as pending,
// or learns of it without its host and ports. Such a task cannot be launched again, listed or
// drained, so the leader evicts it: it is killed, and its instance gets a new task, unless it
// belongs to a cron run (HasUnknownResult). This is unrelated to preemption.

// Evicted stops a task that the leader has found unfit. Its instance gets a new one.
type Evicted struct {
	Task   string `json:"task"`
	Reason string `json:"reason"` // a stored message
}

func (ap *applier) evict(e *Evicted) *RejectedError {
	t := ap.Tasks[e.Task]
	if !(t.IsLive() || t.MayBeLaunched()) || e.Reason == "" {
		return reject(Conflict, "task %s cannot be evicted", task.Quote(e.Task))
	}
	ap.killTasks([]*Task{t}, e.Reason)
	return nil
}
