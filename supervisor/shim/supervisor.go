package shim

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// supervisorProcess is the task's supervisor process. The shim keeps it running: when it ends, the shim
// starts another, immediately or after a delay.
type supervisorProcess struct {
	argv    []string
	env     []string
	pid     int   // 0 while there is none
	started int64 // boot time of its start
	startAt int64 // boot time at which the next one is started; never while one runs
	deaths  int   // successive ones that ended too soon
	failing bool  // the file brain-failing exists
	clearAt int64 // boot time at which that file is removed, because the supervisor works
	ending  bool  // it has asked the shim to end after it
	leaving bool  // it is about to end in favour of a successor, which is no failure
	worked  bool  // a supervisor has sent hello at least once
}

const (
	longEnough         = int64(60_000_000_000) // a supervisor that lived this long resets the count of deaths
	noPauseAfter       = int64(5_000_000_000)  // after one that lived this long the next is started at once, whatever the count
	supervisorLogLimit = 1 << 20
	failingTail        = 2048
)

func (b *supervisorProcess) deadline() int64 { return min(b.startAt, b.clearAt) }

// works is called when the supervisor sends hello.
func (b *supervisorProcess) works(now, enough int64) {
	b.worked = true
	if b.failing {
		b.clearAt = now + enough
	}
}

func (s *shim) expireSupervisor(now int64) {
	if now >= s.supervisor.startAt {
		s.startSupervisor(now)
	}
	if now >= s.supervisor.clearAt {
		s.clearFailing()
	}
}

func (s *shim) startSupervisor(now int64) {
	b := &s.supervisor
	b.startAt, b.started = never, now
	if s.removed {
		return
	}
	err := s.execSupervisor()
	if err != nil {
		complain(err.Error())
		s.supervisorFailed(now, waitInfo{}, err)
	}
}

func (s *shim) execSupervisor() error {
	b := &s.supervisor
	s.waste += supervisorWaste
	log, err := openSupervisorLog()
	if err != nil { // a full disk must not prevent the supervisor from starting
		complain(err.Error())
		log = s.null
	} else {
		defer closeFd(log)
	}
	b.pid, err = syscall.ForkExec(b.argv[0], b.argv, &syscall.ProcAttr{
		Dir:   "/",
		Env:   b.env,
		Files: ExecFiles(uintptr(s.null), uintptr(log)),
		Sys:   &syscall.SysProcAttr{Setsid: true},
	})
	if err != nil {
		b.pid = 0
		if s.isVacant() && (err == syscall.ENOENT || err == syscall.EACCES) { // see canNeverWork
			s.exit, s.done = ExitMisuse, true
		}
		return errors.New("start the supervisor " + b.argv[0] + ": " + err.Error())
	}
	return nil
}

// openSupervisorLog opens the file to which the supervisor's stderr goes. A file that has grown
// too large is first renamed.
func openSupervisorLog() (int, error) {
	name := []byte(SupervisorLogName + "\x00")
	var st syscall.Stat_t
	if err := syscall.Lstat(SupervisorLogName, &st); err == nil && st.Size > supervisorLogLimit {
		if err := renameatZ(unix.AT_FDCWD, name, []byte(SupervisorLogName+".1\x00"), 0); err != nil {
			return -1, &PathError{"put aside", SupervisorLogName, err}
		}
	}
	fd, err := openatZ(unix.AT_FDCWD, name, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_APPEND|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o640)
	if err != nil {
		return -1, &PathError{"open", SupervisorLogName, err}
	}
	return fd, nil
}

// supervisorExited is called when the supervisor has been reaped.
func (s *shim) supervisorExited(w waitInfo) {
	s.supervisor.pid = 0
	if s.supervisor.ending {
		s.clearFailing()
		s.exit, s.done = s.exitCode(w), true
		return
	}
	if s.supervisor.leaving {
		s.supervisor.leaving, s.supervisor.deaths, s.supervisor.startAt = false, 0, BootTime()
		return
	}
	if s.canNeverWork(w) {
		complain("the supervisor cannot work, and says: " + supervisorLogTail())
		s.exit, s.done = ExitMisuse, true
		return
	}
	s.supervisorFailed(BootTime(), w, nil)
}

// supervisorFailed sets the time at which the next supervisor is started. That is immediately
// after the first death, or if the last one lived longer than the delay; otherwise the
// delays grow.
func (s *shim) supervisorFailed(now int64, w waitInfo, err error) {
	b := &s.supervisor
	b.clearAt = never
	lived := now - b.started
	if lived >= longEnough {
		b.deaths = 0
	}
	delays := s.settings.retry
	delay := delays[min(b.deaths, len(delays)-1)]
	b.deaths++
	failing := delay > 0
	if lived >= max(noPauseAfter, delay) {
		delay = 0
	}
	b.startAt = now + delay
	if failing {
		s.writeFailing(w, err, delay)
	}
	s.lookForShutdown(now)
}

// startSupervisorNow ends the delay before the next supervisor, because a client is waiting for
// it.
func (s *shim) startSupervisorNow(now int64) {
	if s.supervisor.pid == 0 && !s.supervisor.ending {
		s.supervisor.startAt = now
	}
}

// writeFailing writes the file brain-failing, which tells readers of the task's directory
// why no supervisor works.
func (s *shim) writeFailing(w waitInfo, err error, delay int64) {
	wall := WallTime()
	b := AppendInt(nil, "version", Version)
	switch {
	case err != nil:
		b = AppendField(b, "error", err.Error())
	case w.code == cldExited:
		b = AppendInt(b, "exit", int64(w.status))
	default:
		b = AppendInt(b, "signal", int64(w.status))
	}
	b = AppendInt(b, "wall", wall)
	b = AppendInt(b, "count", int64(s.supervisor.deaths))
	b = AppendInt(b, "next", wall+delay)
	b = AppendField(b, "stderr", supervisorLogTail())
	b = AppendInt(b, "end", 1)
	s.supervisor.failing = true
	if err := putFile(FailingName, b, true); err != nil {
		complain(err.Error())
	}
}

func supervisorLogTail() string {
	fd, err := openatZ(unix.AT_FDCWD, []byte(SupervisorLogName+"\x00"), syscall.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return ""
	}
	defer closeFd(fd)
	var st syscall.Stat_t
	if syscall.Fstat(fd, &st) != nil {
		return ""
	}
	var buf [failingTail]byte
	n, err := syscall.Pread(fd, buf[:], max(0, st.Size-failingTail))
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
	if err := syscall.Unlink(FailingName); err != nil && err != syscall.ENOENT {
		complain((&PathError{"remove", FailingName, err}).Error())
	}
}

// putFile writes a file of the task's directory under a temporary name and renames it. If
// replace is false, it keeps an existing file.
func putFile(name string, b []byte, replace bool) error {
	next := []byte(name + ".next\x00")
	fd, err := openatZ(unix.AT_FDCWD, next, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_TRUNC|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return &PathError{"make", name + ".next", err}
	}
	err = writeFull(fd, b)
	closeFd(fd)
	if err != nil {
		return &PathError{"write", name + ".next", err}
	}
	z := []byte(name + "\x00")
	if !replace && existsZ(z) {
		return unlinkatZ(unix.AT_FDCWD, next, 0)
	}
	if err := renameatZ(unix.AT_FDCWD, next, z, 0); err != nil {
		return &PathError{"rename into place", name, err}
	}
	return nil
}
