package cluster

import (
	"fmt"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// Defect is why every new task fails on a host whose agent works.
type Defect string

const (
	NoSandbox       Defect = "sandbox"  // the agent cannot create the sandbox, and drops the task
	MissingExecutor Defect = "executor" // the container exits at once
	MissingUser     Defect = "user"     // the executor rejects the task
	FailingPrograms Defect = "programs" // each process exits after a second
)

// Break makes the tasks fail that are launched on the host from now on, until Repair.
func (h *Host) Break(defect Defect) {
	h.change(fmt.Sprint("breaks: ", defect), func() { h.defect = defect })
}

// Repair ends a defect. Tasks that were launched during it keep failing.
func (h *Host) Repair() {
	h.change("is repaired", func() { h.defect = "" })
}

// dropDelay is how long an agent takes to drop a task. Without it, a scheduler that has no backoff would
// launch hundreds of tasks in a virtual second.
const dropDelay = 500 * time.Millisecond

// drop reports a task as Mesos does if it cannot create the sandbox.
func (t *Task) drop() {
	t.Host.change("cannot create the sandbox of "+t.ID, func() {
		status := t.Host.agentStatus(t.info.TaskID, mesos.TASK_DROPPED, mesos.REASON_EXECUTOR_TERMINATED)
		status.Message = new("Failed to create executor directory '/var/lib/mesos/executors/" + t.ID + "': No space left on device")
		t.update(status)
		t.destroy(mesos.TASK_DROPPED, mesos.REASON_EXECUTOR_TERMINATED)
	})
}

// rebootMessage is what Mesos reports for a task whose container is gone when its agent starts.
const rebootMessage = "Abnormal executor termination: unknown container"

// diedWithHost reports whether a task has ended with a crash of its host, or with its agent's ID.
func (t *Task) diedWithHost() bool {
	return t.latest.GetState() == mesos.TASK_GONE || t.latest.GetMessage() == rebootMessage
}
