package shim

import (
	"errors"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/shim/spawn"
)

// maxRunDirLen is the maximum length of a run directory: "runs/", a process name of up to 200
// bytes, and a number.
const maxRunDirLen = 255

// spawn starts a run. On error the run was not started and nothing of it remains. It does
// nothing if the run has already been spawned. It does not retain dir.
func (s *shim) spawn(dir string) error {
	if err := checkRunDir(dir); err != nil {
		return err
	}
	if s.runs[dir] != nil || sys.ExistsZ(s.runPath(0, dir, "/"+protocol.StatusName)) {
		return nil
	}
	if s.clearing || s.shutdown.phase > 0 {
		return errors.New("the task is being killed")
	}
	r := s.newRun(dir)
	err := s.readSpec(r)
	if err == nil {
		err = s.startRun(r)
		if err != nil {
			s.rollBackSpawn(r)
		}
	}
	s.plan.Release()
	if err != nil {
		s.recycle(r)
	}
	return err
}

// startRun creates the run's resources and forks it.
func (s *shim) startRun(r *run) error {
	child, err := s.prepareRun(r)
	if err == nil {
		err = s.fork(r, child)
	}
	sys.Close(child)
	r.output.CloseWriteEnds()
	return err
}

func checkRunDir(dir string) error {
	if len(dir) > maxRunDirLen || len(dir) < 5 || dir[:5] != "runs/" {
		return errors.New("invalid run directory " + strconv.Quote(dir) + ": expected runs/PROCESS/N")
	}
	return protocol.CheckRelative("run directory", dir)
}

// readSpec loads the run's spec into the plan and copies the part that the shim needs later.
func (s *shim) readSpec(r *run) error {
	if err := s.plan.Load(s.runPath(0, r.dir, "/"+protocol.SpecName)); err != nil {
		return err
	}
	spec := s.plan.Spec()
	r.server = spec.Server
	r.daemon = spec.Daemon
	r.ephemeral = spec.Ephemeral
	r.wantsNotify = spec.Notify
	r.sharesNotify = spec.NotifyShared
	r.wantsWatchdog = spec.Watchdog
	r.output.Config = logs.NewConfig(spec)
	r.output.Config.Dir = copyString(&r.stringBufs[1], spec.LogDir)
	return nil
}

// prepareRun creates everything that a run needs before it is forked. It returns the child's end
// of the handshake socket, or -1. The caller must close it, even on error.
func (s *shim) prepareRun(r *run) (child int, err error) {
	if err := s.reserveStatus(r); err != nil {
		return -1, err
	}
	if err := s.openLogs(r); err != nil {
		return -1, err
	}
	if r.wantsNotify {
		s.openNotify(r)
	}
	if r.wantsWatchdog && r.notifyFd >= 0 {
		if err := s.writeWatchdog(r, 0); err != nil {
			return -1, err
		}
	}
	// The child blocks reading its end. The shim's end is non-blocking.
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_SEQPACKET|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, errors.New("create socket pair: " + err.Error())
	}
	r.handshakeFd, child = pair[0], pair[1]
	if err := syscall.SetNonblock(r.handshakeFd, true); err != nil {
		return child, errors.New("make a socket non-blocking: " + err.Error())
	}
	// Wait only for the peer to close, and read whatever the child has sent then.
	if err := s.watchFd(r.handshakeFd, watchHandshake, r, unix.EPOLLRDHUP); err != nil {
		return child, errors.New("watch the handshake: " + err.Error())
	}
	return child, nil
}

