package shim

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// orphan is a child that we did not fork: a descendant of a run whose parent has died. We
// are the subreaper, so all processes of the task are our descendants.
type orphan struct {
	start  uint64
	run    *run // nil: it belongs to the task, but to no known run
	fading bool // it was already exiting when it was found, so its run cannot be found out any more
}

// sessionGrace is how long the processes that are left in a session after its main
// process has exited have between TERM and KILL. After exit status 0 they have the same
// time before TERM to leave the session, because a daemon's parent exits before the daemon
// has called setsid.
const sessionGrace = int64(1_000_000_000)

// firstLook is the time after which the shim first checks whether they have left the
// session, which the kernel does not report. The time doubles for each further check.
const firstLook = int64(5_000_000)

// adopt finds the children that we have become the parent of since the last call. If a
// child has died since the kernel listed it, its own children are now ours but not in the
// list. Then adopt lists them again, but only a limited number of times, because processes
// may fork and end all the time.
func (s *shim) adopt() {
	const looks = 10
	for n := 1; s.adoptListed(n < looks); n++ {
	}
}

// adoptListed does one pass, and returns whether another is necessary. If may is false, it
// does not handle dead children but adopts them like the others; reap handles them later.
func (s *shim) adoptListed(may bool) (again bool) {
	if !s.lookAtChildren() {
		return false
	}
	for _, pid := range s.tree.list {
		if _, known := s.orphans[pid]; known || s.mains[pid] != nil || pid == s.supervisor.pid {
			continue
		}
		st, err := ReadStat(pid)
		if err != nil {
			continue
		}
		if st.Dead() && may {
			if w, ok := waitid(unix.P_PID, pid, unix.WNOWAIT); ok {
				s.exited(w)
				again = true
				continue
			}
		}
		r, fading := s.ownerOf(&st)
		if r != nil {
			r.orphans++
		}
		if fading {
			s.exitingOrphans++
			s.waste += fadingWaste
		}
		s.orphans[pid] = orphan{st.Start, r, fading}
	}
	return again
}

// ownerOf finds the run of an orphan: by its session, or by the environment that was given
// to the run's main process. An orphan that is exiting has no environment any more but
// still holds its files and ports. It counts for every run until it is gone; fading is true
// then.
func (s *shim) ownerOf(st *Stat) (r *run, fading bool) {
	if r := s.mains[st.Sid]; r != nil {
		return r, false
	}
	var space [512]byte
	dir, state := runOfEnviron(st.Pid, space[:0], s.specBuf[:])
	if dir == nil {
		return nil, state == envGone
	}
	return s.runs[string(dir)], false
}

// stopSession examines the session of a run whose main process has exited. If the session is
// empty, the run is finished. Otherwise its processes get TERM, unless they have had it,
// and KILL at killAt, until it is empty. The main process stays a zombie, so that the
// session's number is not reused. adopt has to be called before.
func (s *shim) stopSession(r *run) {
	now := BootTime()
	sig := syscall.Signal(0)
	switch {
	case r.killing || r.rest == leftoversKilled:
		sig = syscall.SIGKILL
	case r.rest == leftoversTerminated:
	case r.st.StopUntil > now:
		sig = syscall.SIGTERM
	case r.rest == leftoversUnsignalled && r.childReport == reportedReady && r.end.code == cldExited && r.end.status == 0:
		r.rest, r.killAt, r.lookAt = leftoversMayLeave, now+sessionGrace, now+firstLook
	case r.rest == leftoversUnsignalled || now >= r.killAt:
		sig = syscall.SIGTERM
	}
	left := 0
	for pid := range s.orphans {
		s.tree.walk(pid, func(st *Stat) {
			if st.Sid != r.st.Pid {
				return
			}
			left++
			if sig != syscall.SIGTERM || r.st.StopUntil <= now || st.Start > r.st.StopHeard {
				send(st.Pid, sig)
			}
			s.watchDeath(st.Pid)
		})
	}
	switch {
	case left == 0:
		s.finish(r)
	case sig == syscall.SIGTERM:
		r.rest, r.lookAt, r.killAt = leftoversTerminated, never, max(now+sessionGrace, r.st.StopUntil)
	}
}

