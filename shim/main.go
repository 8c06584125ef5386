package shim

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/shim/spawn"
)

// settings holds the configuration read from the environment.
type settings struct {
	restartDelays   []int64        // delays before supervisor restarts, in nanoseconds; the last one repeats
	stableAfter     int64          // time after hello until a supervisor counts as stable, in nanoseconds
	shutdownTimeout int64          // how long to wait for a responsive supervisor during shutdown, in nanoseconds
	maxSuspension   int64          // how long a signal may suspend the supervisor, in nanoseconds
	runtimeDir      string         // $XDG_RUNTIME_DIR
	fileLimit       syscall.Rlimit // the inherited RLIMIT_NOFILE
	useFallbacks    bool           // avoid features that some kernels lack: /proc children files, close_range, splice
	contained       bool           // see contained.go
}

// Main runs dewar-shim and returns its exit code. It must be called on the main thread, locked
// with runtime.LockOSThread in an init function. args[0] is the program name.
//
//	dewar-shim [<task dir>] -- <supervisor> [argument…]
//
// Without a directory the shim is contained and uses its container's directory; see
// contained.go.
func Main(args, env []string) int {
	dir, supervisor, contained := parseArgs(args, env)
	if len(dir) == 0 || dir[0] != '/' || len(supervisor) == 0 || len(supervisor[0]) == 0 || supervisor[0][0] != '/' {
		logs.PrintError("usage: dewar-shim [<task directory>] -- <supervisor> [argument…] (both paths must be absolute; " +
			"the directory defaults to $MESOS_SANDBOX or $MESOS_DIRECTORY)")
		return protocol.ExitMisuse
	}
	if err := closeInherited(); err != nil {
		logs.PrintError("close inherited descriptors: " + err.Error())
		return protocol.ExitSystem
	}
	env, tuned := protocol.CutTunedEnv(env)
	if !tuned {
		err := syscall.Exec("/proc/self/exe", args, protocol.TunedEnv(env))
		logs.PrintError("re-execute: " + err.Error())
		return protocol.ExitSystem
	}
	s, code, err := newShim(dir, supervisor, env, contained)
	if err != nil {
		logs.PrintError(err.Error())
		return code
	}
	code = s.loop()
	s.notify.close()
	return code
}

// newShim initializes the shim of a task. On error it also returns the exit code to use.
func newShim(dir string, supervisorArgs, env []string, contained bool) (*shim, int, error) {
	s := &shim{
		dir: dir, pid: syscall.Getpid(), uid: syscall.Geteuid(), tid: syscall.Getpid(),
		runs: map[string]*run{}, mains: map[int]*run{}, orphans: map[int]orphan{}, pidfds: map[int]int{},
		unsignaled: map[int]uint64{}, downServers: map[string]bool{},
	}
	s.conn.fd = -1
	s.needsTrim = true
	s.resumeLogsAt = never
	s.resumeAcceptAt = never
	s.supervisor = supervisorProcess{argv: supervisorArgs, env: env, startAt: proc.BootTime(), clearAt: never, continueAt: never}
	if err := syscall.Chdir(dir); err != nil {
		return nil, protocol.ExitMisuse, sys.NewPathError("enter task directory", dir, err)
	}
	syscall.Umask(0o022)
	if err := s.checkDirOwner(); err != nil && !contained {
		return nil, protocol.ExitMisuse, err
	}
	var err error
	if contained {
		if err := prepareContainerDir(dir, supervisorArgs[0], slices.Contains(env, "DEWAR_AS_THERMOS=1")); err != nil {
			return nil, protocol.ExitSystem, err
		}
	}
	if s.lock, err = filelock.Lock(dir + "/" + protocol.LockName); err != nil {
		var held *filelock.HeldError
		if errors.As(err, &held) {
			return nil, protocol.ExitHeld, err
		}
		return nil, protocol.ExitSystem, err
	}
	if s.settings, err = readSettings(env); err != nil {
		return nil, protocol.ExitMisuse, err
	}
	s.settings.contained = contained
	s.plan = spawn.NewPlan(s.pid, s.settings.fileLimit)
	s.plan.NoCloseRange = s.plan.NoCloseRange || s.settings.useFallbacks
	s.logs.NoSplice = s.settings.useFallbacks
	if err := s.setUp(); err != nil {
		return nil, protocol.ExitSystem, err
	}
	if sys.ExistsZ(sys.StringZ(protocol.FailingName)) { // left by an earlier shim
		s.supervisor.failing = true
	}
	s.checkShutdownFile(proc.BootTime())
	return s, protocol.ExitDone, nil
}

