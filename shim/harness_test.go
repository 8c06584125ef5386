package shim_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/shim"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// The test binary acts as the shim when invoked by that name. shim.Main must run on the main
// thread.
func init() {
	if os.Args[0] == "dewar-shim" || filepath.Base(os.Args[0]) == headless {
		runtime.LockOSThread()
	}
}

func TestMain(m *testing.M) {
	if os.Args[0] == "dewar-shim" {
		os.Exit(shim.Main(os.Args, os.Environ()))
	}
	switch filepath.Base(os.Args[0]) {
	case "notify":
		sendNotify(os.Args[1:])
		return
	case headless:
		exitMainThread()
	case forkChainName:
		runForkChain()
	}
	needs.QuickTests()
	os.Exit(m.Run())
}

// waitTimeout is how long a test waits for an expected event.
const waitTimeout = wait.DefaultTimeout

// fixture is a task directory with a running shim.
type fixture struct {
	t      testing.TB
	dir    task.Dir
	id     string
	cmd    *exec.Cmd
	conn   *client.Conn
	hello  client.Greeting
	events []client.Event // notifications that were received but not yet waited for
	user   int            // the shim's user, if it is not ours
	mark   string         // in the environment of the shim and its supervisor
}

type option func(*exec.Cmd)

func withEnv(e ...string) option { return func(c *exec.Cmd) { c.Env = append(c.Env, e...) } }
func withSupervisor(argv ...string) option {
	return func(c *exec.Cmd) { c.Args = append(c.Args[:3:3], argv...) }
}

// withBinary runs the real dewar-shim binary instead of the test binary.
func withBinary(t testing.TB) option {
	path := shimBinary(t)
	return func(c *exec.Cmd) { c.Path = path }
}

// shimBinary returns the path of a release build of dewar-shim.
func shimBinary(t testing.TB) string {
	t.Helper()
	return programs.Path(t, "dewar-shim")
}

func withArgs(args ...string) func(*protocol.Spec) { return func(s *protocol.Spec) { s.Args = args } }

// newDir creates a task directory that every user can traverse.
func newDir(t testing.TB) task.Dir {
	t.Helper()
	dir := t.TempDir()
	for d := dir; d != os.TempDir() && len(d) > 4; d = filepath.Dir(d) {
		if err := os.Chmod(d, 0o755); err != nil {
			break
		}
	}
	if err := os.Mkdir(filepath.Join(dir, "sandbox"), 0o755); err != nil {
		t.Fatal(err)
	}
	return task.Dir(dir)
}

// start starts a shim and connects to it.
func start(t testing.TB, opts ...option) *fixture {
	t.Helper()
	return startIn(t, newDir(t), opts...)
}

func startIn(t testing.TB, dir task.Dir, opts ...option) *fixture {
	t.Helper()
	f := launch(t, dir, opts...)
	f.connect()
	return f
}

// launch starts a shim whose supervisor does nothing.
func launch(t testing.TB, dir task.Dir, opts ...option) *fixture {
	t.Helper()
	f := &fixture{t: t, dir: dir, id: "task-" + strconv.Itoa(os.Getpid()) + "-" + filepath.Base(string(dir)) + "-" + strconv.FormatInt(time.Now().UnixNano(), 36)}
	f.mark = "DEWAR_TEST_RIG=" + f.id
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	console, err := os.OpenFile(dir.Console(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o640)
	if err != nil {
		t.Fatal(err)
	}
	defer console.Close()
	f.cmd = &exec.Cmd{
		Path: exe, Args: []string{"dewar-shim", string(dir), "--", "/bin/sleep", "1000"},
		Env: append(os.Environ(), f.mark), Dir: "/", Stdout: console, Stderr: console,
		SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	for _, o := range opts {
		o(f.cmd)
	}
	if err := f.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.stop)
	return f
}

// stop kills everything and checks that no process is left.
func (f *fixture) stop() {
	if f.t.Failed() {
		if b, err := os.ReadFile(f.dir.Console()); err == nil && len(b) < 4000 {
			f.t.Logf("console: %s", b)
		}
	}
	if f.conn != nil {
		f.conn.Close()
	}
	f.cmd.Process.Kill()
	f.cmd.Wait()
	f.killOrphans()
	waitFor(f.t, "all supervisors to exit", f.noSupervisor)
}

// killOrphans does what a supervisor does after the shim's death.
func (f *fixture) killOrphans(more ...protocol.Status) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	if err := client.KillOrphans(ctx, f.dir, f.id, append(f.statuses(), more...)); err != nil {
		f.t.Error(err)
	}
}

