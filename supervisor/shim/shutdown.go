package shim

import (
	"strconv"
	"syscall"
)

// shutdown is the state of a request to end the task. The request exists as long as the
// file shutdown does. The supervisor has to carry it out; if no supervisor works, the shim
// ends the processes itself. A supervisor counts as working if it has sent hello and, since
// the request was made, any other request. It may then take as long as it needs. A
// supervisor that does not do so within settings.patience is replaced once.
type shutdown struct {
	asked       bool
	since       int64 // boot time
	answered    bool  // the supervisor has sent a request since then
	replaced    bool  // a silent supervisor has been killed since then
	workedUntil int64 // boot time until which a supervisor worked, or at which one was replaced
	phase       phase
	killAt      int64
}

type phase uint8

const (
	phaseNone phase = iota
	phaseTerm       // all processes have got TERM and have their grace
	phaseKill       // all processes are being killed
)

// BySignal is the beginning of the field by if the request came as a signal to the shim.
const BySignal = "signal "

// ordinaryGrace is the grace of a request that names none, in nanoseconds.
const ordinaryGrace = int64(60_000_000_000)

// requestShutdown turns a signal to the shim into a lasting request to end the task.
func (s *shim) requestShutdown(sig syscall.Signal) {
	if s.endIfRemoved() {
		return
	}
	if s.isVacant() {
		s.giveUp(sig)
		return
	}
	b := AppendInt(nil, "version", Version)
	b = AppendField(b, "grace", strconv.FormatInt(ordinaryGrace/1_000_000_000, 10))
	b = AppendField(b, "by", BySignal+strconv.Itoa(int(sig))+" to the shim")
	b = AppendField(b, "reason", "")
	b = AppendInt(b, "wall", WallTime())
	b = AppendInt(b, "end", 1)
	if !existsZ([]byte(ShutdownName + "\x00")) {
		if err := putFile(ShutdownName, b, false); err != nil {
			complain(err.Error())
		}
	}
	now := BootTime()
	if s.down.answered && s.down.phase == phaseNone { // the supervisor may have stopped working since
		s.down.asked = false
	}
	s.noteShutdownRequest(now)
	s.notifySupervisor(EventShutdown, nil)
	s.startSupervisorNow(now)
}

func (s *shim) noteShutdownRequest(now int64) {
	if !s.down.asked {
		s.down.asked, s.down.since = true, now
		s.down.answered, s.down.replaced = false, false
	}
}

// lookForShutdown notices a request that was made without a signal.
func (s *shim) lookForShutdown(now int64) {
	if existsZ([]byte(ShutdownName + "\x00")) {
		s.noteShutdownRequest(now)
	}
}

// shutdownDeadline returns the boot time at which the shim has to act on the request.
func (s *shim) shutdownDeadline() int64 {
	d := &s.down
	switch {
	case !d.asked || s.supervisor.ending || d.phase == phaseKill:
		return never
	case d.phase == phaseTerm:
		return d.killAt
	case s.conn.works && d.answered:
		return never
	}
	return max(d.since, d.workedUntil) + s.settings.patience
}

func (s *shim) expireShutdown(now int64) {
	if now < s.shutdownDeadline() {
		return
	}
	d := &s.down
	if d.phase == phaseTerm {
		d.phase = phaseKill
		s.clear()
		return
	}
	if s.supervisor.pid != 0 && !d.replaced {
		s.killSupervisor(now)
		return
	}
	complain("no supervisor works and the task is to end: ending its processes")
	s.endAll(now, readGrace())
}

// endAll ends the task without a supervisor: all processes get TERM, those that live after
// the grace are killed, and then the shim ends.
func (s *shim) endAll(now, grace int64) {
	d := &s.down
	d.asked, d.phase, d.killAt = true, phaseTerm, now+grace
	for _, r := range s.runs {
		s.askToStop(r, syscall.SIGTERM, true, d.killAt)
	}
	s.adopt()
	for pid, o := range s.orphans {
		if o.run == nil {
			s.tree.walk(pid, func(st *Stat) { send(st.Pid, syscall.SIGTERM) })
		}
	}
	s.recheck = true
}

// killSupervisor kills a supervisor that does not answer. Its end starts another.
func (s *shim) killSupervisor(now int64) {
	complain("the supervisor does not answer and the task is to end: killing the supervisor")
	s.hangUp()
	s.down.replaced, s.down.workedUntil = true, now
	_ = syscall.Kill(s.supervisor.pid, syscall.SIGKILL) // it cannot be ESRCH, because the process is not reaped yet
}

// shutdownDone ends the shim when it has ended the task itself and no process is left.
func (s *shim) shutdownDone() {
	if s.down.phase == phaseNone || len(s.mains) > 0 {
		return
	}
	s.adopt()
	if len(s.orphans) > 0 {
		return
	}
	if s.supervisor.pid != 0 {
		_ = syscall.Kill(s.supervisor.pid, syscall.SIGKILL) // it cannot be ESRCH, because the process is not reaped yet
	}
	if s.settings.contained { // the agent has not been told how the task ended
		s.exit = ExitSystem
	}
	s.done = true
}

// readGrace returns the grace in the file shutdown, in nanoseconds.
func readGrace() int64 {
	var buf [4096]byte
	n, err := readFile(ShutdownName, buf[:])
	if err != nil {
		return ordinaryGrace
	}
	grace := ordinaryGrace
	// Errors after that field do not matter here.
	_ = EachField(buf[:n], func(key, value []byte) error {
		if string(key) == "grace" {
			if f, err := strconv.ParseFloat(string(value), 64); err == nil && f >= 0 && f < 1e9 {
				grace = int64(f * 1e9)
			}
		}
		return nil
	})
	return grace
}
