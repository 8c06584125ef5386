package shim

import (
	"slices"
	"syscall"
	"unsafe"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/protocol"
)

// signalTarget selects the processes of a run that receive a signal.
type signalTarget uint8

const (
	toMain      signalTarget = iota
	toAll                    // all processes that exist when the signal is sent
	toPreceding              // the processes that existed when the stop signal was first sent
)

// signalRun sends a signal to all live processes of a run: first to the main process's process
// group, then to its other descendants, session members and orphans. Each process receives the
// signal once. A process that a signal handler starts meanwhile does not, unless the signal is
// SIGKILL.
func (s *shim) signalRun(r *run, sig syscall.Signal) {
	group := 0
	if r.status.State != protocol.Ended { // the main process is not reaped, so its pid cannot have been reused
		group = r.status.Pid
	}
	// Search before signaling too. A process that dies of the signal would hide its children, and
	// start times are too coarse to identify the processes that precede the signal in this tick.
	defer clear(s.unsignaled)
	s.adoptOrphans()
	tick := currentTick()
	s.walkRun(r, func(st *proc.Stat) {
		if st.Pgid != group || st.Start >= tick {
			s.unsignaled[st.Pid] = st.Start
		}
	})
	if r.status.State == protocol.Forked { // it may not be a group leader yet; only SIGKILL is sent this early
		sendSignal(group, sig)
	}
	if group != 0 {
		sendSignal(-group, sig)
	}
	s.adoptOrphans()
	s.walkRun(r, func(st *proc.Stat) {
		_, found := s.unsignaled[st.Pid]
		delete(s.unsignaled, st.Pid)
		if st.Pgid != group && (found || st.Start < tick || sig == syscall.SIGKILL) {
			sendSignal(st.Pid, sig)
		}
	})
	for pid, start := range s.unsignaled {
		if st, err := proc.ReadStat(pid); err == nil && st.Start == start && st.Pgid != group {
			sendSignal(pid, sig)
		}
	}
}

// signalPreceding sends a signal to the processes that a run had when its stop began.
func (s *shim) signalPreceding(r *run, sig syscall.Signal) {
	s.adoptOrphans()
	s.walkRun(r, func(st *proc.Stat) {
		if st.Start < r.status.StopTick || st.Pid == r.status.Pid {
			sendSignal(st.Pid, sig)
		}
	})
}

// walkRun calls visit for the live processes of a run. The caller must call adoptOrphans first.
func (s *shim) walkRun(r *run, visit func(*proc.Stat)) {
	if r.live() {
		s.tree.Walk(r.status.Pid, visit)
	}
	hasSession := r.status.State != protocol.Ended
	for pid, o := range s.orphans {
		s.tree.Walk(pid, func(st *proc.Stat) {
			if o.run == r || (hasSession && st.Sid == r.status.Pid) {
				visit(st)
			}
		})
	}
}

// signalMain sends a signal to a run's main process only. It uses sigqueue, which the main
// process of an isolated run can detect: that process forwards a queued signal to the command,
// but not one sent with kill(2), which all processes of the run have already received.
func (s *shim) signalMain(r *run, sig syscall.Signal) {
	if r.live() {
		sigqueue(r.status.Pid, sig)
		if isTerminationSignal(sig) {
			sigqueue(r.status.Pid, syscall.SIGCONT)
		}
	}
}

// sigqueue sends a signal to a process like sigqueue(3). It ignores errors for the same reasons
// as sendSignal.
func sigqueue(pid int, sig syscall.Signal) {
	const siQueue = ^uint32(0) // -1
	info := [32]uint32{0: uint32(sig), 2: siQueue, 4: uint32(syscall.Getpid()), 5: uint32(syscall.Getuid())}
	_, _, _ = syscall.RawSyscall(syscall.SYS_RT_SIGQUEUEINFO, uintptr(pid), uintptr(sig), uintptr(unsafe.Pointer(&info)))
}

func currentTick() uint64 { return uint64(proc.BootTime() / proc.NanosecondsPerTick) }

