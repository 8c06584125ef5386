package shim

import (
	"bytes"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/shim/spawn"
)

// shim is the long-running parent of a task's processes. One loop on one thread owns all its
// state, and waits on one epoll set with one deadline.
type shim struct {
	dir    string // absolute path of the task directory
	pid    int
	start  uint64
	bootID string
	uid    int
	tid    int // the main thread, which does all forks

	settings settings
	lock     *filelock.RecordLock
	nullFd   int
	epollFd  int
	signalFd int
	listener int

	watches []watch // by descriptor
	events  [32]unix.EpollEvent

	runs           map[string]*run // tracked runs, by directory
	mains          map[int]*run    // runs whose main process has not been reaped, by pid
	orphans        map[int]orphan  // adopted children, by pid
	exitingOrphans int             // number of orphans that are exiting and may belong to any run
	sweeping       []*run          // runs whose main process has exited and whose session may not be empty
	lingering      []*run          // ended runs with live descendants
	stillLogging   []*run          // forgotten runs whose pipes still have a writer
	zombies        int             // number of main processes deliberately left unreaped
	unsentPipes    []*run          // runs whose pipes have not been sent to the supervisor yet
	downServers    map[string]bool // directories of the servers whose last run has exited; see failed_disk.go
	pidfds         map[int]int     // by pid, for processes that are not the shim's children
	recheck        bool            // an orphan or a run has exited: reevaluate sweeping, lingering and clearing
	reapDue        bool            // a child has exited
	clearing       bool
	removed        bool  // the task's directory was deleted
	needsTrim      bool  // there have been events since the last TrimText
	resumeLogsAt   int64 // boot time at which paused streams continue; never if there are none
	resumeAcceptAt int64 // boot time at which the listener is watched again; never if it is watched
	acceptFailing  bool  // the last accept has failed

	tree       proc.Tree
	children   []int          // pids of the shim's children, set by listChildren
	unsignaled map[int]uint64 // start times by pid, used by signalRun
	conn       conn
	supervisor supervisorProcess
	shutdown   shutdown
	notify     notifyDir
	plan       spawn.Plan
	childIO    spawn.ChildIO
	logs       logs.Forwarder
	collector  collector

	statusBuf  []byte
	specBuf    [2048]byte
	freeRuns   []*run // for reuse
	pathBuf    [2][512]byte
	done       bool
	exitStatus int
}

// watch records the purpose of a descriptor in the epoll set, and its run.
type watch struct {
	kind watchKind
	gen  int32 // detects stale events from an earlier use of the descriptor number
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
	err := unix.EpollCtl(s.epollFd, unix.EPOLL_CTL_ADD, fd, &ev)
	if err != nil {
		*w = watch{gen: w.gen}
	}
	return err
}

// modifyWatch changes the epoll events registered for a descriptor.
func (s *shim) modifyWatch(fd int, events uint32) {
	ev := unix.EpollEvent{Events: events, Fd: int32(fd), Pad: s.watches[fd].gen}
	if err := unix.EpollCtl(s.epollFd, unix.EPOLL_CTL_MOD, fd, &ev); err != nil {
		panic("epoll_ctl of a descriptor in the set: " + err.Error())
	}
}

// closeWatched removes a descriptor from the epoll set, closes it, and sets *fd to -1. Closing
// alone would leave it in the set while a newly forked child holds a copy.
func (s *shim) closeWatched(fd *int) {
	if *fd < 0 {
		return
	}
	if *fd < len(s.watches) {
		if w := &s.watches[*fd]; w.kind != watchNone {
			// An error means that adding it to the set failed, which has already been reported.
			_ = unix.EpollCtl(s.epollFd, unix.EPOLL_CTL_DEL, *fd, nil)
			*w = watch{gen: w.gen}
		}
	}
	sys.Close(*fd)
	*fd = -1
}