func (f *fixture) statuses() []protocol.Status {
	var all []protocol.Status
	paths, err := filepath.Glob(string(f.dir) + "/runs/*/*/status")
	if err != nil {
		f.t.Fatal(err)
	}
	for _, p := range paths {
		if b, err := os.ReadFile(p); err == nil {
			if s, err := protocol.DecodeStatus(b); err == nil && s.State != protocol.Ended {
				all = append(all, s)
			}
		}
	}
	return all
}

// noSupervisor kills the remaining supervisors, which have no parent-death signal, and reports
// whether there were none.
func (f *fixture) noSupervisor() bool {
	none := true
	for _, p := range processes(f.t) {
		env, err := os.ReadFile("/proc/" + strconv.Itoa(p.Pid) + "/environ")
		if err == nil && !p.Dead() && (strings.Contains(string(env), f.mark) || len(env) == 0 && f.usesTaskDir(p.Pid)) {
			none = false
			syscall.Kill(p.Pid, syscall.SIGKILL)
		}
	}
	return none
}

// usesTaskDir reports whether a process has the supervisor's log as its stderr, or the sandbox as
// its working directory. That identifies a process in execve, whose environment is empty.
func (f *fixture) usesTaskDir(pid int) bool {
	stderr, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/fd/2")
	cwd, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/cwd")
	return stderr == f.dir.SupervisorLog() || cwd == f.dir.Sandbox()
}

// connect tries to connect until the shim listens.
func (f *fixture) connect() {
	f.t.Helper()
	waitFor(f.t, "the shim to listen", func() bool {
		conn, hello, err := client.Dial(f.dir)
		if errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ECONNREFUSED) {
			return false
		}
		if err != nil {
			f.t.Fatal(err)
		}
		f.conn, f.hello = conn, hello
		return true
	})
}

// waitFor polls until cond returns true, and fails the test after waitTimeout.
func waitFor(t testing.TB, what string, cond func() bool) {
	t.Helper()
	wait.UntilWithin(t, waitTimeout, what, cond)
}

// spec returns the spec of a run of /bin/sh -c script.
func (f *fixture) spec(id task.RunID, script string) protocol.Spec {
	return protocol.Spec{
		Args: []string{"/bin/sh", "-c", script},
		Env: []string{"PATH=/usr/bin:/bin", "DEWAR_TASK_ID=" + f.id, "DEWAR_PROCESS=" + id.Process,
			"DEWAR_RUN=" + strconv.Itoa(id.Run), "HOME=" + f.dir.Sandbox()},
		Cwd: f.dir.Sandbox(), UID: os.Getuid(), GID: os.Getgid(), User: "us", Umask: 0o022,
		LogDir: id.LogDir(), Dest: "file", Mode: "standard",
	}
}

func run(process string, n int) task.RunID { return task.RunID{Process: process, Run: n} }

// spawn starts a script and returns its run.
func (f *fixture) spawn(process, script string, change ...func(*protocol.Spec)) task.RunID {
	f.t.Helper()
	id := run(process, 0)
	if err := f.trySpawn(id, script, change...); err != nil {
		f.t.Fatal(err)
	}
	return id
}

