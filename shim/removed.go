package shim

import (
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
)

// removedGrace is the grace period for a task's processes after its directory is deleted, in
// nanoseconds.
const removedGrace = 10 * second

// watchRemoval requests SIGIO whenever an entry is deleted from the task directory. It uses
// dnotify, because a user is limited to 128 inotify instances and inotify does not report the
// deletion of a process's working directory. On kernels without dnotify, the deletion is
// noticed at the next SIGTERM.
func watchRemoval() {
	const (
		dnDelete = 0x8
		dnMulti  = 0x80000000
	)
	fd, err := sys.OpenatZ(unix.AT_FDCWD, sys.StringZ("."), syscall.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return
	}
	if _, err := unix.FcntlInt(uintptr(fd), unix.F_NOTIFY, dnDelete|dnMulti); err != nil {
		sys.Close(fd)
	}
}

// stopIfRemoved stops the task if its directory was deleted, because nothing can be recorded,
// started or requested after that. It reports whether the directory was deleted.
func (s *shim) stopIfRemoved() bool {
	for _, name := range [...]string{protocol.LockName, protocol.SockName, "task.json", "runs"} {
		if sys.ExistsZ(sys.StringZ(name)) {
			return false
		}
	}
	if s.shutdown.phase == phaseNone {
		logs.PrintError("task directory was deleted; stopping the task's processes")
		s.removed = true
		if s.supervisor.pid != 0 { // it would re-create the directory
			_ = syscall.Kill(s.supervisor.pid, syscall.SIGKILL) // cannot fail with ESRCH: the process has not been reaped
		}
		s.stopAll(proc.BootTime(), removedGrace)
	}
	return true
}
