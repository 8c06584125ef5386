package shim

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/shim/spawn"
)

// supervisorProcess is the task's supervisor. When it exits, the shim restarts it, immediately
// or after a delay.
type supervisorProcess struct {
	argv       []string
	env        []string
	pid        int        // 0 while there is none
	onExit     exitAction // what it has requested
	started    int64      // boot time of its start
	startAt    int64      // boot time of the next start; never while one is running
	continueAt int64      // boot time at which it gets SIGCONT; never unless a signal has stopped it

	// These span all supervisors of the task.
	failures  int   // consecutive early exits
	failing   bool  // the brain-failing file exists
	clearAt   int64 // boot time at which that file is removed because the supervisor is stable
	everReady bool  // a supervisor has sent hello at least once
}

// exitAction is what the shim does when the supervisor exits.
type exitAction uint8

const (
	restartAfterFailure exitAction = iota
	startSuccessor                 // at once, and without counting a failure
	exitShim                       // final: no supervisor follows
)

// requestSuccessor records that the supervisor is about to hand the task over.
func (p *supervisorProcess) requestSuccessor() {
	if p.onExit != exitShim {
		p.onExit = startSuccessor
	}
}

const (
	backoffResetUptime     = 60 * second // uptime after which the failure count is reset
	immediateRestartUptime = 5 * second  // uptime after which a restart is immediate, regardless of the count
	maxSupervisorLogSize   = 1 << 20
	failingTailSize        = 2048
)

func (p *supervisorProcess) deadline() int64 { return min(p.startAt, p.clearAt, p.continueAt) }

// recordHello records that the supervisor has sent hello.
func (p *supervisorProcess) recordHello(now, stableAfter int64) {
	p.everReady = true
	if p.failing {
		p.clearAt = now + stableAfter
	}
}

func (s *shim) expireSupervisor(now int64) {
	if now >= s.supervisor.startAt {
		s.startSupervisor(now)
	}
	if now >= s.supervisor.clearAt {
		s.clearFailing()
	}
	if now >= s.supervisor.continueAt {
		s.supervisor.continueAt = never
		logs.PrintError("the supervisor was suspended by a signal; resuming it")
		sendSignal(s.supervisor.pid, syscall.SIGCONT)
	}
}

// checkSupervisorSuspended limits how long a signal can suspend the supervisor. It is called for
// SIGCHLD, which the kernel also sends when a child stops or continues. A supervisor that is merely
// slow, or frozen with its host, is not stopped in that sense.
//
// The supervisor sends no heartbeat, which would use CPU in an idle task, and mistake a starved or
// paused host for a hang. A deadlock is therefore not detected.
func (s *shim) checkSupervisorSuspended() {
	p := &s.supervisor
	if p.pid == 0 {
		return
	}
	if w, ok := waitid(unix.P_PID, p.pid, unix.WSTOPPED|unix.WNOWAIT); ok && w.code == sys.CLDStopped {
		p.continueAt = min(p.continueAt, proc.BootTime()+s.settings.maxSuspension)
	} else {
		p.continueAt = never
	}
}

func (s *shim) startSupervisor(now int64) {
	p := &s.supervisor
	p.startAt = never
	p.started = now
	if s.removed {
		return
	}
	err := s.execSupervisor()
	if err != nil {
		logs.PrintError(err.Error())
		s.supervisorFailed(now, waitInfo{}, err)
	}
}

func (s *shim) execSupervisor() error {
	p := &s.supervisor
	log, err := openSupervisorLog()
	if s.isDiskFailure(err) { // the last exit may have preceded the disk's failure
		s.stopIfDead()
	}
	if err != nil { // a full disk must not prevent the supervisor from starting
		logs.PrintError(err.Error())
		log = s.nullFd
	} else {
		defer sys.Close(log)
	}
	p.pid, err = syscall.ForkExec(p.argv[0], p.argv, &syscall.ProcAttr{
		Dir:   "/",
		Env:   p.env,
		Files: spawn.ExecFiles(uintptr(s.nullFd), uintptr(log)),
		Sys:   &syscall.SysProcAttr{Setsid: true},
	})
	if err != nil {
		p.pid = 0
		if s.awaitingTask() && (err == syscall.ENOENT || err == syscall.EACCES) { // see failedPermanently
			s.exitStatus, s.done = protocol.ExitMisuse, true
		}
		return errors.New("start the supervisor " + p.argv[0] + ": " + err.Error())
	}
	return nil
}

// openSupervisorLog opens the file that receives the supervisor's stderr, rotating it first if
// it is too large.
func openSupervisorLog() (int, error) {
	name := sys.StringZ(protocol.SupervisorLogName)
	var st syscall.Stat_t
	if err := syscall.Lstat(protocol.SupervisorLogName, &st); err == nil && st.Size > maxSupervisorLogSize {
		if err := sys.RenameatZ(unix.AT_FDCWD, name, sys.StringZ(protocol.SupervisorLogName+".1"), 0); err != nil {
			return -1, sys.NewPathError("rotate", protocol.SupervisorLogName, err)
		}
	}
	fd, err := sys.OpenatZ(unix.AT_FDCWD, name, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_APPEND|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o640)
	if err != nil {
		return -1, sys.NewPathError("open", protocol.SupervisorLogName, err)
	}
	return fd, nil
}