// loop handles events until the shim is done, and returns the exit code.
func (s *shim) loop() int {
	s.runTimers(proc.BootTime())
	for !s.done {
		s.conn.flush(s)
		s.collector.collectIfDue()
		n, err := s.waitEvents(s.timeout(proc.BootTime()))
		if err == syscall.EINTR {
			n = 0
			s.reapDue = true // the signal is almost always SIGCHLD
		} else if err != nil {
			logs.PrintError("wait for events: " + err.Error())
			return protocol.ExitSystem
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
		s.runTimers(proc.BootTime())
		for s.recheck && !s.done {
			s.recheck = false
			s.recheckRuns()
		}
	}
	s.drainLingering()
	s.conn.flush(s)
	return s.exitStatus
}

// waitEvents waits up to ms milliseconds for events, or indefinitely if ms is negative. Signals
// arrive as events on signalFd. After a short idle period it releases the program text that the
// last events paged in. It returns EINTR if a signal interrupts it.
func (s *shim) waitEvents(ms int) (n int, err error) {
	const idleMs = 200
	s.logs.BatchDelay()
	if s.needsTrim && (ms < 0 || ms > idleMs) {
		n, err = unix.EpollWait(s.epollFd, s.events[:], idleMs)
		if n != 0 || err != nil {
			return n, err
		}
		s.needsTrim = false
		proc.TrimText()
	}
	n, err = unix.EpollWait(s.epollFd, s.events[:], ms)
	s.needsTrim = s.needsTrim || n > 0
	return n, err
}

func (s *shim) dispatch(fd int, w watch, events uint32) {
	switch w.kind {
	case watchSignals:
		s.handleSignals()
	case watchListener:
		s.accept()
	case watchConn:
		s.conn.handleEvents(s, events)
	case watchHandshake:
		s.readHandshake(w.run)
	case watchStdout:
		s.forwardLog(w.run, &w.run.output.Streams[0])
	case watchStderr:
		s.forwardLog(w.run, &w.run.output.Streams[1])
	case watchNotify:
		s.handleNotify(w.run)
	case watchPidfd:
		s.handlePidfd(fd)
	case watchExit:
		s.closeWatched(&fd)
		s.reapDue = true
	}
}

// handleSignals handles pending signals.
func (s *shim) handleSignals() {
	var numbers [64]byte
	n, err := sys.Read(s.signalFd, numbers[:])
	if err != nil {
		panic("read internal pipe: " + err.Error())
	}
	received := func(sig syscall.Signal) bool { return bytes.IndexByte(numbers[:n], byte(sig)) >= 0 }
	for _, sig := range [...]syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT} {
		if received(sig) {
			s.requestShutdown(sig)
		}
	}
	if received(syscall.SIGIO) {
		s.stopIfRemoved()
	}
	if received(syscall.SIGCONT) {
		s.startSupervisorNow(proc.BootTime())
	}
	if received(syscall.SIGCHLD) {
		s.checkSupervisorSuspended()
		s.reapDue = true
	}
}

// second is a second in nanoseconds, the unit of the shim's times and durations.
const second = int64(time.Second)

// never is a deadline that never expires.
const never = int64(1<<63 - 1)

// timeout returns the epoll timeout in milliseconds, or -1 if there is no deadline.
func (s *shim) timeout(now int64) int {
	next := min(s.supervisor.deadline(), s.shutdownDeadline(), s.resumeLogsAt, s.resumeAcceptAt)
	for _, r := range s.sweeping {
		next = min(next, r.killAt, r.pollAt)
	}
	if next == never {
		return -1
	}
	ms := (next - now + 999_999) / 1_000_000
	return int(max(0, min(ms, 1<<30)))
}

// runTimers handles all expired deadlines.
func (s *shim) runTimers(now int64) {
	for i := 0; i < len(s.sweeping); {
		r := s.sweeping[i]
		s.sweepIfDue(r, now)
		if i < len(s.sweeping) && s.sweeping[i] == r {
			i++
		}
	}
	s.resumeLogs(now)
	s.resumeAccepting(now)
	s.expireSupervisor(now)
	s.expireShutdown(now)
}