// fork forks the child, writes the run's first status, and only then lets the child
// continue.
func (s *shim) fork(r *run, child int) error {
	pid, err := s.plan.Start(s.childIOFor(r, child))
	if err != nil {
		return err
	}
	r.status = protocol.Status{State: protocol.Forked, Pid: pid, Boot: s.bootID, Shim: s.pid, ShimStart: s.start, Exit: -1, Signal: -1, Times: true}
	s.keepSecrets(r)
	st, err := proc.ReadStat(pid)
	r.status.Start = st.Start
	if err == nil {
		err = s.plan.WriteOOMAdj(pid)
	}
	if err == nil {
		err = s.replaceStatus(r, false)
	}
	if err != nil { // it has not executed anything yet, and also exits when the handshake socket is closed
		_ = syscall.Kill(pid, syscall.SIGKILL)
		if _, werr := syscall.Wait4(pid, nil, 0, nil); werr != nil {
			logs.PrintError("reap a run that could not be recorded: " + werr.Error())
		}
		return err
	}
	s.runs[r.dir], s.mains[pid] = r, r
	delete(s.downServers, r.processDir())
	s.sharePipes(r)
	spawn.SendGoAhead(r.handshakeFd)
	return nil
}

// keepSecrets keeps the values that a run gets in memory, so that they outlast both their files
// and the supervisor. A run does not depend on that, so a failure is only logged.
func (s *shim) keepSecrets(r *run) {
	fd, err := s.plan.KeepSecrets(r.dir)
	if err != nil {
		logs.PrintError("keep the secrets of " + r.dir + " for its checks: " + err.Error())
	}
	r.status.SecretsFd = fd
}

// dropSecrets undoes keepSecrets.
func (r *run) dropSecrets() {
	if r.status.SecretsFd != 0 {
		sys.Close(r.status.SecretsFd)
		r.status.SecretsFd = 0
	}
}

// childIOFor returns the descriptors and the notify socket that a run inherits. The result is
// valid until the next call.
func (s *shim) childIOFor(r *run, child int) *spawn.ChildIO {
	cio := &s.childIO
	*cio = spawn.ChildIO{Handshake: child, Stdin: s.nullFd, Stdout: r.output.Streams[0].WriteEnd, Stderr: r.output.Stderr().WriteEnd}
	if r.notifyFd >= 0 {
		cio.Notify = s.notify.path(r)
	}
	return cio
}

// rollBackSpawn removes the resources of a run that could not be started.
func (s *shim) rollBackSpawn(r *run) {
	s.closeWatched(&r.handshakeFd)
	s.closeNotify(r)
	s.closeLogs(r)
	r.dropSecrets()
	for _, name := range [...]string{nextName, "/" + protocol.StatusName} {
		if err := sys.UnlinkatZ(unix.AT_FDCWD, s.runPath(0, r.dir, name), 0); err != nil && err != syscall.ENOENT {
			logs.PrintError(sys.NewPathError("remove", r.dir+name, err).Error())
		}
	}
}

// readHandshake reads the child's messages and handles EOF on the handshake socket. EOF after
// the ready packet means that execve succeeded.
func (s *shim) readHandshake(r *run) {
	if r.handshakeFd < 0 {
		return
	}
	var buf [16]byte
	for {
		n, err := sys.Read(r.handshakeFd, buf[:])
		if err == syscall.EAGAIN {
			return
		}
		if err == syscall.ECONNRESET { // the child died before reading the go-ahead byte; reported once, ahead of any data it wrote
			continue
		}
		if err != nil || n == 0 {
			break
		}
		s.handleChildMessage(r, buf[:n])
	}
	s.closeWatched(&r.handshakeFd)
	if r.childReport != reportedReady {
		return
	}
	r.status.StartedWall, r.status.StartedBoot = proc.WallTime(), proc.BootTime()
	if r.zombie { // the final status will contain everything
		return
	}
	r.status.State = protocol.Running
	s.writeStatus(r, false)
	s.notifySupervisor(protocol.EventStarted, r)
	s.deliverPending(r)
}

// handleChildMessage handles one handshake packet.
func (s *shim) handleChildMessage(r *run, p []byte) {
	if spawn.IsReady(p) {
		r.childReport = reportedReady
	} else if index, errno, ok := spawn.ParseFailure(p); ok {
		r.childReport = reportedError
		const placeholderFd = 10 // the plan differs only in its descriptor numbers
		r.execError = s.plan.ExplainFailure(s.runPath(0, r.dir, "/"+protocol.SpecName), s.childIOFor(r, placeholderFd), index, errno)
	}
}
