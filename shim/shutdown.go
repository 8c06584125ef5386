package shim

import (
	"strconv"
	"syscall"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
)

// shutdown is the state of a request to stop the task. The shutdown file has its details,
// unless the disk is full. The supervisor normally executes it; without a responsive supervisor,
// the shim stops the processes itself. A supervisor is responsive if it has sent hello and has
// sent any request since the shutdown was requested. It may then take as long as it needs. A
// supervisor that does not respond within settings.shutdownTimeout is replaced once.
type shutdown struct {
	requested  bool
	since      int64 // boot time
	responded  bool  // the supervisor has sent a request since then
	replaced   bool  // an unresponsive supervisor has been killed since then
	lastActive int64 // boot time at which an operational supervisor last disconnected or was replaced
	phase      shutdownPhase
	killAt     int64
}

type shutdownPhase uint8

const (
	phaseNone shutdownPhase = iota
	phaseTerm               // all processes have received SIGTERM and are in the grace period
	phaseKill               // all processes are being killed
)

// defaultGrace is the grace period of a request that specifies none, in nanoseconds.
const defaultGrace = 60 * second

// requestShutdown turns a signal to the shim into a persistent request to stop the task.
func (s *shim) requestShutdown(sig syscall.Signal) {
	if s.stopIfRemoved() {
		return
	}
	if s.awaitingTask() {
		s.exitOnSignal(sig)
		return
	}
	b := protocol.AppendInt(nil, "version", protocol.Version)
	b = protocol.AppendField(b, "grace", strconv.FormatInt(defaultGrace/second, 10))
	b = protocol.AppendField(b, "by", protocol.BySignal+strconv.Itoa(int(sig))+" to the shim")
	b = protocol.AppendField(b, "reason", "")
	b = protocol.AppendInt(b, "wall", proc.WallTime())
	b = protocol.AppendInt(b, "end", 1)
	if !sys.ExistsZ(sys.StringZ(protocol.ShutdownName)) {
		err := writeFileAtomic(protocol.ShutdownName, b, false)
		if err != nil {
			logs.PrintError(err.Error())
		}
		if s.isDiskFailure(err) && s.shutdown.phase == phaseNone { // no supervisor could record the stop
			s.stopAll(proc.BootTime(), defaultGrace)
			return
		}
	}
	now := proc.BootTime()
	if s.shutdown.responded && s.shutdown.phase == phaseNone { // the supervisor may have become unresponsive since
		s.shutdown.requested = false
	}
	s.recordShutdownRequest(now)
	s.notifySupervisor(protocol.EventShutdown, nil)
	s.startSupervisorNow(now)
}

func (s *shim) recordShutdownRequest(now int64) {
	if !s.shutdown.requested {
		s.shutdown.requested, s.shutdown.since = true, now
		s.shutdown.responded, s.shutdown.replaced = false, false
	}
}

// checkShutdownFile detects a shutdown that was requested without a signal.
func (s *shim) checkShutdownFile(now int64) {
	if sys.ExistsZ(sys.StringZ(protocol.ShutdownName)) {
		s.recordShutdownRequest(now)
	}
}

// shutdownDeadline returns the boot time at which the shim must act on the request.
func (s *shim) shutdownDeadline() int64 {
	d := &s.shutdown
	switch {
	case !d.requested || s.supervisor.onExit == exitShim || d.phase == phaseKill:
		return never
	case d.phase == phaseTerm:
		return d.killAt
	case s.conn.helloReceived && d.responded:
		return never
	}
	return max(d.since, d.lastActive) + s.settings.shutdownTimeout
}

func (s *shim) expireShutdown(now int64) {
	if now < s.shutdownDeadline() {
		return
	}
	d := &s.shutdown
	if d.phase == phaseTerm {
		d.phase = phaseKill
		s.killAll()
		return
	}
	if s.supervisor.pid != 0 && !d.replaced {
		s.killSupervisor(now)
		return
	}
	logs.PrintError("no supervisor responded to the stop request; stopping the task's processes")
	s.stopAll(now, readGrace())
}

// stopAll stops the task without a supervisor: all processes get SIGTERM, those still alive
// after the grace period are killed, and then the shim exits.
func (s *shim) stopAll(now, grace int64) {
	d := &s.shutdown
	d.requested = true
	d.phase = phaseTerm
	d.killAt = now + grace
	s.adoptOrphans()
	for pid, o := range s.orphans {
		if o.run == nil {
			s.tree.Walk(pid, func(st *proc.Stat) { sendSignal(st.Pid, syscall.SIGTERM) })
		}
	}
	for _, r := range s.runs {
		s.requestStop(r, syscall.SIGTERM, toAll, d.killAt)
	}
	s.recheck = true
}

// killSupervisor kills an unresponsive supervisor. Its exit triggers a restart.
func (s *shim) killSupervisor(now int64) {
	logs.PrintError("the supervisor did not respond to the stop request; killing it")
	s.closeConn()
	s.shutdown.replaced = true
	s.shutdown.lastActive = now
	_ = syscall.Kill(s.supervisor.pid, syscall.SIGKILL) // cannot fail with ESRCH: the process has not been reaped
}

// exitIfShutdownDone exits the shim if it has stopped the task itself and no process is left.
func (s *shim) exitIfShutdownDone() {
	if s.shutdown.phase == phaseNone || len(s.mains) > 0 {
		return
	}
	s.adoptOrphans()
	if len(s.orphans) > 0 {
		return
	}
	if s.supervisor.pid != 0 {
		_ = syscall.Kill(s.supervisor.pid, syscall.SIGKILL) // cannot fail with ESRCH: the process has not been reaped
	}
	if s.settings.contained { // the agent has not received the task's terminal status
		s.exitStatus = protocol.ExitSystem
	}
	s.done = true
}

// readGrace returns the grace period from the shutdown file, in nanoseconds.
func readGrace() int64 {
	var buf [4096]byte
	n, err := sys.ReadFile(protocol.ShutdownName, buf[:])
	if err != nil {
		return defaultGrace
	}
	grace := defaultGrace
	// Errors after that field do not matter here.
	_ = protocol.EachField(buf[:n], func(key, value []byte) error {
		if string(key) == "grace" {
			if f, err := strconv.ParseFloat(string(value), 64); err == nil && f >= 0 && f < 1e9 {
				grace = int64(f * 1e9)
			}
		}
		return nil
	})
	return grace
}
