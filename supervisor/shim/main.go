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
)

// settings come from the environment.
type settings struct {
	retry      []int64        // delays before the next supervisor, in nanoseconds; the last one repeats
	worked     int64          // how long after its hello a supervisor counts as working, in nanoseconds
	patience   int64          // how long to wait for a working supervisor when the task has to end, in nanoseconds
	runtimeDir string         // $XDG_RUNTIME_DIR
	files      syscall.Rlimit // the limit of open files that we inherited
	scan       bool           // do not use what some kernels lack: children files in /proc, close_range, splice
	contained  bool           // see contained.go
}

// tuned is the beginning of the resident shim's environment. The program that starts the
// shim puts it there, or else the shim itself. One scheduler context is enough (each costs
// 13 KB, and there is one for each core by default). The shim calls the garbage collector
// itself, because the collector's timer would wake it.
var tuned = [...]string{"GOMAXPROCS=1", "GOGC=off", "DEWAR_SHIM_TUNED=1"}

// Tuned returns the environment with which to start a shim whose own environment should be
// env. A shim that is started with env alone executes itself once more.
func Tuned(env []string) []string { return append(tuned[:len(tuned):len(tuned)], env...) }

// Main is the program dewar-shim. It must be called on the process' first thread, locked to
// it (runtime.LockOSThread in an init), and returns the exit code. args[0] is the program's
// name.
//
//	dewar-shim [<task dir>] -- <brain> [argument…]
//
// Without a directory the shim is contained, and uses that of its container; see
// contained.go.
func Main(args, env []string) int {
	dir, supervisor, contained := placeOf(args, env)
	if len(dir) == 0 || dir[0] != '/' || len(supervisor) == 0 || len(supervisor[0]) == 0 || supervisor[0][0] != '/' {
		complain("usage: dewar-shim [<task directory>] -- <supervisor> [argument…], where directory and supervisor are absolute paths, " +
			"and $MESOS_SANDBOX or $MESOS_DIRECTORY is the directory if none is named")
		return ExitMisuse
	}
	if err := closeInherited(); err != nil {
		complain("close inherited descriptors: " + err.Error())
		return ExitSystem
	}
	if len(env) < len(tuned) || env[len(tuned)-1] != tuned[len(tuned)-1] {
		err := syscall.Exec("/proc/self/exe", args, Tuned(env))
		complain("start anew: " + err.Error())
		return ExitSystem
	}
	s, code, err := newShim(dir, supervisor, env[len(tuned):], contained)
	if err != nil {
		complain(err.Error())
		return code
	}
	code = s.loop()
	s.notify.close()
	return code
}

// newShim makes the resident shim of a task. If it returns an error, it also returns the
// exit code.
func newShim(dir string, supervisorArgs, env []string, contained bool) (*shim, int, error) {
	s := &shim{
		dir: dir, pid: syscall.Getpid(), uid: syscall.Geteuid(), tid: syscall.Getpid(),
		runs: map[string]*run{}, mains: map[int]*run{}, orphans: map[int]orphan{}, pidfds: map[int]int{},
	}
	s.conn.fd = -1
	s.stirred = true
	s.supervisor = supervisorProcess{argv: supervisorArgs, env: env, startAt: BootTime(), clearAt: never}
	if err := syscall.Chdir(dir); err != nil {
		return nil, ExitMisuse, &PathError{"enter the task's directory", dir, err}
	}
	syscall.Umask(0o022)
	if err := s.owned(); err != nil && !contained {
		return nil, ExitMisuse, err
	}
	var err error
	if contained {
		if err := moveIn(dir, supervisorArgs[0], slices.Contains(env, "DEWAR_AS_THERMOS=1")); err != nil {
			return nil, ExitSystem, err
		}
	}
	if s.lock, err = Lock(dir + "/" + LockName); err != nil {
		var held *HeldError
		if errors.As(err, &held) {
			return nil, ExitHeld, err
		}
		return nil, ExitSystem, err
	}
	if s.settings, err = readSettings(env); err != nil {
		return nil, ExitMisuse, err
	}
	s.settings.contained = contained
	s.step = newStep(s.pid, s.settings.files)
	s.step.noFds = s.step.noFds || s.settings.scan
	s.logs.copied = s.settings.scan
	if err := s.open(); err != nil {
		return nil, ExitSystem, err
	}
	if existsZ([]byte(FailingName + "\x00")) { // left by an earlier shim
		s.supervisor.failing = true
	}
	s.lookForShutdown(BootTime())
	return s, ExitDone, nil
}

