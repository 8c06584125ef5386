package shim

import (
	"syscall"

	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
)

// run is the shim's state for one run, from its spawn until the supervisor sends seen.
type run struct {
	dir          string // relative to the task directory, which is the working directory
	status       protocol.Status
	maxStatusLen int // length of the longest status written so far

	handshakeFd int         // shim's end of the handshake socket; -1 once closed
	childReport childReport // what the child reported before execve
	execError   string      // why the command was not executed

	output logs.Output

	server    bool // see protocol.Spec.Server
	daemon    bool // see protocol.Spec.Daemon
	ephemeral bool // see protocol.Spec.Ephemeral

	wantsNotify   bool // its spec requests a $NOTIFY_SOCKET
	sharesNotify  bool // see protocol.Spec.NotifyShared
	wantsWatchdog bool // its spec requests a watchdog file
	notifyFd      int  // descriptor of its $NOTIFY_SOCKET, -1 if there is none
	notifyID      int  // the number in the socket's name

	zombie         bool // the main process has exited; see exitInfo
	exitInfo       waitInfo
	killing        bool         // all its processes must be killed
	sessionPhase   sessionPhase // progress of stopping the rest of its session
	killAt         int64
	pollAt         int64           // boot time of the next check for processes that have left the session
	stopSignal     int             // 0 unless a stop was requested
	stopExtended   bool            // it has sent EXTEND_TIMEOUT_USEC since then
	statusFailed   bool            // writing its final status failed; retried at killAt
	pendingSignals []pendingSignal // signals to deliver once the command is executed

	orphans   int  // number of adopted children that descend from it
	seen      bool // the supervisor has sent seen: forget the run once all its processes have exited
	final     bool // its exit is recorded; its logs are closed when the pipes have no writer
	forgotten bool // only its logs are still tracked

	stringBufs [2][]byte // back dir and output.Config.Dir; reused by newRun
}

// pendingSignal is a signal that was requested before the command was executed.
type pendingSignal struct {
	sig syscall.Signal
	to  signalTarget
}

// sessionPhase tracks the handling of processes that remain in a run's session after its main
// process has exited.
type sessionPhase uint8

const (
	leftoversUnsignaled sessionPhase = iota
	leftoversMayLeave                // the exit status was 0, so they have time to move to a new session
	leftoversTerminated              // they have received SIGTERM and are killed at killAt
	leftoversKilled
)

type childReport uint8

const (
	reportedNothing childReport = iota
	reportedReady               // it has sent R: execve is next
	reportedError               // it has sent E: a call failed
)

// live reports whether the run has a main process that has not exited.
func (r *run) live() bool { return r.status.State != protocol.Ended && !r.zombie }

// newRun returns an initialized run. It reuses a recycled one if possible, because the struct
// would otherwise be most of a spawn's garbage. It copies dir.
func (s *shim) newRun(dir string) *run {
	var r *run
	if n := len(s.freeRuns); n > 0 {
		r, s.freeRuns = s.freeRuns[n-1], s.freeRuns[:n-1]
	} else {
		r = new(run)
	}
	*r = run{stringBufs: r.stringBufs, handshakeFd: -1, notifyFd: -1, killAt: never, pollAt: never}
	r.dir = copyString(&r.stringBufs[0], dir)
	r.output = logs.NewOutput()
	r.output.RunDir = r.dir
	return r
}

// recycle makes r available to newRun. There must be no remaining references to r.
func (s *shim) recycle(r *run) {
	s.logs.ReleaseTail(&r.output)
	r.status.Tail = ""
	const maxFreeRuns = 64
	if len(s.freeRuns) < maxFreeRuns {
		s.freeRuns = append(s.freeRuns, r)
	}
}

// forget stops tracking a run that has no live processes.
func (s *shim) forget(r *run) {
	delete(s.runs, r.dir)
	r.dropSecrets()
	for pid, o := range s.orphans {
		if o.run == r {
			s.orphans[pid] = orphan{start: o.start}
		}
	}
	r.forgotten = true
	s.stillLogging = append(s.stillLogging, r)
	s.closeFinishedLogs(r)
}

// removeRun removes r from list without preserving order.
func removeRun(list []*run, r *run) []*run {
	for i, x := range list {
		if x == r {
			last := len(list) - 1
			list[i] = list[last]
			list[last] = nil
			return list[:last]
		}
	}
	return list
}

// copyString copies text into a reusable buffer and returns a string that aliases the buffer.
func copyString(buf *[]byte, text string) string {
	*buf = append((*buf)[:0], text...)
	return sys.UnsafeString(*buf)
}
