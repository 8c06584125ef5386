package shim

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxDir limits the length of a run's directory: "runs/", a process' name of at most 200
// bytes, and a number.
const maxDir = 255

// spawn starts a run. If it returns an error, the run could not be started and nothing of
// it exists. It does nothing if the run was spawned before. The caller may overwrite dir
// afterwards.
func (s *shim) spawn(dir string) error {
	if err := checkRunDir(dir); err != nil {
		return err
	}
	if s.runs[dir] != nil || existsZ(s.path(0, dir, "/"+StatusName)) {
		return nil
	}
	if s.clearing || s.down.phase > 0 {
		return errors.New("the task is being cleared")
	}
	r := s.newRun(dir)
	err := s.readSpec(r)
	if err == nil {
		if err = s.begin(r); err != nil {
			s.undo(r)
		}
	}
	s.step.end()
	if err != nil {
		s.recycle(r)
		s.waste += failureWaste
	}
	if s.step.noFds {
		s.waste += scanWaste
	}
	return err
}

// begin makes what the run needs, and forks it.
func (s *shim) begin(r *run) error {
	child := -1
	err := s.prepare(r, &child)
	if err == nil {
		err = s.fork(r, child)
	}
	closeFd(child)
	for i := range r.streams {
		s.drop(&r.streams[i].out)
	}
	return err
}

func checkRunDir(dir string) error {
	if len(dir) > maxDir || len(dir) < 5 || dir[:5] != "runs/" {
		return errors.New("not a run's directory: " + dir)
	}
	return CheckRelative("run's directory", dir)
}

// logSpec is the part of a spec that the shim needs after the fork.
type logSpec struct {
	uid, gid int // owner of the logs
	logdir   string
	file     bool
	console  bool
	limit    int64 // size of one log file in bytes; 0: no rotation
	backups  int
	merged   bool // the second stream is not used
	notify   bool
	watchdog bool
}

// readSpec reads the run's spec into the step, and copies the part that the shim needs
// later.
func (s *shim) readSpec(r *run) error {
	if err := s.step.read(s.path(0, r.dir, "/"+SpecName)); err != nil {
		return err
	}
	r.spec = s.step.spec.forLogs()
	r.spec.logdir = keepText(&r.texts[1], r.spec.logdir)
	return nil
}

// forLogs returns the part of the spec that is needed to carry the logs. Its logdir shares
// memory with the spec.
func (s *Spec) forLogs() logSpec {
	uid, gid := s.logOwner()
	l := logSpec{
		uid: uid, gid: gid, logdir: s.LogDir, backups: s.Backups, merged: s.Merged, notify: s.Notify, watchdog: s.Watchdog,
		file:    s.Dest == "file" || s.Dest == "both",
		console: s.Dest == "console" || s.Dest == "both",
	}
	if s.Mode == "rotate" {
		l.limit = s.LogSize
	}
	return l
}

// prepare makes everything that a run needs before it is forked.
func (s *shim) prepare(r *run, child *int) error {
	if err := s.reserve(r); err != nil {
		return err
	}
	if err := s.openLogs(r); err != nil {
		return err
	}
	if r.spec.notify {
		s.openNotify(r)
	}
	if r.spec.watchdog && r.notify >= 0 {
		if err := s.writeWatchdog(r, 0); err != nil {
			return err
		}
	}
	// The child blocks in a read of its end. We never block on ours.
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_SEQPACKET|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return errors.New("make a pair of sockets: " + err.Error())
	}
	r.hs, *child = pair[0], pair[1]
	if err := syscall.SetNonblock(r.hs, true); err != nil {
		return errors.New("make a socket non-blocking: " + err.Error())
	}
	// Only the end of the handshake is waited for. What the child has sent before is read
	// then.
	if err := s.watchFd(r.hs, watchHandshake, r, unix.EPOLLRDHUP); err != nil {
		return errors.New("watch the handshake: " + err.Error())
	}
	return nil
}

