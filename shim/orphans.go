package shim

import (
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/protocol"
)

// orphan is an adopted child: a descendant of a run whose parent has died. The shim is a
// subreaper, so every process of the task remains its descendant.
type orphan struct {
	start   uint64
	run     *run // nil: it belongs to the task, but to no known run
	exiting bool // it was already exiting when found, so its run cannot be determined
}

// sessionGrace is the time between SIGTERM and SIGKILL for processes that remain in a session
// after its main process has exited. After exit status 0 they also get this long before SIGTERM
// to leave the session, because a daemon's parent exits before the daemon calls setsid.
const sessionGrace = second

// minSessionPollInterval is the delay before the first check for whether the processes have
// left the session, which the kernel does not report. The delay doubles with each check.
const minSessionPollInterval = int64(5_000_000)

// adoptOrphans records the children that were reparented to the shim since the last call. If a
// child has died since the kernel listed it, its children now belong to the shim but are
// missing from the list, so the scan is repeated. The number of passes is limited, because
// processes may fork and exit continuously.
func (s *shim) adoptOrphans() {
	const maxPasses = 10
	for n := 1; s.adoptPass(n < maxPasses); n++ {
	}
}

// adoptPass scans the children once and reports whether another pass is needed. If reapDead is
// false, dead children are adopted like live ones and left for reap.
func (s *shim) adoptPass(reapDead bool) (again bool) {
	if !s.listChildren() {
		return false
	}
	for _, pid := range s.children {
		if _, known := s.orphans[pid]; known || s.mains[pid] != nil || pid == s.supervisor.pid {
			continue
		}
		st, err := proc.ReadStat(pid)
		if err != nil {
			continue
		}
		if st.Dead() && reapDead {
			if w, ok := waitid(unix.P_PID, pid, unix.WNOWAIT); ok {
				s.handleExit(w)
				again = true
				continue
			}
		}
		r, exiting := s.findOwner(&st)
		if r != nil {
			r.orphans++
		}
		if exiting {
			s.exitingOrphans++
		}
		s.orphans[pid] = orphan{st.Start, r, exiting}
	}
	return again
}

// findOwner returns the run of an orphan, identified by its session or by the environment
// inherited from the run's main process. An exiting orphan has no environment but still holds
// its files and ports. In that case exiting is true, and the orphan counts toward every run
// until it is gone.
func (s *shim) findOwner(st *proc.Stat) (r *run, exiting bool) {
	if r := s.mains[st.Sid]; r != nil {
		return r, false
	}
	var scratch [512]byte
	dir, state := runDirFromEnviron(st.Pid, scratch[:0], s.specBuf[:])
	if dir == nil {
		return nil, state == envGone
	}
	return s.runs[string(dir)], false
}

// stopSession checks the session of a run whose main process has exited, and finishes the run
// if the session is empty. Otherwise its processes get SIGTERM once, and SIGKILL from killAt
// on. During a stop, SIGTERM is only for processes that preceded the stop signal and did not get
// it. The main process stays a zombie so that the session ID is not reused. The caller must call
// adoptOrphans first.
func (s *shim) stopSession(r *run) {
	now := proc.BootTime()
	sig := syscall.Signal(0)
	switch {
	case r.killing || r.sessionPhase == leftoversKilled:
		sig = syscall.SIGKILL
	case r.sessionPhase == leftoversTerminated:
	case r.status.StopUntil > now:
		sig = syscall.SIGTERM
	case r.sessionPhase == leftoversUnsignaled && r.childReport == reportedReady && r.exitInfo.code == sys.CLDExited && r.exitInfo.status == 0:
		r.sessionPhase = leftoversMayLeave
		r.killAt = now + sessionGrace
		r.pollAt = now + minSessionPollInterval
	case r.sessionPhase == leftoversUnsignaled || now >= r.killAt:
		sig = syscall.SIGTERM
	}
	remaining := 0
	for pid := range s.orphans {
		s.tree.Walk(pid, func(st *proc.Stat) {
			if st.Sid != r.status.Pid {
				return
			}
			remaining++
			awaitsSignal := r.status.StopSignalTick == 0 && st.Start < r.status.StopTick
			if sig != syscall.SIGTERM || r.status.StopUntil <= now || awaitsSignal {
				sendSignal(st.Pid, sig)
			}
			s.watchDeath(st.Pid)
		})
	}
	switch {
	case remaining == 0 && s.hasUnreapedMember(r):
		// Its children may have been reparented since adoptOrphans. Reaping it causes a recheck.
	case remaining == 0:
		s.finishRun(r)
	case sig == syscall.SIGTERM:
		r.status.Lingered = r.sessionPhase == leftoversMayLeave
		r.sessionPhase = leftoversTerminated
		r.pollAt = never
		r.killAt = max(now+sessionGrace, r.status.StopUntil)
	}
}