// sweepLate sweeps a run again when one of its times has passed.
func (s *shim) sweepLate(r *run, now int64) {
	switch {
	case now < min(r.killAt, r.lookAt):
		return
	case now < r.killAt: // this doubles the time since the first check
		r.lookAt = now + max(firstLook, now-(r.killAt-sessionGrace))
	case r.rest == leftoversTerminated || r.rest == leftoversKilled:
		r.rest, r.killAt = leftoversKilled, never
	}
	s.adopt()
	s.stopSession(r)
}

// send delivers a signal to a process that has just been found alive or, with a negative
// pid, to a process group. A signal that asks a process to end is followed by CONT, because
// a stopped process would not receive it otherwise.
func send(pid int, sig syscall.Signal) {
	if sig == 0 {
		return
	}
	// The only possible errors: the process has ended or, if we are an ordinary user, it
	// now belongs to another user and we may not signal it.
	_ = syscall.Kill(pid, sig)
	if asksToEnd(sig) {
		_ = syscall.Kill(pid, syscall.SIGCONT)
	}
}

func asksToEnd(sig syscall.Signal) bool {
	return sig == syscall.SIGTERM || sig == syscall.SIGINT || sig == syscall.SIGHUP || sig == syscall.SIGQUIT
}

// watchDeath makes the death of a process wake us although it is not our child. Without pidfds
// (before Linux 5.3) its end is noticed only when a child ends.
func (s *shim) watchDeath(pid int) {
	if _, ours := s.orphans[pid]; ours {
		return
	}
	if _, known := s.pidfds[pid]; known {
		return
	}
	if fd := s.watchPid(pid, watchPidfd); fd >= 0 {
		s.pidfds[pid] = fd
	}
}

func (s *shim) pidfdReady(fd int) {
	for pid, x := range s.pidfds {
		if x == fd {
			delete(s.pidfds, pid)
			break
		}
	}
	s.drop(&fd)
	s.recheck = true
}

// sweepFrom sweeps the runs in sweeping from index i on. Finished runs are removed from the
// list.
func (s *shim) sweepFrom(i int) {
	for i < len(s.sweeping) {
		r := s.sweeping[i]
		s.stopSession(r)
		if i < len(s.sweeping) && s.sweeping[i] == r {
			i++
		}
	}
}

// lookAgain is called after children have ended.
func (s *shim) lookAgain() {
	if len(s.sweeping) > 0 || len(s.leaving) > 0 || s.clearing {
		s.adopt()
	}
	s.sweepFrom(0)
	for i := 0; i < len(s.leaving); {
		r := s.leaving[i]
		if r.orphans+s.exitingOrphans == 0 {
			s.emptied(r)
			continue
		}
		if r.killing {
			s.signalOrphans(r, syscall.SIGKILL)
		}
		i++
	}
	if s.clearing {
		s.clearMore()
	}
	s.shutdownDone()
}

// emptied is called when the descendants that an ended run had left are gone.
func (s *shim) emptied(r *run) {
	s.leaving = without(s.leaving, r)
	r.st.Left = 0
	s.drainLogs(r)
	s.writeStatus(r, true)
	s.notifySupervisor(EventEmptied, r)
	if r.seen {
		s.forget(r)
	}
}

// countOrphans counts the live descendants of a run in sessions of their own, and those that
// may belong to it.
func (s *shim) countOrphans(r *run) int {
	n := s.exitingOrphans
	for pid, o := range s.orphans {
		if o.run == r {
			s.tree.walk(pid, func(*Stat) { n++ })
		}
	}
	return n
}

// signalOrphans signals the orphans of a run and all their descendants.
func (s *shim) signalOrphans(r *run, sig syscall.Signal) {
	for pid, o := range s.orphans {
		if o.run == r {
			s.tree.walk(pid, func(st *Stat) { send(st.Pid, sig) })
		}
	}
}
