package shim

import (
	"errors"
	"strings"
	"syscall"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/logs"
)

// After an I/O error, a file system turns read-only or shuts down. No supervisor can run on such a failed disk.
// Nothing restarts a process, and nothing tells the Mesos
// agent that it has exited, so the scheduler would keep a dead task in service discovery forever. The
// only report that is left is the exit of the container.
//
// A contained shim therefore stops a task that is dead: a server has exited, or no process runs apart
// from ephemeral ones. It leaves any other task alone, because its server may still work.

// deadTaskGrace is the grace period for the remaining processes of a dead task. It is short, because
// the scheduler considers the task ready until they have exited.
const deadTaskGrace = 10 * second

// isDiskFailure reports whether err, from a write in the task directory, means that the whole file system
// has failed. EIO may also come from one bad block, which must not stop a task. But only a file system that
// has shut down fails a read of the empty lock file. An fstat would succeed on ext4.
func (s *shim) isDiskFailure(err error) bool {
	if errors.Is(err, syscall.EIO) {
		var b [1]byte
		_, readErr := syscall.Pread(s.lock.Fd(), b[:], 0)
		return readErr == syscall.EIO
	}
	if errors.Is(err, syscall.EBADMSG) || errors.Is(err, syscall.EUCLEAN) {
		// A file system that has turned read-only has lost its pending writes, and may find them corrupt.
		const unchanged = -1
		return syscall.Fchown(s.lock.Fd(), unchanged, unchanged) == syscall.EROFS
	}
	return errors.Is(err, syscall.EROFS)
}

// recordServerExit remembers that a server is down until its next run starts. A process that is not a
// daemon and exits with status 0 has finished its work instead.
func (s *shim) recordServerExit(r *run) {
	hasFinished := r.status.Exit == 0 && !r.daemon
	if s.settings.contained && r.server && !hasFinished {
		s.downServers[strings.Clone(r.processDir())] = true
	}
}

// processDir returns the directory that has all runs of a run's process. It aliases r.dir.
func (r *run) processDir() string { return r.dir[:strings.LastIndexByte(r.dir, '/')] }

// stopIfDead stops the task of a contained shim if it is dead. It is called whenever the shim finds that
// its disk has failed.
func (s *shim) stopIfDead() {
	if !s.settings.contained || s.shutdown.phase != phaseNone {
		return
	}
	if len(s.downServers) > 0 || !s.hasRequiredRun() {
		logs.PrintError("the disk has failed and the task's processes cannot be restarted; stopping the task")
		s.stopAll(proc.BootTime(), deadTaskGrace)
	}
}

// hasRequiredRun reports whether a process that is not ephemeral is running.
func (s *shim) hasRequiredRun() bool {
	for _, r := range s.mains {
		if r.live() && !r.ephemeral {
			return true
		}
	}
	return false
}
