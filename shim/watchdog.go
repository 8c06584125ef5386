package shim

import (
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
)

// feedWatchdog records that the run has just sent WATCHDOG=1. It sends no notification: health
// checks read the file on demand, and a silent run would not trigger one anyway.
func (s *shim) feedWatchdog(r *run) {
	err := s.writeWatchdog(r, proc.BootTime())
	if err != nil && !s.notify.watchdogFailed {
		logs.PrintError(err.Error())
	}
	s.notify.watchdogFailed = err != nil
}

// writeWatchdog writes a run's watchdog file. It is first called, with pingTime 0, when the
// socket is bound, because the disk may be full later. That call truncates the file, since an
// earlier shim may have left a longer one.
func (s *shim) writeWatchdog(r *run, pingTime int64) error {
	flags := syscall.O_WRONLY | syscall.O_CREAT | syscall.O_NOFOLLOW
	if pingTime == 0 {
		flags |= syscall.O_TRUNC
	}
	fd, err := sys.OpenatZ(unix.AT_FDCWD, s.runPath(0, r.dir, "/"+protocol.WatchdogName), flags, 0o640)
	if err != nil {
		return sys.NewPathError("open", r.dir+"/"+protocol.WatchdogName, err)
	}
	var scratch [256]byte
	w := protocol.Watchdog{At: pingTime, Socket: s.notify.path(r)}
	err = sys.WriteFull(fd, w.Append(scratch[:0]))
	sys.Close(fd)
	if err != nil {
		return sys.NewPathError("write", r.dir+"/"+protocol.WatchdogName, err)
	}
	return nil
}
