package shim

import (
	"errors"
	"slices"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
)

// waitInfo describes how a child exited.
type waitInfo struct {
	pid    int
	code   int32 // CLDExited …
	status int32 // exit status or signal
	usage  unix.Rusage
}

// waitid polls for an exited child: the given one, or any with unix.P_ALL. ok is false if there
// is none.
func waitid(which, pid, options int) (w waitInfo, ok bool) {
	var info sys.Siginfo
	err := unix.Waitid(which, pid, (*unix.Siginfo)(unsafe.Pointer(&info)), options|unix.WEXITED|unix.WNOHANG, &w.usage)
	if err != nil || info.Pid == 0 { // ECHILD: there is no child at all
		return w, false
	}
	w.pid, w.code, w.status = int(info.Pid), info.Code, info.Status
	return w, true
}

// maxWaitAnyRuns is the number of main processes up to which repeated waitid(P_ALL) calls are
// cheaper than one call per child.
const maxWaitAnyRuns = 64

// expectExit is called when a run closes its stdout, which usually means that it is exiting. A
// pidfd wakes the loop immediately, whereas SIGCHLD takes milliseconds to pass through
// os/signal. Without pidfds (before Linux 5.3), the loop relies on the signal.
func (s *shim) expectExit(r *run) {
	if r.zombie || r.final {
		return
	}
	if _, exited := waitid(unix.P_PID, r.status.Pid, unix.WNOWAIT); exited {
		s.reapDue = true
		return
	}
	s.watchPid(r.status.Pid, watchExit)
}

// watchPid adds a pidfd to the epoll set and returns it, or -1.
func (s *shim) watchPid(pid int, kind watchKind) int {
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return -1
	}
	if s.watchFd(fd, kind, nil, unix.EPOLLIN) != nil {
		sys.Close(fd)
		return -1
	}
	return fd
}

// reap handles every child that has exited. A main process stays a zombie until its exit is
// recorded, which preserves the exit status and prevents pid reuse.
func (s *shim) reap() {
	for s.zombies == 0 && len(s.mains) <= maxWaitAnyRuns {
		w, ok := waitid(unix.P_ALL, 0, unix.WNOWAIT)
		if !ok {
			return
		}
		if r := s.handleExit(w); r != nil {
			s.adoptOrphans()
			s.stopSession(r)
		}
	}
	// Unreaped zombies hide other children from waitid(P_ALL). Also, when many children have
	// exited, their descendants should be scanned only once.
	if !s.listChildren() {
		return
	}
	firstNew := len(s.sweeping)
	for _, pid := range s.children {
		if r := s.mains[pid]; r != nil && r.zombie {
			continue
		}
		if w, ok := waitid(unix.P_PID, pid, unix.WNOWAIT); ok {
			s.handleExit(w)
		}
	}
	s.adoptOrphans()
	s.sweepFrom(firstNew)
}

// listChildren stores the pids of the shim's children in s.children and reports whether it
// succeeded.
func (s *shim) listChildren() bool {
	if err := s.tree.Refresh(); err != nil {
		logs.PrintError("read /proc: " + err.Error())
		return false
	}
	s.children = s.tree.Children(s.children[:0], s.pid, s.tid)
	return true
}

// handleExit records the exit of one child. If the child is the main process of a run, it
// returns the run, and the caller must call stopSession on it.
func (s *shim) handleExit(w waitInfo) *run {
	r := s.mains[w.pid]
	switch {
	case r != nil:
		r.zombie = true
		r.exitInfo = w
		s.zombies++
		s.readHandshake(r)
		s.sweeping = append(s.sweeping, r)
		r.killAt = never
		r.sessionPhase = leftoversUnsignaled
	case w.pid == s.supervisor.pid:
		s.reapZombie(w.pid)
		s.supervisorExited(w)
	default:
		s.recheck = true
		s.reapZombie(w.pid)
		if o, ok := s.orphans[w.pid]; ok {
			delete(s.orphans, w.pid)
			if o.run != nil {
				o.run.orphans--
			}
			if o.exiting {
				s.exitingOrphans--
			}
		}
	}
	return r
}

// reapZombie reaps a zombie.
func (s *shim) reapZombie(pid int) {
	if _, ok := waitid(unix.P_PID, pid, 0); !ok {
		panic("a child was reaped by another part of this program")
	}
}

// finishRun finalizes a run whose session is empty. It writes the final status, reaps the main
// process, and notifies the supervisor, in that order. If the status cannot be written, the
// zombie is kept, with its exit status, for a retry. The exit goes unrecorded only if the run
// directory has been removed, or the shim is stopping the task on a failed disk, which could not
// be unmounted for its repair if the shim stayed.
func (s *shim) finishRun(r *run) {
	s.drainLogs(r)
	s.drainNotify(r)
	left := s.countOrphans(r)
	s.fillFinalStatus(r, left)
	s.recordServerExit(r)
	err := s.replaceStatus(r, left == 0)
	if err != nil && !r.statusFailed {
		logs.PrintError(err.Error())
	}
	diskFailed := s.isDiskFailure(err)
	if diskFailed && s.supervisor.pid != 0 {
		// A supervisor exits at its first failed write, but one without checks may never write.
		// While it lives, readers trust the journal, in which this run would go on forever.
		sendSignal(s.supervisor.pid, syscall.SIGKILL)
	}
	if diskFailed {
		s.stopIfDead()
	}
	unrecordable := errors.Is(err, syscall.ENOENT) || (diskFailed && s.shutdown.phase != phaseNone)
	r.statusFailed = err != nil && !unrecordable
	if r.statusFailed {
		r.killAt, r.pollAt = proc.BootTime()+sessionGrace, never
		return
	}
	s.sweeping = removeRun(s.sweeping, r)
	s.reapZombie(r.status.Pid)
	delete(s.mains, r.status.Pid)
	s.zombies--
	s.recheck = true
	if left > 0 {
		s.lingering = append(s.lingering, r)
	}
	r.final = true
	s.closeFinishedLogs(r)
	s.notifySupervisor(protocol.EventEnded, r)
}

// fillFinalStatus records in the run's status how it exited.
func (s *shim) fillFinalStatus(r *run, left int) {
	st, w := &r.status, &r.exitInfo
	st.State = protocol.Ended
	st.Exit, st.Signal, st.Error = -1, -1, ""
	switch {
	case r.childReport == reportedError:
		st.Error = r.execError
	case r.childReport == reportedNothing && !(w.code != sys.CLDExited && slices.Contains(st.Signals, int(w.status))):
		st.Error = describeEarlyExit(w)
	case w.code == sys.CLDExited:
		st.Exit = int(w.status)
	default:
		st.Signal, st.Core = int(w.status), w.code == sys.CLDDumped
	}
	st.EndedWall, st.EndedBoot = proc.WallTime(), proc.BootTime()
	st.UTime, st.STime = w.usage.Utime.Nano(), w.usage.Stime.Nano()
	st.MaxRSS = w.usage.Maxrss << 10
	st.Orphans = left
	if st.Exit != 0 {
		st.Tail = s.logs.StderrTail(&r.output)
	}
}

// describeEarlyExit returns the error message for a child that died before execve without
// reporting a failure. Its exit status is never attributed to the command.
func describeEarlyExit(w *waitInfo) string {
	how := " was killed by signal "
	if w.code == sys.CLDExited {
		how = " exited with status "
	}
	return "the new process" + how + strconv.Itoa(int(w.status)) + " before its command was executed"
}
