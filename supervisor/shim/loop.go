package shim

import (
	"bytes"
	"syscall"

	"golang.org/x/sys/unix"
)

// shim is the resident parent: one loop on one thread that owns all its state. It waits on
// one epoll set with one deadline.
type shim struct {
	dir   string // the task's directory, absolute
	pid   int
	start uint64
	boot  string
	uid   int
	tid   int // the thread that forks, which is the first one

	settings settings
	lock     *LockFile
	null     int
	ep       int
	signals  int
	listener int

	watches []watch // by descriptor
	events  [32]unix.EpollEvent

	runs           map[string]*run // the known ones, by directory
	mains          map[int]*run    // those whose main process is not reaped, by its pid
	orphans        map[int]orphan  // children that we did not fork, by pid
	exitingOrphans int             // number of orphans that are exiting and may belong to any run
	sweeping       []*run          // runs whose main process has exited and whose session may not be empty
	leaving        []*run          // ended runs with live descendants
	held           int             // number of zombies that we keep
	unsentPipes    []*run          // runs whose pipes have not been sent to the supervisor yet
	pidfds         map[int]int     // pidfds by pid, of processes whose death is not reported to us otherwise
	recheck        bool            // an orphan or a run has ended: check sweeping, leaving and clearing again
	reapDue        bool            // a child has exited
	clearing       bool
	removed        bool // the task's directory was deleted
	waste          int  // bytes of garbage since the last collection
	stirred        bool // there were events since the program text was last given back

	tree       tree
	conn       conn
	supervisor supervisorProcess
	down       shutdown
	notify     notifyDir
	step       childCalls
	handed     handed
	logs       carrier
	tails      tails

	statusBuf []byte
	specBuf   [2048]byte
	spare     []*run // for reuse
	pathBuf   [2][512]byte
	done      bool
	exit      int
}

// watch says what a descriptor is for, and for which run.
type watch struct {
	kind watchKind
	gen  int32 // distinguishes an event for this descriptor from one for an earlier use of its number
	run  *run
}

type watchKind uint8

const (
	watchNone watchKind = iota
	watchSignals
	watchListener
	watchConn
	watchHandshake
	watchStdout
	watchStderr
	watchNotify
	watchPidfd
	watchExit
)

// watchFd adds a descriptor to the epoll set.
func (s *shim) watchFd(fd int, kind watchKind, r *run, events uint32) error {
	for len(s.watches) <= fd {
		s.watches = append(s.watches, watch{})
	}
	w := &s.watches[fd]
	w.kind, w.run = kind, r
	w.gen++
	ev := unix.EpollEvent{Events: events, Fd: int32(fd), Pad: w.gen}
	err := unix.EpollCtl(s.ep, unix.EPOLL_CTL_ADD, fd, &ev)
	if err != nil {
		*w = watch{gen: w.gen}
	}
	return err
}

// rewatch changes the events that are waited for on a descriptor.
func (s *shim) rewatch(fd int, events uint32) {
	ev := unix.EpollEvent{Events: events, Fd: int32(fd), Pad: s.watches[fd].gen}
	if err := unix.EpollCtl(s.ep, unix.EPOLL_CTL_MOD, fd, &ev); err != nil {
		panic("epoll_ctl of a descriptor in the set: " + err.Error())
	}
}

// drop removes a descriptor from the epoll set, closes it, and sets *fd to -1. Closing
// alone would leave it in the set, if a child that has just been forked still has a copy of
// it.
func (s *shim) drop(fd *int) {
	if *fd < 0 {
		return
	}
	if *fd < len(s.watches) {
		if w := &s.watches[*fd]; w.kind != watchNone {
			// An error means that it could not be added to the set, which was reported
			// then.
			_ = unix.EpollCtl(s.ep, unix.EPOLL_CTL_DEL, *fd, nil)
			*w = watch{gen: w.gen}
		}
	}
	closeFd(*fd)
	*fd = -1
}