func (f *fixture) trySpawn(id task.RunID, script string, change ...func(*protocol.Spec)) error {
	f.t.Helper()
	spec := f.spec(id, script)
	for _, c := range change {
		c(&spec)
	}
	write := func() {
		if err := client.WriteSpec(f.dir, id, spec); err != nil {
			f.t.Error(err)
		}
	}
	if f.user != 0 {
		f.asUser(f.user, write)
	} else {
		write()
	}
	return f.conn.Do(client.Spawn(id))
}

// waitEvent waits for a notification.
func (f *fixture) waitEvent(kind string, id task.RunID) {
	f.t.Helper()
	want := client.Event{Kind: kind, RunID: id}
	for i, event := range f.events {
		if event == want {
			f.events = append(f.events[:i:i], f.events[i+1:]...)
			return
		}
	}
	timeout := time.After(waitTimeout)
	for {
		select {
		case event, ok := <-f.conn.Events():
			if !ok {
				f.t.Fatalf("waiting for event %v: %v", want, f.conn.Err())
			}
			if event == want {
				return
			}
			f.events = append(f.events, event)
		case <-timeout:
			f.t.Fatalf("timed out waiting for event %v; got %d others, last %v", want, len(f.events), f.events[max(0, len(f.events)-5):])
		}
	}
}

// status reads a run's status.
func (f *fixture) status(id task.RunID) protocol.Status {
	f.t.Helper()
	s, err := client.ReadStatus(f.dir, id)
	if err != nil {
		f.t.Fatal(err)
	}
	return s
}

// waitEnded waits for a run to end and returns its status.
func (f *fixture) waitEnded(id task.RunID) protocol.Status {
	f.t.Helper()
	f.waitEvent(protocol.EventEnded, id)
	return f.status(id)
}

func (f *fixture) log(id task.RunID, name string) string {
	f.t.Helper()
	b, err := os.ReadFile(filepath.Join(f.dir.Logs(id), name))
	if err != nil {
		f.t.Fatal(err)
	}
	return string(b)
}

func withStdout(f *os.File) option { return func(c *exec.Cmd) { c.Stdout = f } }

// withInherited starts the shim with an additional open descriptor.
func withInherited(f *os.File) option {
	return func(c *exec.Cmd) { c.ExtraFiles = append(c.ExtraFiles, f) }
}

// withUID starts the shim as another user.
func withUID(uid uint32) option {
	return func(c *exec.Cmd) { c.SysProcAttr.Credential = &syscall.Credential{Uid: uid, Gid: uid} }
}

// asUser calls fn on a thread that runs as another user.
func (f *fixture) asUser(uid int, fn func()) {
	f.t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		// The thread is never unlocked, so it ends with the goroutine.
		runtime.LockOSThread()
		for _, trap := range []uintptr{syscall.SYS_SETRESGID, syscall.SYS_SETRESUID} {
			if _, _, e := syscall.RawSyscall(trap, uintptr(uid), uintptr(uid), uintptr(uid)); e != 0 {
				f.t.Error(e)
				return
			}
		}
		fn()
	}()
	<-done
}

func (f *fixture) uid() int {
	if f.user != 0 {
		return f.user
	}
	return os.Getuid()
}

// prlimit sets a soft limit of a process and returns the previous one.
func prlimit(t *testing.T, pid, resource int, soft uint64) uint64 {
	t.Helper()
	var old unix.Rlimit
	if err := unix.Prlimit(pid, resource, nil, &old); err != nil {
		t.Fatal(err)
	}
	if err := unix.Prlimit(pid, resource, &unix.Rlimit{Cur: soft, Max: old.Max}, nil); err != nil {
		t.Fatal(err)
	}
	return old.Cur
}

// linkHelper links the test binary into the sandbox under a name that TestMain recognizes.
func (f *fixture) linkHelper(name string) {
	f.t.Helper()
	exe, err := os.Executable()
	if err == nil {
		err = os.Symlink(exe, filepath.Join(f.dir.Sandbox(), name))
	}
	if err != nil {
		f.t.Fatal(err)
	}
}
