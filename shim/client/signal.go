package client

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/task"
)

// SignalShim signals the process that holds the shim lock. To guard against PID reuse, it opens
// a pidfd and then checks the lock again. If no process holds the lock, sent is false.
func SignalShim(dir task.Dir, signal unix.Signal) (sent bool, err error) {
	pid, err := filelock.Holder(dir.ShimLock())
	if err != nil || pid == 0 {
		return false, err
	}
	fd, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("open pidfd of the shim (pid %d): %w", pid, err)
	}
	defer unix.Close(fd)
	if holder, err := filelock.Holder(dir.ShimLock()); err != nil || holder != pid {
		return false, err
	}
	err = unix.PidfdSendSignal(fd, signal, nil, 0)
	if err != nil && !errors.Is(err, unix.ESRCH) {
		return false, fmt.Errorf("send %s to the shim (pid %d): %w", unix.SignalName(signal), pid, err)
	}
	return err == nil, nil
}
