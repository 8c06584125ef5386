package taskdir

import (
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
)

// LockHolders contains the PIDs of a task's shim and supervisor. A PID is 0 if the process is not
// running.
type LockHolders struct {
	Shim       int
	Supervisor int
}

// ReadLockHolders queries which processes hold a task's locks. A lock holder must not call it; see
// filelock.Holder. On error, the result may be partial.
func ReadLockHolders(dir task.Dir) (h LockHolders, err error) {
	var shimErr, supervisorErr error
	h.Shim, shimErr = filelock.Holder(dir.ShimLock())
	h.Supervisor, supervisorErr = filelock.Holder(dir.Lock())
	err = errors.Join(shimErr, supervisorErr)
	if err != nil {
		err = fmt.Errorf("find the task's shim and supervisor: %w", err)
	}
	return h, err
}

// findContainerShim returns the PID of a Mesos container's shim, or 0 if it is dead. A free lock does
// not prove that, because the lock file may have been deleted. All runs of a container have the same shim.
func findContainerShim(dir task.Dir) int {
	for _, id := range client.ListRuns(dir) {
		status, err := client.ReadStatus(dir, id)
		if err != nil {
			continue
		}
		if shim, err := proc.ReadStat(status.Shim); err == nil && shim.Start == status.ShimStart && !shim.Exiting {
			return shim.Pid
		}
		break
	}
	return 0
}
