package cluster

import (
	"fmt"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor/session"
)

// Unmount reboots the host without the disk of its present volumes, until Mount. Their directories are
// then empty, or missing. With the posix isolator, a missing one keeps the agent from starting the executor.
func (h *Host) Unmount(missing bool) {
	h.Crash()
	h.change("lost the disk of its volumes", func() {
		h.unmounted = map[string]string{}
		for _, id := range volumeIDs(h.reserved) {
			h.unmounted[id] = fmt.Sprint("2-", time.Now().UnixNano())
			if missing {
				h.unmounted[id] = ""
			}
		}
	})
	h.Recover()
}

// Mount ends Unmount.
func (h *Host) Mount() {
	h.change("mounted the disk of its volumes", func() {
		h.unmounted = nil
		h.mounted = time.Now()
	})
}

// rejectMissingVolume fails a task like an agent that cannot find one of its volumes, and reports
// whether it did.
func (h *Host) rejectMissingVolume(t *Task) bool {
	for _, id := range t.Volumes {
		if identity, isAway := h.unmounted[id]; isAway && identity == "" {
			status := h.agentStatus(t.info.TaskID, mesos.TASK_FAILED, mesos.REASON_CONTAINER_LAUNCH_FAILED)
			status.Message = new("Failed to launch container: Failed to change the ownership of the persistent volume at '/volumes/" + id + "' with uid 1 and gid 1: No such file or directory")
			t.rejected = true
			t.update(status)
			t.destroy(mesos.TASK_FAILED, mesos.REASON_CONTAINER_LAUNCH_FAILED)
			return true
		}
	}
	return false
}

// identifyStorage replaces the executor's function of that name. It returns nil if the task may start. Only
// the directories on the disk have contents.
func (e *executorLoop) identifyStorage() session.Event {
	t := e.task
	for i := range e.request.Storage {
		v := &e.request.Storage[i]
		identity, isAway := t.Host.unmounted[v.ID]
		switch {
		case !isAway:
			v.Identity = "1-0"
		case v.Identity == "" || v.Identity == identity:
			v.Identity = identity
			t.startedEmpty = true
		default:
			t.rejected = true
			problem := "/volumes/" + v.ID + " is empty and no longer the same directory"
			return session.TaskInvalid{Message: "A volume is unusable.", HostFault: true, Vanished: map[string]string{v.ID: problem}}
		}
	}
	return nil
}
