package enter

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
)

// StepName is the argument with which this program runs as the step.
const StepName = "exec-step"

// Descriptors of the step, in addition to the standard streams. They are followed by the
// secrets' memory files, which the command inherits.
const (
	requestFD     = 3 // a stepRequest as JSON, until EOF
	statusFD      = 4 // R just before the command is executed, or E and an error
	numControlFDs = 2
)

// stepRequest tells the step what to do.
type stepRequest struct {
	Place
	Args    [][]byte // JSON strings would replace invalid UTF-8
	Parent  int      // PID of dewar exec; the command must not start if it has exited
	Secrets int      // number of secret files that the command inherits
}

// Step performs the setup between fork and exec. It returns only if the command could not be
// executed, after sending the error to the parent.
func Step() {
	runtime.LockOSThread() // this thread becomes the command
	status := os.NewFile(statusFD, "status")
	_, _ = status.WriteString("E" + runStep().Error()) // a write error means that the reader has gone
}

// runStep returns only on error; on success the process has become the command.
func runStep() error {
	text, err := io.ReadAll(os.NewFile(requestFD, "request"))
	if err != nil {
		return err
	}
	var req stepRequest
	if err := json.Unmarshal(text, &req); err != nil {
		return fmt.Errorf("decode request: %w", err)
	}
	if err := setCloseOnExecFrom(requestFD); err != nil {
		return err
	}
	for fd := requestFD + numControlFDs; fd < requestFD+numControlFDs+req.Secrets; fd++ {
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETFD, 0); err != nil {
			return fmt.Errorf("inherit secret file: %w", err)
		}
	}
	if err := req.prepare(); err != nil {
		return err
	}
	calls, err := req.buildCalls()
	if err != nil {
		return err
	}
	debug.SetGCPercent(-1)
	return runCalls(calls)
}

// setCloseOnExecFrom marks all descriptors from first upward close-on-exec. Some may have been
// inherited from the caller and refer to files that the task's user must not access.
func setCloseOnExecFrom(first int) error {
	if err := unix.CloseRange(uint(first), math.MaxInt32, unix.CLOSE_RANGE_CLOEXEC); err == nil {
		return nil
	}
	entries, err := os.ReadDir("/proc/self/fd") // before kernel 5.11
	if err != nil {
		return fmt.Errorf("close inherited files: %w", err)
	}
	for _, e := range entries {
		if fd, err := strconv.Atoi(e.Name()); err == nil && fd >= first {
			unix.CloseOnExec(fd)
		}
	}
	return nil
}

// prepare applies the settings that are safe before joining the task's cgroups and switching
// user.
func (r *stepRequest) prepare() error {
	if r.NewKeyring {
		proc.JoinNewKeyring()
	}
	for _, l := range r.Rlimits {
		if err := l.apply(); err != nil {
			return err
		}
	}
	if err := unix.Setpriority(unix.PRIO_PROCESS, 0, r.Nice); err != nil && !errors.Is(err, unix.EACCES) {
		return fmt.Errorf("set the priority: %w", err)
	}
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte(strconv.Itoa(r.OOMScore)), 0); err != nil && !errors.Is(err, unix.EACCES) {
		return fmt.Errorf("set the OOM score: %w", err)
	}
	return nil
}

// rawCall is one system call of the final phase.
type rawCall struct {
	op        string
	nr        uintptr
	args      [5]uintptr
	check     func(result uintptr) bool // validates the result; if nil, any successful result is accepted
	keepAlive any                       // keeps alive the memory that args point to
	mayFail   bool                      // on failure, continue with the next call
}

// buildCalls returns the system calls of the final phase, which run without the Go runtime.
func (r *stepRequest) buildCalls() ([]rawCall, error) {
	list, err := r.joinCalls()
	if err != nil {
		return nil, err
	}
	add := func(op string, nr uintptr, keep any, args ...uintptr) {
		c := rawCall{op: op, nr: nr, keepAlive: keep}
		copy(c.args[:], args)
		list = append(list, c)
	}
	cwd, err := unix.BytePtrFromString(r.Cwd)
	if err != nil {
		return nil, err
	}
	enter := func() {
		add("change to working directory "+r.Cwd, unix.SYS_CHDIR, cwd, uintptr(unsafe.Pointer(cwd)))
	}
	if !r.Foreign { // the task's user may have no access to a parent directory
		enter()
	}
	if os.Geteuid() == 0 {
		groups := make([]uint32, len(r.Groups)+1)
		for i, g := range r.Groups {
			groups[i] = uint32(g)
		}
		u, g := uintptr(r.UID), uintptr(r.GID)
		switchUser := fmt.Sprintf("switch to user %s (uid %d, gid %d)", r.User, r.UID, r.GID)
		add(switchUser, unix.SYS_SETGROUPS, groups, uintptr(len(r.Groups)), uintptr(unsafe.Pointer(&groups[0])))
		add(switchUser, unix.SYS_SETRESGID, nil, g, g, g)
		add(switchUser, unix.SYS_SETRESUID, nil, u, u, u)
	}
	if r.Foreign {
		enter()
	}
	add("set the umask", unix.SYS_UMASK, nil, uintptr(r.Umask))
	if r.NoNewPrivs {
		add("set no_new_privs", unix.SYS_PRCTL, nil, unix.PR_SET_NO_NEW_PRIVS, 1)
	}
	add("set the parent-death signal", unix.SYS_PRCTL, nil, unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL))
	add("dewar exec has exited", unix.SYS_GETPPID, nil)
	list[len(list)-1].check = func(ppid uintptr) bool { return int(ppid) == r.Parent }
	ready := []byte{'R'}
	add("notify dewar exec", unix.SYS_WRITE, ready, statusFD, uintptr(unsafe.Pointer(&ready[0])), 1)
	commands, err := r.execCalls()
	return append(list, commands...), err
}

