package cluster

import (
	"fmt"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// Defect is why every new task fails on a host whose agent works.
type Defect string

const (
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

// rebootMessage is what Mesos reports for a task whose container is gone when its agent starts.
const rebootMessage = "Abnormal executor termination: unknown container"

// diedWithHost reports whether a task has ended with a crash of its host, or with its agent's ID.
func (t *Task) diedWithHost() bool {
	return t.latest.GetState() == mesos.TASK_GONE || t.latest.GetMessage() == rebootMessage
}
