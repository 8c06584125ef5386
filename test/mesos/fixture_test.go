package mesos

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/mesostest"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == serverName {
		os.Exit(serve())
	}
	if dir := os.Getenv(clusterDirEnv); dir != "" {
		fmt.Fprintln(os.Stderr, runCluster(dir))
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// markEnv identifies the executors of a fixture. The agent sets it, so no test can omit it.
const markEnv = "DEWAR_TEST_FIXTURE"

// fixture is a cluster with a framework, whose tasks record their runs in ledgers.
type fixture struct {
	*framework
	cluster   *mesostest.Cluster
	config    minimesos.Config
	ledgerDir string
	mark      string // in the environment of all its executors
}

func newFixture(t *testing.T, change ...func(*minimesos.Config)) *fixture {
	t.Helper()
	needs.Programs(t)
	if host, err := cgroup.Detect(); err != nil {
		t.Fatal(err)
	} else if host.Mode == cgroup.V2 && !host.Controllers["cpu"].Usable { // the tasks here need limits
		t.Skipf("%scgroup limits: %s", needs.ReasonKernel, host.Controllers["cpu"].Reason)
	}
	dir := t.TempDir()
	f := &fixture{ledgerDir: filepath.Join(dir, "books"), mark: markEnv + "=" + dir}
	if err := os.Mkdir(f.ledgerDir, 0o777); err != nil {
		t.Fatal(err)
	}
	f.config.Dir = filepath.Join(dir, "cluster")
	f.config.Master.AllocationInterval = 20 * time.Millisecond
	f.config.Agent.Resources = []mesos.Resource{scalar("cpus", 32), scalar("mem", 8192), scalar("disk", 8192)}
	f.config.Agent.RetryMin = time.Second
	f.config.Agent.Log = t.Logf
	f.config.Agent.Environment = map[string]string{markEnv: dir}
	for _, c := range change {
		c(&f.config)
	}
	f.cluster = mesostest.Start(t, f.config)
	t.Cleanup(func() {
		f.waitForExecutors()
		err := f.cluster.Close()
		diskHasFailed := errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) // see mesostest.Disk
		if err != nil && !diskHasFailed {
			t.Error(err)
		}
		f.checkNoLeaks()
	})
	f.framework = subscribe(t, f.cluster.Master())
	return f
}

// waitForExecutors waits until the executors of finished tasks have exited. A stopping agent
// would kill them and, if it has no cgroups of its own, leak theirs.
func (f *fixture) waitForExecutors() {
	if f.framework == nil {
		return
	}
	f.mu.Lock()
	var ids []string
	for id := range f.updates {
		ids = append(ids, id)
	}
	f.mu.Unlock()
	if !wait.Poll(wait.DefaultTimeout, func() bool { return !f.allTerminal(ids) || len(f.shims()) == 0 }) {
		f.t.Errorf("all tasks have finished, but %d executors are running", len(f.shims()))
		for _, pid := range f.shims() {
			f.logExecutor(fmt.Sprintf("/proc/%d/cwd", pid))
		}
	}
}

func scalar(name string, value float64) mesos.Resource {
	kind := mesos.SCALAR
	return mesos.Resource{Name: name, Type: &kind, Scalar: &mesos.Value_Scalar{Value: value}}
}

// task returns a TaskInfo with its own executor, which is Dewar's.
func (f *fixture) task(id string, processes ...task.Process) mesos.TaskInfo {
	f.t.Helper()
	t := task.DefaultTask()
	t.Name, t.Processes = id, processes
	t.FillIn()
	data, err := task.Assignment{Task: t}.Encode()
	if err != nil {
		f.t.Fatal(err)
	}
	return mesos.TaskInfo{
		Name: id, TaskID: mesos.TaskID{Value: id}, Data: data,
		Resources: []mesos.Resource{scalar("cpus", 0.1), scalar("mem", 64)},
		Executor:  f.executor("x-" + id),
	}
}

// executor returns Dewar as a custom executor, as described in docs/reference/executor-protocol.md.
func (f *fixture) executor(id string) *mesos.ExecutorInfo {
	no, name, value := false, "dewar", programs.Path(f.t, "dewar-shim")
	return &mesos.ExecutorInfo{
		Type: mesos.ExecutorInfo_CUSTOM, ExecutorID: mesos.ExecutorID{Value: id}, Name: &name,
		Resources: []mesos.Resource{scalar("cpus", 0.1), scalar("mem", 32)},
		Command: &mesos.CommandInfo{
			Shell: &no, Value: &value, Arguments: []string{"dewar-shim", "--", programs.Path(f.t, "dewar-executor")},
		},
	}
}

