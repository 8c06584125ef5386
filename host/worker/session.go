package worker

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/host/cmdio"
)

// shutdownSignal tells a worker that the host is shutting down. It is ignored by default, and thus by a worker
// that is still starting or is of an earlier release. A worker has no terminal that could send it.
const shutdownSignal = syscall.SIGWINCH

// session is what an Operation can reach of its worker, through the context of Run.
type session struct {
	*sender
	locks     []*os.File
	inherited []int // descriptors that the command's caller has left open
	shutdown  chan os.Signal
}

type sessionKey struct{}

func newSession(s *sender, locks []*os.File) *session {
	shutdown := make(chan os.Signal, 1)
	signal.Notify(shutdown, shutdownSignal)
	return &session{sender: s, locks: locks, inherited: listInherited(), shutdown: shutdown}
}

// listInherited returns the descriptors, other than the standard ones, that are not closed on exec. Main has
// marked the worker's own.
func listInherited() (fds []int) {
	entries, _ := os.ReadDir("/proc/self/fd") // the worker was started through /proc
	for _, e := range entries {
		fd, _ := strconv.Atoi(e.Name())
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
		if err == nil && fd >= firstFD && flags&unix.FD_CLOEXEC == 0 {
			fds = append(fds, fd)
		}
	}
	return fds
}

// Locks returns the locks that were passed to Call, or nil outside a worker.
func Locks(ctx context.Context) []*os.File {
	if s, ok := ctx.Value(sessionKey{}).(*session); ok {
		return s.locks
	}
	return nil
}

// Release makes Call return err, which may be nil, while the operation continues. Any further output is lost,
// and so is the result. Outside a worker, Release does nothing and returns false.
func Release(ctx context.Context, err error) bool {
	s, ok := ctx.Value(sessionKey{}).(*session)
	if !ok {
		return false
	}
	for _, fd := range s.inherited { // a script may wait for a pipe or a lock among them
		syscall.Close(fd)
	}
	s.inherited = nil
	s.sendResult(nil, err)
	return true
}

// Sleep is cmdio.Sleep for an operation that waits for a fault to end. If the host is shutting down, the
// worker exits here instead of delaying that, and leaves the rest to the resume after the boot.
func Sleep(ctx context.Context, d time.Duration) bool {
	completed := cmdio.Sleep(ctx, d)
	if s, ok := ctx.Value(sessionKey{}).(*session); ok && len(s.shutdown) > 0 {
		s.sendResult(nil, errors.New("the host is shutting down; the service is resumed after the boot"))
		os.Exit(cmdio.ExitSystem)
	}
	return completed
}
