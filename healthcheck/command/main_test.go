package command_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck/command"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// testTimeout is how long a test waits for an expected event.
const testTimeout = 30 * time.Second

// helperEnv is set for the process that runs the tests.
const helperEnv = "DEWAR_COMMAND_TEST"

func TestMain(m *testing.M) {
	if os.Getenv(helperEnv) == "" {
		os.Exit(shimMain())
	}
	goleak.VerifyTestMain(m)
}

// shimMain is the parent of the tests, as the shim is of a supervisor: it reaps the orphans of
// commands. It returns the tests' exit status.
func shimMain() int {
	runtime.LockOSThread() // the tests would be killed when this thread ends
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), helperEnv+"=1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
	if err == nil {
		err = cmd.Start()
	}
	for err == nil {
		var pid int
		var status syscall.WaitStatus
		if pid, err = syscall.Wait4(-1, &status, 0, nil); pid == cmd.Process.Pid {
			return max(status.ExitStatus(), int(status.Signal())) // one of them is -1
		}
		if err == syscall.EINTR {
			err = nil
		}
	}
	fmt.Fprintln(os.Stderr, err)
	return 1
}

// fixture is a task's directory, in which commands run.
type fixture struct {
	testing.TB
	*command.Runner
	dir  task.Dir
	tree *cgroup.Tree // nil: without cgroups
	spec protocol.Spec
}

// withAndWithoutCgroups runs a test in a task with cgroups, if there can be any, and in one without.
func withAndWithoutCgroups(t *testing.T, test func(f *fixture)) {
	t.Run("cgroups", func(t *testing.T) { test(newFixture(t, newCgroupTree(t))) })
	t.Run("no cgroups", func(t *testing.T) { test(newFixture(t, nil)) })
}

var moveOnce sync.Once

// newCgroupTree creates cgroups for one test.
func newCgroupTree(t testing.TB, controllers ...string) *cgroup.Tree {
	t.Helper()
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	if host.Mode == cgroup.None {
		t.Skip(needs.Prefix + "cgroups: " + host.Reason)
	}
	for _, c := range controllers {
		if !host.Controllers[c].Usable {
			t.Skip(needs.Prefix + "the controller " + c + ": " + host.Controllers[c].Reason)
		}
	}
	moveOnce.Do(func() { moveToLeaf(t, host) })
	place, err := host.Locate(t.Name())
	if err != nil {
		t.Fatal(err)
	}
	tree := cgroup.Open(place)
	if err := tree.Create(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		if err := tree.Remove(ctx); err != nil {
			t.Error(err)
		}
	})
	return tree
}

// moveToLeaf moves this process out of a v2 cgroup that must delegate controllers, for the
// duration of the tests. The program that created that cgroup removes it.
func moveToLeaf(t testing.TB, host cgroup.Host) {
	if others, err := host.ForeignProcs(); err != nil || len(others) == 0 {
		return // or it is the root
	}
	place, err := host.Locate("the tests")
	if err == nil {
		err = cgroup.Open(place).Create(os.Getpid(), os.Getppid()) // and the process that stands in for the shim
	}
	if err != nil {
		t.Fatal(err)
	}
}

func newFixture(t testing.TB, tree *cgroup.Tree) *fixture {
	t.Helper()
	account, err := user.Current()
	if os.Geteuid() == 0 {
		account, err = user.Lookup("nobody")
	}
	if err != nil {
		t.Fatal(err)
	}
	uid, uidErr := strconv.Atoi(account.Uid)
	gid, gidErr := strconv.Atoi(account.Gid)
	if uidErr != nil || gidErr != nil {
		t.Fatalf("got %v, %v; want no errors", uidErr, gidErr)
	}
	f := &fixture{TB: t, dir: task.Dir(worldReadableTempDir(t)), tree: tree}
	if err := os.Mkdir(f.dir.Sandbox(), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(f.dir.Sandbox(), uid, gid); err != nil {
		t.Fatal(err)
	}
	f.spec = protocol.Spec{
		Cwd: f.dir.Sandbox(), UID: uid, GID: gid, User: account.Username, Umask: 0o027, NoNewPrivs: true,
		Env: []string{"PATH=" + sandbox.DefaultPath, "HOME=" + f.dir.Sandbox(), "DEWAR_TASK_ID=t", "DEWAR_PROCESS=web", "DEWAR_RUN=3"},
	}
	f.newRunner()
	t.Cleanup(func() { f.close() })
	return f
}

// worldReadableTempDir creates a directory that all users can traverse.
func worldReadableTempDir(t testing.TB) string {
	dir, err := os.MkdirTemp("/tmp", "command-test-")
	if err == nil {
		err = os.Chmod(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func (f *fixture) newRunner() { f.Runner = command.New(f.dir, f.tree, "") }

// close closes the runner and checks that no process is left. Close gives up after a second,
// which can be too short in a virtual machine, so processes may still be exiting.
func (f *fixture) close() {
	f.Helper()
	if err := f.Close(); err != nil {
		f.Error(err)
	}
	f.waitUntilAllExited()
	if !wait.Poll(testTimeout, func() bool { return len(zombies(f)) == 0 }) {
		f.Errorf("zombies: %v", zombies(f))
	}
}

func (f *fixture) shell(name, text string) command.Command {
	return command.Command{ExecContext: command.ExecContext{Spec: f.spec}, Name: name, Shell: text}
}

func (f *fixture) argv(name string, argv ...string) command.Command {
	return command.Command{ExecContext: command.ExecContext{Spec: f.spec}, Name: name, Argv: argv}
}

// run runs a command with enough time.
func (f *fixture) run(c command.Command) command.Result {
	return f.Run(c, time.Now().Add(testTimeout))
}

// livePids returns the live processes that have the mark of a command of this task.
func (f *fixture) livePids() (pids []string) {
	files, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		env, err := os.ReadFile(file)
		if err == nil && bytes.Contains(env, []byte("DEWAR_COMMAND=")) && bytes.Contains(env, []byte(f.dir)) {
			line, _ := os.ReadFile(filepath.Dir(file) + "/cmdline")
			pids = append(pids, fmt.Sprintf("%s %q", filepath.Dir(file), line))
		}
	}
	return pids
}

func (f *fixture) waitUntilAllExited() {
	f.Helper()
	if !wait.Poll(testTimeout, func() bool { return len(f.livePids()) == 0 }) {
		f.Fatalf("processes left: %v", f.livePids())
	}
}

// zombies returns our children that have not been reaped.
func zombies(t testing.TB) (pids []int) {
	files, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if s, err := proc.ReadStat(pid); err == nil && s.Ppid == os.Getpid() && s.Dead() {
			pids = append(pids, pid)
		}
	}
	return pids
}

func trimmed(b []byte) string { return strings.TrimSpace(string(b)) }