// loop runs until the shim has to end, and returns its exit code.
func (s *shim) loop() int {
	s.expire(BootTime())
	for !s.done {
		s.conn.flush(s)
		s.collect()
		n, err := s.wait(s.timeout(BootTime()))
		if err == syscall.EINTR {
			n, s.reapDue = 0, true // nearly always by SIGCHLD
		} else if err != nil {
			complain("wait for events: " + err.Error())
			return ExitSystem
		}
		for _, ev := range s.events[:n] {
			if w := s.watches[ev.Fd]; w.kind != watchNone && w.gen == ev.Pad {
				s.dispatch(int(ev.Fd), w, ev.Events)
			}
		}
		if s.reapDue {
			s.reapDue = false
			s.reap()
		}
		s.expire(BootTime())
		for s.recheck && !s.done {
			s.recheck = false
			s.lookAgain()
		}
	}
	s.drainHeld()
	s.conn.flush(s)
	return s.exit
}

// wait waits for events, for ever if ms is negative. Signals arrive as events on the
// descriptor signals. After some rest it gives back the program text that the last events
// needed. The error is EINTR if a signal interrupts it.
func (s *shim) wait(ms int) (n int, err error) {
	const quiet = 200
	s.logs.batchDelay()
	if s.stirred && (ms < 0 || ms > quiet) {
		if n, err = unix.EpollWait(s.ep, s.events[:], quiet); n != 0 || err != nil {
			return n, err
		}
		s.stirred = false
		TrimText()
	}
	n, err = unix.EpollWait(s.ep, s.events[:], ms)
	s.stirred = s.stirred || n > 0
	return n, err
}

func (s *shim) dispatch(fd int, w watch, events uint32) {
	switch w.kind {
	case watchSignals:
		s.signalled()
	case watchListener:
		s.accept()
	case watchConn:
		s.conn.ready(s, events)
	case watchHandshake:
		s.handshake(w.run)
	case watchStdout:
		s.carry(w.run, &w.run.streams[0])
	case watchStderr:
		s.carry(w.run, &w.run.streams[1])
	case watchNotify:
		s.notified(w.run)
	case watchPidfd:
		s.pidfdReady(fd)
	case watchExit:
		s.drop(&fd)
		s.reapDue = true
	}
}

// signalled handles the signals that have arrived.
func (s *shim) signalled() {
	var numbers [64]byte
	n, err := readFd(s.signals, numbers[:])
	if err != nil {
		panic("read a pipe of our own: " + err.Error())
	}
	came := func(sig syscall.Signal) bool { return bytes.IndexByte(numbers[:n], byte(sig)) >= 0 }
	for _, sig := range [...]syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT} {
		if came(sig) {
			s.requestShutdown(sig)
		}
	}
	if came(syscall.SIGIO) {
		s.endIfRemoved()
	}
	if came(syscall.SIGCONT) {
		s.startSupervisorNow(BootTime())
	}
	if came(syscall.SIGCHLD) {
		s.reapDue = true
	}
}

// never is a deadline that does not pass.
const never = int64(1<<63 - 1)

// timeout returns how long to wait for events, in milliseconds, -1 for ever.
func (s *shim) timeout(now int64) int {
	next := min(s.supervisor.deadline(), s.shutdownDeadline())
	for _, r := range s.sweeping {
		next = min(next, r.killAt, r.lookAt)
	}
	if next == never {
		return -1
	}
	ms := (next - now + 999_999) / 1_000_000
	return int(max(0, min(ms, 1<<30)))
}

// expire does everything that is due.
func (s *shim) expire(now int64) {
	for i := 0; i < len(s.sweeping); {
		r := s.sweeping[i]
		s.sweepLate(r, now)
		if i < len(s.sweeping) && s.sweeping[i] == r {
			i++
		}
	}
	s.expireSupervisor(now)
	s.expireShutdown(now)
}
