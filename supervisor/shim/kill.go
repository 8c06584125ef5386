package shim

import (
	"slices"
	"syscall"
	"unsafe"
)

// signalRun delivers a signal to all live processes of a run: first to the process group of
// its main process, then to the others, which are its descendants, in its session, or its
// orphans. Each process gets the signal only once.
func (s *shim) signalRun(r *run, sig syscall.Signal) {
	group := 0
	if r.st.State != Ended { // the main process is not reaped, so its pid cannot have been reused
		group = r.st.Pid
		if r.st.State == Forked { // it may not lead its group yet; only KILL is delivered so early
			send(group, sig)
		}
		send(-group, sig)
	}
	visit := func(st *Stat) {
		if st.Pgid != group {
			send(st.Pid, sig)
		}
	}
	s.adopt()
	if r.live() {
		s.tree.walk(r.st.Pid, visit)
	}
	for pid, o := range s.orphans {
		s.tree.walk(pid, func(st *Stat) {
			if o.run == r || st.Sid == group {
				visit(st)
			}
		})
	}
}

// signalMain delivers a signal only to a run's main process. It uses sigqueue, and the main
// process of an isolated run can see that: it forwards a queued signal to the command. It
// does not forward a signal that was sent with kill(2), because then all processes of the
// run have got it.
func (s *shim) signalMain(r *run, sig syscall.Signal) {
	if r.live() {
		queue(r.st.Pid, sig)
		if asksToEnd(sig) {
			queue(r.st.Pid, syscall.SIGCONT)
		}
	}
}

// queue sends a signal to a process as sigqueue(3) does. The only possible errors are those
// of send.
func queue(pid int, sig syscall.Signal) {
	const siQueue = ^uint32(0) // -1
	info := [32]uint32{0: uint32(sig), 2: siQueue, 4: uint32(syscall.Getpid()), 5: uint32(syscall.Getuid())}
	_, _, _ = syscall.RawSyscall(syscall.SYS_RT_SIGQUEUEINFO, uintptr(pid), uintptr(sig), uintptr(unsafe.Pointer(&info)))
}

// nsPerTick is the unit of a process' start time in /proc, on all supported architectures.
const nsPerTick = 10_000_000

func tickNow() uint64 { return uint64(BootTime() / nsPerTick) }

// request carries out the supervisor's request to signal a run. It records the signal
// first, and then delivers it or, if the command does not run yet, keeps it until then.
func (s *shim) request(r *run, sig syscall.Signal, group bool) {
	if r.st.State == Ended && r.orphans == 0 {
		return
	}
	known := slices.Contains(r.st.Signals, int(sig))
	if !known {
		r.st.Signals = append(r.st.Signals, int(sig))
		s.waste += signalWaste
	}
	if !known || r.stop == int(sig) { // StopUntil may have changed
		s.writeStatus(r, false)
	}
	if r.st.State == Forked && sig != syscall.SIGKILL {
		r.later = append(r.later, int(sig)<<1|int(bit(group)))
		return
	}
	s.deliver(r, sig, group)
}

// askToStop is request for a signal that asks the run to stop. All processes of the run
// then have until the given boot time.
func (s *shim) askToStop(r *run, sig syscall.Signal, group bool, until int64) {
	switch {
	case r.st.State == Ended && r.st.StopHeard != 0 && r.stop == int(sig) && BootTime() < r.st.StopUntil:
		return // its left descendants have got the signal already, and have their time
	case r.st.State != Ended && r.rest == leftoversTerminated && r.st.StopUntil == 0:
		return // it has ended by itself, and what is left of its session has its second
	}
	r.stop, r.st.StopUntil = int(sig), until
	if group { // this too is recorded before the signal is delivered
		r.st.StopHeard = tickNow()
	}
	s.request(r, sig, group)
}

func (s *shim) deliver(r *run, sig syscall.Signal, group bool) {
	if group && int(sig) == r.stop {
		r.st.StopHeard = tickNow()
	}
	if group {
		s.signalRun(r, sig)
	} else {
		s.signalMain(r, sig)
	}
}

// deliverLater delivers the signals that were requested before the command ran.
func (s *shim) deliverLater(r *run) {
	for _, x := range r.later {
		s.deliver(r, syscall.Signal(x>>1), x&1 == 1)
	}
	r.later = nil
}

// killRun kills all processes of a run, including its orphans, until none lives.
func (s *shim) killRun(r *run) {
	r.killing = true
	s.request(r, syscall.SIGKILL, true)
	s.recheck = true
}

// clear kills all processes of the task, until we have no child but the supervisor.
func (s *shim) clear() {
	s.clearing = true
	for _, r := range s.mains {
		r.killing = true
		if !slices.Contains(r.st.Signals, int(syscall.SIGKILL)) {
			r.st.Signals = append(r.st.Signals, int(syscall.SIGKILL))
			s.waste += signalWaste
			s.writeStatus(r, false)
		}
		send(-r.st.Pid, syscall.SIGKILL)
		if r.live() {
			s.tree.walk(r.st.Pid, func(st *Stat) { send(st.Pid, syscall.SIGKILL) })
		}
	}
	for _, r := range s.leaving {
		r.killing = true
	}
	s.recheck = true
}

// clearMore is called after children have ended. It kills the orphans that have become our
// children since, and sends the notification when there are none.
func (s *shim) clearMore() {
	if len(s.mains) == 0 && len(s.orphans) == 0 {
		s.clearing = false
		s.drainHeld()
		s.notifySupervisor(EventCleared, nil)
		return
	}
	for pid := range s.orphans {
		s.tree.walk(pid, func(st *Stat) { send(st.Pid, syscall.SIGKILL) })
	}
}
