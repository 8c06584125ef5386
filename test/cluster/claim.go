package cluster

import (
	"fmt"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// claimInterval is how often a task retries to claim its volumes.
const claimInterval = time.Second

// OrphanTasks starts the agent under a new ID without a reboot. Tasks with volumes keep running, as
// with the posix launcher, but count as terminated because Mesos has forgotten them.
func (h *Host) OrphanTasks() {
	h.change("orphans its tasks", func() {
		h.crashed = true
		for _, t := range h.tasks {
			if len(t.Volumes) > 0 && t.executor != nil {
				t.orphan = true
				t.update(h.agentStatus(t.info.TaskID, mesos.TASK_GONE, mesos.REASON_AGENT_RESTARTED))
			} else {
				t.destroy(mesos.TASK_GONE, mesos.REASON_AGENT_RESTARTED)
			}
		}
	})
	h.restartWithNewID()
}

// holder returns an older orphan that still has one of the task's volumes, or nil. Other tasks do not
// count, so that the checks notice if the scheduler gives a volume to two of them.
func (t *Task) holder() *Task {
	for _, other := range t.Host.cluster.tasks {
		if other == t {
			break
		}
		if other.orphan && other.released.IsZero() && slices.ContainsFunc(t.Volumes, func(id string) bool { return slices.Contains(other.Volumes, id) }) {
			return other
		}
	}
	return nil
}

// claimVolumes replaces package supervisor/claim: it stops the holder of the task's volumes, and tells
// the state machine whether to wait.
func (e *executorLoop) claimVolumes() {
	reason := ""
	if holder := e.task.holder(); holder != nil {
		reason = fmt.Sprintf("storage is in use by task %s, which is being stopped", holder.ID)
		if old := holder.executor; old.machine.Kill == nil {
			old.requestKill(machine.KillRequested{Grace: task.Duration(old.request.DeclaredGrace()), By: "another task"})
			old.run()
		}
	}
	if reason != e.machine.StorageWait {
		e.apply(machine.StorageWaiting{Reason: reason})
	}
}