// hasUnreapedMember reports whether an orphan in a run's session has exited and can be reaped.
func (s *shim) hasUnreapedMember(r *run) bool {
	for pid, o := range s.orphans {
		if o.run != r {
			continue
		}
		if _, exited := waitid(unix.P_PID, pid, unix.WNOWAIT); !exited {
			continue
		}
		if sid, err := unix.Getsid(pid); err == nil && sid == r.status.Pid {
			return true
		}
	}
	return false
}

// sweepIfDue checks a run's session again if one of its deadlines has passed.
func (s *shim) sweepIfDue(r *run, now int64) {
	switch {
	case now < min(r.killAt, r.pollAt):
		return
	case now < r.killAt: // this doubles the time since the first check
		r.pollAt = now + max(minSessionPollInterval, now-(r.killAt-sessionGrace))
	case r.sessionPhase == leftoversTerminated || r.sessionPhase == leftoversKilled:
		r.sessionPhase = leftoversKilled
		r.killAt = never
	}
	s.adoptOrphans()
	s.stopSession(r)
}

// sendSignal signals a process that was just found alive or, if pid is negative, a process
// group. A termination signal is followed by SIGCONT, because a stopped process would not
// handle it otherwise.
func sendSignal(pid int, sig syscall.Signal) {
	if sig == 0 {
		return
	}
	// The only possible errors are that the process has exited or, if the shim is not root,
	// that it now belongs to another user.
	_ = syscall.Kill(pid, sig)
	if isTerminationSignal(sig) {
		_ = syscall.Kill(pid, syscall.SIGCONT)
	}
}

func isTerminationSignal(sig syscall.Signal) bool {
	return sig == syscall.SIGTERM || sig == syscall.SIGINT || sig == syscall.SIGHUP || sig == syscall.SIGQUIT
}

// watchDeath wakes the loop when a process exits, even if it is not the shim's child. Without
// pidfds (before Linux 5.3), the exit is noticed only when a child exits.
func (s *shim) watchDeath(pid int) {
	if _, isChild := s.orphans[pid]; isChild {
		return
	}
	if _, known := s.pidfds[pid]; known {
		return
	}
	if fd := s.watchPid(pid, watchPidfd); fd >= 0 {
		s.pidfds[pid] = fd
	}
}

func (s *shim) handlePidfd(fd int) {
	for pid, x := range s.pidfds {
		if x == fd {
			delete(s.pidfds, pid)
			break
		}
	}
	s.closeWatched(&fd)
	s.recheck = true
}

// sweepFrom calls stopSession for the runs in sweeping from index i on. Finished runs are
// removed from the list.
func (s *shim) sweepFrom(i int) {
	for i < len(s.sweeping) {
		r := s.sweeping[i]
		s.stopSession(r)
		if i < len(s.sweeping) && s.sweeping[i] == r {
			i++
		}
	}
}

// recheckRuns advances the runs and shutdown steps that were waiting for children to exit.
func (s *shim) recheckRuns() {
	if len(s.sweeping) > 0 || len(s.lingering) > 0 || s.clearing {
		s.adoptOrphans()
	}
	s.sweepFrom(0)
	for i := 0; i < len(s.lingering); {
		r := s.lingering[i]
		if r.orphans+s.exitingOrphans == 0 {
			s.markEmptied(r)
			continue
		}
		if r.killing {
			s.signalOrphans(r, syscall.SIGKILL)
		}
		i++
	}
	if s.clearing {
		s.continueKillAll()
	}
	s.exitIfShutdownDone()
}

// markEmptied records that the remaining descendants of an ended run have exited.
func (s *shim) markEmptied(r *run) {
	s.lingering = removeRun(s.lingering, r)
	r.status.Orphans = 0
	s.drainLogs(r)
	s.writeStatus(r, true)
	s.notifySupervisor(protocol.EventEmptied, r)
	if r.seen {
		s.forget(r)
	}
}

// countOrphans counts a run's live descendants in other sessions, including exiting orphans
// that may belong to it.
func (s *shim) countOrphans(r *run) int {
	n := s.exitingOrphans
	for pid, o := range s.orphans {
		if o.run == r {
			s.tree.Walk(pid, func(*proc.Stat) { n++ })
		}
	}
	return n
}

// signalOrphans signals the orphans of a run and all their descendants.
func (s *shim) signalOrphans(r *run, sig syscall.Signal) {
	for pid, o := range s.orphans {
		if o.run == r {
			s.tree.Walk(pid, func(st *proc.Stat) { sendSignal(st.Pid, sig) })
		}
	}
}
