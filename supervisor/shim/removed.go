package shim

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// removedGrace is how long the processes of a task have to end after its directory was
// deleted, in nanoseconds.
const removedGrace = int64(10_000_000_000)

// watchRemoval makes the kernel send SIGIO whenever something is deleted from our
// directory. It uses dnotify, because a user can have only 128 inotify instances, and
// inotify does not report the deletion of a directory that is the working directory of a
// process. On kernels without dnotify the deletion is noticed at the next TERM.
func watchRemoval() {
	const (
		dnDelete = 0x8
		dnMulti  = 0x80000000
	)
	fd, err := openatZ(unix.AT_FDCWD, []byte(".\x00"), syscall.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return
	}
	if _, err := unix.FcntlInt(uintptr(fd), unix.F_NOTIFY, dnDelete|dnMulti); err != nil {
		closeFd(fd)
	}
}

// endIfRemoved ends the task if its directory was deleted, because then nothing can be
// recorded, started or requested any more. It returns whether the directory was deleted.
func (s *shim) endIfRemoved() bool {
	for _, name := range [...]string{LockName, SockName, "task.json", "runs"} {
		if existsZ([]byte(name + "\x00")) {
			return false
		}
	}
	if s.down.phase == phaseNone {
		complain("the task's directory was deleted: ending its processes")
		s.removed = true
		if s.supervisor.pid != 0 { // it would make the directory again
			_ = syscall.Kill(s.supervisor.pid, syscall.SIGKILL) // it cannot be ESRCH, because the process is not reaped yet
		}
		s.endAll(BootTime(), removedGrace)
	}
	return true
}