// joinCalls returns the calls that join the cgroups and then check that the run is still alive.
func (r *stepRequest) joinCalls() (list []rawCall, err error) {
	checkAlive, err := r.aliveCall()
	if err != nil {
		return nil, err
	}
	zero := []byte("0")
	for _, file := range r.Joins {
		fd, err := unix.Open(file, unix.O_WRONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			return nil, fmt.Errorf("join the cgroup of %s: open %s: %w", r.Run.Process, file, err)
		}
		c := rawCall{op: "join the cgroup of " + r.Run.Process + ": write " + file, nr: unix.SYS_WRITE, keepAlive: zero}
		c.args = [5]uintptr{uintptr(fd), uintptr(unsafe.Pointer(&zero[0])), 1}
		list = append(list, c)
	}
	return append(list, checkAlive), nil
}

// aliveCall returns a call that fails if the run's main process has exited. Without pidfds, it
// fails only once the shim has reaped the process, which still precedes the run's cleanup.
func (r *stepRequest) aliveCall() (rawCall, error) {
	c := rawCall{op: fmt.Sprintf("run %d of %s has exited", r.Run.Run, r.Run.Process)}
	fd, pidfdErr := unix.PidfdOpen(r.Main, 0) // close-on-exec
	if !proc.Alive(r.Main, r.Start) {
		return c, errors.New(c.op)
	}
	if pidfdErr != nil {
		c.nr = unix.SYS_GETSID // requires no permission
		c.args[0] = uintptr(r.Main)
		return c, nil
	}
	events := &unix.PollFd{Fd: int32(fd), Events: unix.POLLIN}
	zeroTimeout := &unix.Timespec{}
	c.nr = unix.SYS_PPOLL
	c.keepAlive = []any{events, zeroTimeout}
	c.args = [5]uintptr{uintptr(unsafe.Pointer(events)), 1, uintptr(unsafe.Pointer(zeroTimeout))}
	c.check = func(ready uintptr) bool { return ready == 0 }
	return c, nil
}

// execCalls returns an execve for each directory in PATH. They run as the task's user.
func (r *stepRequest) execCalls() (list []rawCall, err error) {
	args := make([]string, len(r.Args))
	for i, arg := range r.Args {
		args[i] = string(arg)
	}
	argv, err := syscall.SlicePtrFromStrings(args)
	if err != nil {
		return nil, err
	}
	envp, err := syscall.SlicePtrFromStrings(r.Env)
	if err != nil {
		return nil, err
	}
	paths := []string{args[0]}
	if !strings.Contains(args[0], "/") {
		paths = nil
		for _, dir := range strings.Split(r.searchPath(), ":") {
			if dir == "" {
				dir = "."
			}
			paths = append(paths, dir+"/"+args[0])
		}
	}
	for _, path := range paths {
		p, err := unix.BytePtrFromString(path)
		if err != nil {
			return nil, err
		}
		c := rawCall{op: "execute " + strconv.Quote(args[0]), nr: unix.SYS_EXECVE, keepAlive: []any{p, argv, envp}, mayFail: true}
		c.args = [5]uintptr{uintptr(unsafe.Pointer(p)), uintptr(unsafe.Pointer(&argv[0])), uintptr(unsafe.Pointer(&envp[0]))}
		list = append(list, c)
	}
	return list, nil
}

func (r *stepRequest) searchPath() string {
	for _, e := range r.Env {
		if path, ok := strings.CutPrefix(e, "PATH="); ok {
			return path
		}
	}
	return "/usr/bin:/bin"
}

// runCalls makes the calls in order. If no execve succeeds, it returns the error of the first
// one that found the file.
func runCalls(list []rawCall) error {
	var execErr syscall.Errno
	failedIndex := 0
	for i := range list {
		c := &list[i]
		result, _, errno := unix.RawSyscall6(c.nr, c.args[0], c.args[1], c.args[2], c.args[3], c.args[4], 0)
		for errno == unix.EINTR { // the runtime's own signals interrupt ppoll, even without a timeout
			result, _, errno = unix.RawSyscall6(c.nr, c.args[0], c.args[1], c.args[2], c.args[3], c.args[4], 0)
		}
		switch {
		case c.mayFail && (execErr == 0 || execErr == unix.ENOENT):
			execErr, failedIndex = errno, i
		case c.mayFail:
		case errno != 0:
			runtime.KeepAlive(list)
			return fmt.Errorf("%s: %w", c.op, errno)
		case c.check != nil && !c.check(result):
			return errors.New(c.op)
		}
	}
	runtime.KeepAlive(list)
	return fmt.Errorf("%s: %w", list[failedIndex].op, execErr)
}