// checkDirOwner rejects a task directory that another user owns, because the shim executes the
// commands in its files. The program that starts the shim also checks this, but by path, and
// the path may resolve differently by now.
func (s *shim) checkDirOwner() error {
	var st syscall.Stat_t
	if err := syscall.Stat(".", &st); err != nil {
		return sys.NewPathError("stat", s.dir, err)
	}
	if int(st.Uid) != s.uid {
		return errors.New("task directory " + s.dir + " is owned by uid " + strconv.Itoa(int(st.Uid)) + ", but the shim runs as uid " + strconv.Itoa(s.uid))
	}
	return nil
}

// setUp acquires the kernel resources that the loop needs.
func (s *shim) setUp() error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return errors.New("become the subreaper: " + err.Error())
	}
	// The process name would otherwise be "exe" after re-executing /proc/self/exe.
	name := sys.StringZ("dewar-shim")
	if _, _, e := syscall.Syscall(unix.SYS_PRCTL, unix.PR_SET_NAME, uintptr(unsafe.Pointer(&name[0])), 0); e != 0 {
		return errors.New("set the process name: " + e.Error())
	}
	self, err := proc.ReadStat(s.pid)
	if err != nil {
		return sys.NewPathError("read", "/proc/self/stat", err)
	}
	s.start = self.Start
	if s.bootID, err = proc.BootID(); err != nil {
		return err
	}
	s.tree.Probe(s.pid)
	s.tree.Scan = s.tree.Scan || s.settings.useFallbacks
	if s.epollFd, err = syscall.EpollCreate1(syscall.EPOLL_CLOEXEC); err != nil {
		return errors.New("create epoll set: " + err.Error())
	}
	if s.nullFd, err = sys.OpenatZ(unix.AT_FDCWD, sys.StringZ("/dev/null"), syscall.O_RDWR, 0); err != nil {
		return sys.NewPathError("open", "/dev/null", err)
	}
	s.signalFd, err = catchSignals()
	if err == nil {
		err = s.watchFd(s.signalFd, watchSignals, nil, unix.EPOLLIN)
	}
	if err != nil {
		return errors.New("catch signals: " + err.Error())
	}
	reserveThreads()
	slowSysmon()
	watchRemoval()
	return s.listen()
}

// readSettings parses the environment. It also raises the shim's open file limit; runs get the
// original limit.
func readSettings(env []string) (settings, error) {
	cfg := settings{
		restartDelays:   []int64{0, second, 5 * second},
		stableAfter:     10 * second,
		shutdownTimeout: 30 * second,
		maxSuspension:   30 * second,
	}
	var err error
	for _, e := range env {
		if v, ok := strings.CutPrefix(e, "DEWAR_BRAIN_RETRY="); ok && err == nil {
			cfg.restartDelays, err = parseDurations(v)
		}
		if v, ok := strings.CutPrefix(e, "DEWAR_BRAIN_WORKED="); ok && err == nil {
			cfg.stableAfter, err = parseDuration(v)
		}
		if v, ok := strings.CutPrefix(e, "DEWAR_SHUTDOWN_PATIENCE="); ok && err == nil {
			cfg.shutdownTimeout, err = parseDuration(v)
		}
		if v, ok := strings.CutPrefix(e, "DEWAR_MAX_SUSPENSION="); ok && err == nil {
			cfg.maxSuspension, err = parseDuration(v)
		}
		if v, ok := strings.CutPrefix(e, "XDG_RUNTIME_DIR="); ok {
			cfg.runtimeDir = v
		}
		if e == "DEWAR_SHIM_SCAN=1" {
			cfg.useFallbacks = true
		}
	}
	if err != nil {
		return cfg, err
	}
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &cfg.fileLimit); err != nil {
		return cfg, errors.New("get the open file limit: " + err.Error())
	}
	raised := unix.Rlimit{Cur: cfg.fileLimit.Max, Max: cfg.fileLimit.Max}
	if err := unix.Prlimit(0, unix.RLIMIT_NOFILE, &raised, nil); err != nil {
		return cfg, errors.New("raise the open file limit: " + err.Error())
	}
	return cfg, nil
}

// parseDurations parses a list such as "0,5s,250ms".
func parseDurations(s string) ([]int64, error) {
	var list []int64
	for part := range strings.SplitSeq(s, ",") {
		d, err := time.ParseDuration(part)
		if err != nil || d < 0 {
			return nil, errors.New("invalid list of durations " + strconv.Quote(s) + " (example: 0,1s,5s)")
		}
		list = append(list, int64(d))
	}
	return list, nil
}

func parseDuration(s string) (int64, error) {
	list, err := parseDurations(s)
	if err != nil || len(list) != 1 {
		return 0, errors.New("invalid duration " + strconv.Quote(s) + " (example: 10s)")
	}
	return list[0], nil
}