// supervisorExited is called when the supervisor has been reaped.
func (s *shim) supervisorExited(w waitInfo) {
	s.supervisor.pid = 0
	s.supervisor.continueAt = never
	switch {
	case s.supervisor.onExit == exitShim:
		s.clearFailing()
		s.exitStatus, s.done = s.exitCode(w), true
	case s.supervisor.onExit == startSuccessor:
		s.supervisor.onExit = restartAfterFailure
		s.supervisor.failures = 0
		s.supervisor.startAt = proc.BootTime()
	case s.failedPermanently(w):
		logs.PrintError("the supervisor failed permanently: " + supervisorLogTail())
		s.exitStatus, s.done = protocol.ExitMisuse, true
	default:
		s.supervisorFailed(proc.BootTime(), w, nil)
	}
}

// supervisorFailed schedules the next supervisor. The restart is immediate after the first
// failure, or if the last supervisor ran for longer than the delay; otherwise it backs off.
func (s *shim) supervisorFailed(now int64, w waitInfo, err error) {
	p := &s.supervisor
	p.clearAt = never
	uptime := now - p.started
	if uptime >= backoffResetUptime {
		p.failures = 0
	}
	delays := s.settings.restartDelays
	delay := delays[min(p.failures, len(delays)-1)]
	p.failures++
	failing := delay > 0
	if uptime >= max(immediateRestartUptime, delay) {
		delay = 0
	}
	p.startAt = now + delay
	if failing {
		s.writeFailing(w, err, delay)
	}
	s.checkShutdownFile(now)
}

// startSupervisorNow skips the restart delay, because a client is waiting for the supervisor.
func (s *shim) startSupervisorNow(now int64) {
	if s.supervisor.pid == 0 && s.supervisor.onExit != exitShim {
		s.supervisor.startAt = now
	}
}

// writeFailing writes the brain-failing file, which tells readers of the task directory why the
// supervisor keeps failing.
func (s *shim) writeFailing(w waitInfo, err error, delay int64) {
	wall := proc.WallTime()
	b := protocol.AppendInt(nil, "version", protocol.Version)
	switch {
	case err != nil:
		b = protocol.AppendField(b, "error", err.Error())
	case w.code == sys.CLDExited:
		b = protocol.AppendInt(b, "exit", int64(w.status))
	default:
		b = protocol.AppendInt(b, "signal", int64(w.status))
	}
	b = protocol.AppendInt(b, "wall", wall)
	b = protocol.AppendInt(b, "count", int64(s.supervisor.failures))
	b = protocol.AppendInt(b, "next", wall+delay)
	b = protocol.AppendField(b, "stderr", supervisorLogTail())
	b = protocol.AppendInt(b, "end", 1)
	s.supervisor.failing = true
	if err := writeFileAtomic(protocol.FailingName, b, true); err != nil {
		logs.PrintError(err.Error())
	}
}

func supervisorLogTail() string {
	fd, err := sys.OpenatZ(unix.AT_FDCWD, sys.StringZ(protocol.SupervisorLogName), syscall.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return ""
	}
	defer sys.Close(fd)
	var st syscall.Stat_t
	if syscall.Fstat(fd, &st) != nil {
		return ""
	}
	var buf [failingTailSize]byte
	n, err := syscall.Pread(fd, buf[:], max(0, st.Size-failingTailSize))
	if err != nil {
		return ""
	}
	return string(buf[:n])
}

func (s *shim) clearFailing() {
	s.supervisor.clearAt = never
	if !s.supervisor.failing {
		return
	}
	s.supervisor.failing = false
	if err := syscall.Unlink(protocol.FailingName); err != nil && err != syscall.ENOENT {
		logs.PrintError(sys.NewPathError("remove", protocol.FailingName, err).Error())
	}
}

// writeFileAtomic writes a file in the task directory under a temporary name and renames it. If
// replace is false, an existing file is kept.
func writeFileAtomic(name string, b []byte, replace bool) error {
	next := sys.StringZ(name + ".next")
	fd, err := sys.OpenatZ(unix.AT_FDCWD, next, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_TRUNC|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return sys.NewPathError("create", name+".next", err)
	}
	err = sys.WriteFull(fd, b)
	sys.Close(fd)
	if err != nil {
		return sys.NewPathError("write", name+".next", err)
	}
	target := sys.StringZ(name)
	if !replace && sys.ExistsZ(target) {
		return sys.UnlinkatZ(unix.AT_FDCWD, next, 0)
	}
	if err := sys.RenameatZ(unix.AT_FDCWD, next, target, 0); err != nil {
		return sys.NewPathError("rename", name, err)
	}
	return nil
}