// owned refuses a directory of another user, because the shim executes what its files say.
// The program that starts the shim has checked that too, but by a path, which may lead
// elsewhere by now.
func (s *shim) owned() error {
	var st syscall.Stat_t
	if err := syscall.Stat(".", &st); err != nil {
		return &PathError{"see whose directory it is", s.dir, err}
	}
	if int(st.Uid) != s.uid {
		return errors.New("the task's directory " + s.dir + " belongs to uid " + strconv.Itoa(int(st.Uid)) + ", and we are uid " + strconv.Itoa(s.uid))
	}
	return nil
}

// open makes everything that the loop needs from the system.
func (s *shim) open() error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return errors.New("become the subreaper: " + err.Error())
	}
	// Otherwise our name would be "exe", because we were executed as /proc/self/exe.
	name := []byte("dewar-shim\x00")
	if _, _, e := syscall.Syscall(unix.SYS_PRCTL, unix.PR_SET_NAME, uintptr(unsafe.Pointer(&name[0])), 0); e != 0 {
		return errors.New("set our name: " + e.Error())
	}
	self, err := ReadStat(s.pid)
	if err != nil {
		return &PathError{"read", "/proc/self/stat", err}
	}
	s.start = self.Start
	if s.boot, err = BootID(); err != nil {
		return err
	}
	s.tree.probe(s.pid)
	s.tree.scan = s.tree.scan || s.settings.scan
	if s.ep, err = syscall.EpollCreate1(syscall.EPOLL_CLOEXEC); err != nil {
		return errors.New("make an epoll set: " + err.Error())
	}
	if s.null, err = openatZ(unix.AT_FDCWD, []byte("/dev/null\x00"), syscall.O_RDWR, 0); err != nil {
		return &PathError{"open", "/dev/null", err}
	}
	if s.signals, err = catchSignals(); err == nil {
		err = s.watchFd(s.signals, watchSignals, nil, unix.EPOLLIN)
	}
	if err != nil {
		return errors.New("catch signals: " + err.Error())
	}
	if err := slowSysmon(); err != nil {
		return errors.New("restore the slack of our timers: " + err.Error())
	}
	watchRemoval()
	return s.listen()
}

// readSettings reads our environment. It also raises our limit of open files; every run
// gets the original limit.
func readSettings(env []string) (settings, error) {
	set := settings{
		retry:    []int64{0, 1_000_000_000, 5_000_000_000},
		worked:   10_000_000_000,
		patience: 30_000_000_000,
	}
	var err error
	for _, e := range env {
		if v, ok := strings.CutPrefix(e, "DEWAR_BRAIN_RETRY="); ok && err == nil {
			set.retry, err = durations(v)
		}
		if v, ok := strings.CutPrefix(e, "DEWAR_BRAIN_WORKED="); ok && err == nil {
			set.worked, err = duration(v)
		}
		if v, ok := strings.CutPrefix(e, "DEWAR_SHUTDOWN_PATIENCE="); ok && err == nil {
			set.patience, err = duration(v)
		}
		if v, ok := strings.CutPrefix(e, "XDG_RUNTIME_DIR="); ok {
			set.runtimeDir = v
		}
		if e == "DEWAR_SHIM_SCAN=1" {
			set.scan = true
		}
	}
	if err != nil {
		return set, err
	}
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &set.files); err != nil {
		return set, errors.New("ask for the limit of open files: " + err.Error())
	}
	raised := unix.Rlimit{Cur: set.files.Max, Max: set.files.Max}
	if err := unix.Prlimit(0, unix.RLIMIT_NOFILE, &raised, nil); err != nil {
		return set, errors.New("raise the limit of open files: " + err.Error())
	}
	return set, nil
}

// durations parses a list such as "0,5s,250ms".
func durations(s string) ([]int64, error) {
	var list []int64
	for part := range strings.SplitSeq(s, ",") {
		d, err := time.ParseDuration(part)
		if err != nil || d < 0 {
			return nil, errors.New("not a list of durations: " + strconv.Quote(s))
		}
		list = append(list, int64(d))
	}
	return list, nil
}

func duration(s string) (int64, error) {
	list, err := durations(s)
	if err != nil || len(list) != 1 {
		return 0, errors.New("not a duration: " + strconv.Quote(s))
	}
	return list[0], nil
}