// fork forks the child, writes the run's first status, and only then lets the child
// continue.
func (s *shim) fork(r *run, child int) error {
	defer s.step.closePlace()
	if err := s.step.openPlace(); err != nil {
		return err
	}
	if err := s.step.list(s.hand(r, child)); err != nil {
		return err
	}
	pid, err := s.step.fork(child, s.step.place.group)
	if err != nil {
		return errors.New("fork: " + err.Error())
	}
	r.st = Status{State: Forked, Pid: pid, Boot: s.boot, Shim: s.pid, ShimStart: s.start, Exit: -1, Signal: -1, Times: true}
	st, err := ReadStat(pid)
	r.st.Start = st.Start
	if err == nil {
		err = s.step.writeOOMAdj(pid)
	}
	if err == nil {
		err = s.replaceStatus(r, false)
	}
	if err != nil { // it has not executed anything yet, and also ends when the handshake is closed
		_ = syscall.Kill(pid, syscall.SIGKILL)
		if _, werr := syscall.Wait4(pid, nil, 0, nil); werr != nil {
			complain("reap a run that could not be recorded: " + werr.Error())
		}
		return err
	}
	s.runs[r.dir], s.mains[pid] = r, r
	s.share(r)
	// An error means that the child has died already, which is handled with its end.
	_, _ = sendNow(r.hs, []byte{'G'}, nil)
	return nil
}

// hand returns the descriptors and the socket that a run gets from us. The result is valid
// until the next call.
func (s *shim) hand(r *run, child int) *handed {
	h := &s.handed
	*h = handed{hs: child, null: s.null, out: r.streams[0].out, err: r.stderr().out}
	if r.notify >= 0 {
		h.notify = s.notify.path(r.notifyNo)
	}
	return h
}

// undo removes what was made for a run that could not be started.
func (s *shim) undo(r *run) {
	s.drop(&r.hs)
	s.closeNotify(r)
	s.closeLogs(r)
	for _, name := range [...]string{nextName, "/" + StatusName} {
		if err := unlinkatZ(unix.AT_FDCWD, s.path(0, r.dir, name), 0); err != nil && err != syscall.ENOENT {
			complain((&PathError{"remove", r.dir + name, err}).Error())
		}
	}
}

// handshake reads what the child has sent, and handles the end of the handshake. After an R
// that end means that the execve has succeeded.
func (s *shim) handshake(r *run) {
	if r.hs < 0 {
		return
	}
	var buf [16]byte
	for {
		n, err := readFd(r.hs, buf[:])
		if err == syscall.EAGAIN {
			return
		}
		if err == syscall.ECONNRESET { // it died before it read our byte; reported once, and before the data that it had written
			continue
		}
		if err != nil || n == 0 {
			break
		}
		s.hear(r, buf[:n])
	}
	s.drop(&r.hs)
	if r.childReport != reportedReady {
		return
	}
	r.st.StartedWall, r.st.StartedBoot = WallTime(), BootTime()
	if r.zombie { // the final status will contain everything
		return
	}
	r.st.State = Running
	s.writeStatus(r, false)
	s.notifySupervisor(EventStarted, r)
	s.deliverLater(r)
}

// hear handles one packet.
func (s *shim) hear(r *run, p []byte) {
	if len(p) == 2 && p[0] == 'R' {
		r.childReport = reportedReady
	} else if index, errno, ok := parseFailure(p); ok {
		r.childReport, r.why = reportedError, s.whyNot(r, index, errno)
		s.waste += failureWaste
	}
}

// whyNot returns the sentence for a failed step. It makes the step's list again to find the
// call that failed.
func (s *shim) whyNot(r *run, index, errno int) string {
	defer s.step.end()
	defer s.step.place.forget()
	err := s.step.read(s.path(0, r.dir, "/"+SpecName))
	if err == nil {
		const any = 10 // the list is the same except for the numbers of descriptors
		s.step.namePlace()
		err = s.step.list(s.hand(r, any))
	}
	if err != nil {
		return bounded("setting up the process after the fork failed: " + syscall.Errno(errno).Error() + "; and its error cannot be read: " + err.Error())
	}
	return bounded(s.step.sentence(index, errno))
}