// process returns a process that runs a shell command.
func process(name, cmdline string) task.Process {
	p := task.DefaultProcess()
	p.Name, p.Cmdline = name, cmdline
	return p
}

// shims returns the pids of the live programs that Mesos started: the first processes
// of the containers.
func (f *fixture) shims() []int { return f.processesNamed("dewar-shim") }

// supervisors returns the pids of the live supervisors.
func (f *fixture) supervisors() []int { return f.processesNamed("dewar-executor") }

func (f *fixture) processesNamed(program string) []int {
	var found []int
	for _, pid := range f.executorProcesses() {
		if comm, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)); err == nil && strings.TrimSpace(string(comm)) == program {
			found = append(found, pid)
		}
	}
	return found
}

// executorProcesses returns the pids of all processes that this fixture's executors have
// started. It misses those that changed their environment; the processes of tasks are known
// from their ledgers.
func (f *fixture) executorProcesses() []int {
	dirs, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		f.t.Fatal(err)
	}
	var found []int
	for _, dir := range dirs {
		environ, err := os.ReadFile(filepath.Join(dir, "environ"))
		if err != nil || !bytes.Contains(environ, []byte(f.mark+"\x00")) {
			continue
		}
		if pid, err := strconv.Atoi(filepath.Base(dir)); err == nil {
			found = append(found, pid)
		}
	}
	return found
}

// checkNoLeaks fails the test if a process that the executors started is still alive.
func (f *fixture) checkNoLeaks() {
	f.t.Helper()
	wait.Poll(wait.DefaultTimeout, func() bool { return len(f.executorProcesses())+len(f.liveProcesses()) == 0 })
	for _, pid := range append(f.executorProcesses(), f.liveProcesses()...) {
		cmdline, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		f.t.Errorf("leaked process %d: %s", pid, bytes.ReplaceAll(cmdline, []byte{0}, []byte{' '}))
		f.logExecutors()
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
}

// logExecutors adds the logs of all executors to the test's log.
func (f *fixture) logExecutors() {
	dirs, err := filepath.Glob(filepath.Join(f.config.Dir, "agent-*/slaves/*/frameworks/*/executors/*/runs/*-*"))
	if err != nil {
		f.t.Fatal(err)
	}
	for _, dir := range dirs {
		f.logExecutor(dir)
	}
}

// logExecutor adds the logs of one executor to the test's log.
func (f *fixture) logExecutor(dir string) {
	for _, name := range []string{"stderr", "brain.log", "session"} {
		if text, err := os.ReadFile(filepath.Join(dir, name)); err == nil && len(bytes.Trim(text, "\x00")) > 0 {
			f.t.Logf("%s/%s:\n%q", dir, name, bytes.Trim(text, "\x00"))
		}
	}
}

// ledgerEntry records the start of one run.
type ledgerEntry struct {
	run, pid int
	start    uint64 // start time of the pid, from /proc
}

// recordRun returns a prefix for a shell command that records each run of a process.
func (f *fixture) recordRun(id, process string) string {
	return fmt.Sprintf(`started=$(cut -d' ' -f22 /proc/$$/stat) && echo $DEWAR_RUN $$ $started >>%s/%s.%s; `, f.ledgerDir, id, process)
}

func (f *fixture) ledger(id, process string) []ledgerEntry {
	f.t.Helper()
	data, err := os.ReadFile(filepath.Join(f.ledgerDir, id+"."+process))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		f.t.Fatal(err)
	}
	var entries []ledgerEntry
	for line := range strings.Lines(string(data)) {
		var n ledgerEntry
		if _, err := fmt.Sscan(line, &n.run, &n.pid, &n.start); err != nil {
			f.t.Fatalf("read the ledger of %s/%s: %q: %v", id, process, line, err)
		}
		entries = append(entries, n)
	}
	return entries
}

// waitForRun waits until a process has recorded its start.
func (f *fixture) waitForRun(id, process string) {
	f.t.Helper()
	wait.Until(f.t, id+"/"+process+" to start", func() bool { return len(f.ledger(id, process)) > 0 })
}

// liveProcesses returns the pids of the recorded processes that are alive.
func (f *fixture) liveProcesses() []int {
	files, err := filepath.Glob(filepath.Join(f.ledgerDir, "*"))
	if err != nil {
		f.t.Fatal(err)
	}
	var found []int
	for _, file := range files {
		id, process, _ := strings.Cut(filepath.Base(file), ".")
		for _, n := range f.ledger(id, process) {
			if proc.Alive(n.pid, n.start) {
				found = append(found, n.pid)
			}
		}
	}
	return found
}

// after returns an edge from a process that must succeed first.
func after(process string) []task.Edge {
	return []task.Edge{{Process: process, When: task.WhenSuccess}}
}