// requestSignal signals a run on behalf of the supervisor. It records the signal and then
// delivers it, or defers it if the command has not been executed yet.
func (s *shim) requestSignal(r *run, sig syscall.Signal, to signalTarget) {
	if r.status.State == protocol.Ended && r.orphans == 0 {
		return
	}
	known := slices.Contains(r.status.Signals, int(sig))
	if !known {
		r.status.Signals = append(r.status.Signals, int(sig))
	}
	if !known || r.stopSignal == int(sig) { // StopUntil may have changed
		s.writeStatus(r, false)
	}
	if r.status.State == protocol.Forked && sig != syscall.SIGKILL {
		r.pendingSignals = append(r.pendingSignals, pendingSignal{sig, to})
		return
	}
	s.deliverSignal(r, sig, to)
}

// requestStop is like requestSignal, for the run's stop signal. until is the boot time by which
// all processes of the run must exit. Until then, further requests spare the processes that were
// started after the first one, because they may be cleaning up.
func (s *shim) requestStop(r *run, sig syscall.Signal, to signalTarget, until int64) {
	underWay := proc.BootTime() < r.status.StopUntil
	switch {
	case r.status.State == protocol.Ended && r.status.StopSignalTick != 0 && r.stopSignal == int(sig) && underWay:
		return // its remaining descendants already have the signal and are in their grace period
	case r.status.State != protocol.Ended && r.sessionPhase == leftoversTerminated && r.status.StopUntil == 0:
		return // it exited by itself, and the rest of its session is in sessionGrace
	}
	// All this is recorded before the signal is delivered.
	r.stopSignal = int(sig)
	r.status.StopUntil = until
	if !underWay {
		r.status.StopTick = currentTick()
		r.status.StopSignalTick = 0
	}
	if to == toAll {
		r.status.StopSignalTick = currentTick()
		if underWay && sig != syscall.SIGKILL {
			to = toPreceding
		}
	}
	s.requestSignal(r, sig, to)
}

func (s *shim) deliverSignal(r *run, sig syscall.Signal, to signalTarget) {
	switch to {
	case toMain:
		s.signalMain(r, sig)
	case toAll:
		s.signalRun(r, sig)
	case toPreceding:
		s.signalPreceding(r, sig)
	}
}

// deliverPending delivers the signals that were requested before the command was executed.
func (s *shim) deliverPending(r *run) {
	for _, p := range r.pendingSignals {
		s.deliverSignal(r, p.sig, p.to)
	}
	r.pendingSignals = nil
}

// killRun kills all processes of a run, including its orphans, until none is left.
func (s *shim) killRun(r *run) {
	r.killing = true
	s.requestSignal(r, syscall.SIGKILL, toAll)
	s.recheck = true
}

// killAll kills all processes of the task, until the supervisor is the shim's only child.
func (s *shim) killAll() {
	s.clearing = true
	for _, r := range s.mains {
		r.killing = true
		if !slices.Contains(r.status.Signals, int(syscall.SIGKILL)) {
			r.status.Signals = append(r.status.Signals, int(syscall.SIGKILL))
			s.writeStatus(r, false)
		}
		sendSignal(-r.status.Pid, syscall.SIGKILL)
		if r.live() {
			s.tree.Walk(r.status.Pid, func(st *proc.Stat) { sendSignal(st.Pid, syscall.SIGKILL) })
		}
	}
	for _, r := range s.lingering {
		r.killing = true
	}
	s.recheck = true
}

// continueKillAll runs after children have exited. It kills newly adopted orphans, and sends
// EventCleared once none is left.
func (s *shim) continueKillAll() {
	if len(s.mains) == 0 && len(s.orphans) == 0 {
		s.clearing = false
		s.drainLingering()
		s.notifySupervisor(protocol.EventCleared, nil)
		return
	}
	for pid := range s.orphans {
		s.tree.Walk(pid, func(st *proc.Stat) { sendSignal(st.Pid, syscall.SIGKILL) })
	}
}
