package why

import (
	"sync"

	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
)

const maxOwnerLookups = 32 // each reads the cgroups of all tasks

const unknownCommand = "unknown" // of a process that has exited or was not looked up

// hostState scans the host on demand, and at most once per explanation.
type hostState struct {
	tcpSockets      func() (usage.Sockets, error)
	unfinishedTasks func() ([]*taskdir.View, error)
	owners          map[int]*usage.Owner // by PID
}

func newHostState(v *taskdir.View) *hostState {
	return &hostState{
		tcpSockets:      sync.OnceValues(func() (usage.Sockets, error) { return usage.ReadSockets("tcp") }),
		unfinishedTasks: sync.OnceValues(func() ([]*taskdir.View, error) { return usage.ReadUnfinished(locationsAround(v)) }),
		owners:          make(map[int]*usage.Owner),
	}
}

// findOwner returns the owner of a process, with only its PID if that is unknown.
func (h *hostState) findOwner(pid int) *usage.Owner {
	if owner := h.owners[pid]; owner != nil {
		return owner
	}
	if len(h.owners) < maxOwnerLookups {
		tasks, _ := h.unfinishedTasks() // on error, only the process is named
		if owner, err := usage.FindOwner(tasks, pid); err == nil {
			h.owners[pid] = &owner
			return &owner
		}
	}
	return &usage.Owner{PID: pid, Command: unknownCommand}
}
