package shim

import (
	"errors"
	"slices"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// waitInfo says how a child ended.
type waitInfo struct {
	pid    int
	code   int32 // cldExited …
	status int32 // exit status or signal
	usage  unix.Rusage
}

const (
	cldExited = 1
	cldDumped = 3
)

// siginfo is unix.Siginfo with the fields that waitid fills in, on 64-bit architectures.
type siginfo struct {
	signo, errno, code, _ int32
	pid, uid              int32
	status                int32
	_                     [100]byte
}

// waitid asks whether a child has exited: the given one, or with unix.P_ALL any. ok is false if
// none has.
func waitid(which, pid, options int) (w waitInfo, ok bool) {
	var info siginfo
	err := unix.Waitid(which, pid, (*unix.Siginfo)(unsafe.Pointer(&info)), options|unix.WEXITED|unix.WNOHANG, &w.usage)
	if err != nil || info.pid == 0 { // ECHILD: there is no child at all
		return w, false
	}
	w.pid, w.code, w.status = int(info.pid), info.code, info.status
	return w, true
}

// few is the number of main processes up to which it is cheaper to ask repeatedly for any
// child that has exited than to ask about each child.
const few = 64

// expectExit is called when a run has closed its stdout, which most do by exiting. A pidfd
// tells the loop of that at once, while SIGCHLD takes milliseconds through package signal.
// Without one, as before Linux 5.3, the signal has to do.
func (s *shim) expectExit(r *run) {
	if r.zombie || r.final {
		return
	}
	if _, exited := waitid(unix.P_PID, r.st.Pid, unix.WNOWAIT); exited {
		s.reapDue = true
		return
	}
	s.watchPid(r.st.Pid, watchExit)
}

// watchPid adds a pidfd to the epoll set and returns it, or -1.
func (s *shim) watchPid(pid int, kind watchKind) int {
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return -1
	}
	if s.watchFd(fd, kind, nil, unix.EPOLLIN) != nil {
		closeFd(fd)
		return -1
	}
	return fd
}

// reap handles every child that has exited. A main process stays a zombie until its end is
// recorded: until then the zombie keeps the exit status and prevents the pid from being
// reused.
func (s *shim) reap() {
	for s.held == 0 && len(s.mains) <= few {
		w, ok := waitid(unix.P_ALL, 0, unix.WNOWAIT)
		if !ok {
			return
		}
		if r := s.exited(w); r != nil {
			s.adopt()
			s.stopSession(r)
		}
	}
	// Zombies that we keep hide other children from waitid. And if many children have
	// ended, their descendants should be examined only once.
	if !s.lookAtChildren() {
		return
	}
	at := len(s.sweeping)
	for _, pid := range s.tree.list {
		if r := s.mains[pid]; r != nil && r.zombie {
			continue
		}
		if w, ok := waitid(unix.P_PID, pid, unix.WNOWAIT); ok {
			s.exited(w)
		}
	}
	s.adopt()
	s.sweepFrom(at)
}

// lookAtChildren puts the pids of our children into tree.list.
func (s *shim) lookAtChildren() bool {
	if err := s.tree.look(); err != nil {
		complain("read /proc: " + err.Error())
		return false
	}
	s.tree.list = s.tree.children(s.tree.list[:0], s.pid, s.tid)
	return true
}

// exited records the end of one child. If that is the main process of a run, exited returns
// the run, and the caller has to sweep it.
func (s *shim) exited(w waitInfo) *run {
	r := s.mains[w.pid]
	switch {
	case r != nil:
		r.zombie, r.end = true, w
		s.held++
		s.handshake(r)
		s.sweeping = append(s.sweeping, r)
		r.killAt, r.rest = never, leftoversUnsignalled
	case w.pid == s.supervisor.pid:
		s.release(w.pid)
		s.supervisorExited(w)
	default:
		s.recheck = true
		s.release(w.pid)
		if o, ok := s.orphans[w.pid]; ok {
			delete(s.orphans, w.pid)
			if o.run != nil {
				o.run.orphans--
			}
			if o.fading {
				s.exitingOrphans--
			}
		}
	}
	return r
}

// release reaps a zombie.
func (s *shim) release(pid int) {
	if _, ok := waitid(unix.P_PID, pid, 0); !ok {
		panic("a child was reaped by another part of this program")
	}
}

// finish ends a run whose session is empty. It writes the final status, then reaps the main
// process, then notifies the supervisor. If the status cannot be written, the zombie stays
// and keeps the exit status for a later attempt. Only if the run's directory has been
// removed is the end not recorded.
func (s *shim) finish(r *run) {
	s.drainLogs(r)
	s.drainNotify(r)
	left := s.countOrphans(r)
	s.endStatus(r, left)
	err := s.replaceStatus(r, left == 0)
	if err != nil && !r.stuck {
		complain(err.Error())
	}
	if r.stuck = err != nil && !errors.Is(err, syscall.ENOENT); r.stuck {
		r.killAt, r.lookAt = BootTime()+sessionGrace, never
		return
	}
	s.sweeping = without(s.sweeping, r)
	s.release(r.st.Pid)
	delete(s.mains, r.st.Pid)
	s.held--
	s.recheck = true
	if left > 0 {
		s.leaving = append(s.leaving, r)
	}
	r.final = true
	s.closeFinishedLogs(r)
	s.notifySupervisor(EventEnded, r)
}

// endStatus fills in how the run ended.
func (s *shim) endStatus(r *run, left int) {
	st, w := &r.st, &r.end
	st.State = Ended
	st.Exit, st.Signal, st.Error = -1, -1, ""
	switch {
	case r.childReport == reportedError:
		st.Error = r.why
	case r.childReport == reportedNothing && !(w.code != cldExited && slices.Contains(st.Signals, int(w.status))):
		st.Error = stepDied(w)
	case w.code == cldExited:
		st.Exit = int(w.status)
	default:
		st.Signal, st.Core = int(w.status), w.code == cldDumped
	}
	st.EndedWall, st.EndedBoot = WallTime(), BootTime()
	st.UTime, st.STime = w.usage.Utime.Nano(), w.usage.Stime.Nano()
	st.MaxRSS = w.usage.Maxrss << 10
	st.Left = left
	if st.Exit != 0 {
		st.Tail = s.tailOf(r)
	}
	st.Dropped = r.streams[0].dropped + r.streams[1].dropped
}

// stepDied returns the error for a child that ended before the execve without sending a
// failure. Its exit status is never taken for that of the command.
func stepDied(w *waitInfo) string {
	how := " was killed by signal "
	if w.code == cldExited {
		how = " ended with status "
	}
	return "the new process before its command" + how + strconv.Itoa(int(w.status))
}
