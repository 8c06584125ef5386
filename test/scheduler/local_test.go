package scheduler

import (
	"bufio"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// localFixture is a `dewar local` that a test disturbs through commands.
type localFixture struct {
	*fixture
	address   string
	temporary string // the directory in which its own is
	said      *strings.Builder
	cluster   *exec.Cmd
}

func (f *localFixture) dewar(args ...string) *exec.Cmd {
	c := exec.Command(programs.Path(f, "dewar"), append([]string{"local", "--listen", f.address}, args...)...)
	c.Env = append(os.Environ(), "TMPDIR="+f.temporary)
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return c
}

// newLocal returns a cluster that is not started.
func newLocal(t *testing.T, args ...string) *localFixture {
	t.Helper()
	f := &localFixture{address: ports.Address(t), temporary: t.TempDir(), said: &strings.Builder{}}
	f.fixture = &fixture{T: t, Client: &client.Client{URLs: []string{"http://" + f.address}, RetryTimeout: waitTimeout}}
	f.cluster = f.dewar(args...)
	f.cluster.Stdout, f.cluster.Stderr = f.said, t.Output()
	return f
}

func startLocal(t *testing.T, args ...string) *localFixture {
	t.Helper()
	return newLocal(t, args...).startCluster()
}

func (f *localFixture) startCluster() *localFixture {
	f.Helper()
	if err := f.cluster.Start(); err != nil {
		f.Fatal(err)
	}
	f.Cleanup(f.stopCluster)
	return f
}

// stopCluster stops the cluster, unless the test has done so. A killed one would leave its cgroups behind.
func (f *localFixture) stopCluster() {
	if f.cluster.Process != nil && f.cluster.ProcessState == nil {
		if err := errors.Join(f.cluster.Process.Signal(syscall.SIGINT), f.cluster.Wait()); err != nil {
			f.Errorf("stop dewar local: %v", err)
		}
	}
	f.Logf("dewar local has said\n%s", f.said)
}

// sendCommand sends an order to the cluster, as from another terminal.
func (f *localFixture) sendCommand(want string, words ...string) {
	f.Helper()
	if out, _ := f.dewar(words...).CombinedOutput(); !strings.Contains(string(out), want) {
		f.Errorf("dewar %q printed %q, want %q", words, out, want)
	}
}

// checkExited waits until the cluster has exited, and checks that it left no process that refers
// to its directory, no cgroup and no file.
func (f *localFixture) checkExited(status int, groups []string) {
	f.Helper()
	err := f.cluster.Wait()
	if got := f.cluster.ProcessState.ExitCode(); got != status {
		f.Errorf("dewar local exited with %v, want status %d", err, status)
	}
	if left, err := os.ReadDir(f.temporary); err != nil || len(left) > 0 {
		f.Errorf("left behind: %v, %v", left, err)
	}
	if left := processes(f, f.temporary); len(left) > 0 {
		f.Errorf("still running: %q", left)
	}
	// Other tests run clusters in the same cgroup. Those have tasks, or soon remove their cgroups.
	var added []string
	if !wait.Poll(waitTimeout, func() bool {
		added = slices.DeleteFunc(localCgroups(f), func(dir string) bool {
			return slices.Contains(groups, dir) || hasProcesses(filepath.Dir(dir))
		})
		return len(added) == 0
	}) {
		f.Errorf("left behind: %q", added)
	}
}

// sockets returns the notify sockets of its tasks, which are not in the cluster's
// directory.
func (f *localFixture) sockets() (found []string) {
	f.Helper()
	runs, err := filepath.Glob(filepath.Join(f.temporary, "dewar-local-*/mesos/agent-*/slaves/*/frameworks/*/executors/*/runs/*"))
	if err != nil {
		f.Fatal(err)
	}
	for _, run := range runs {
		for _, dir := range protocol.NotifyDirs(run, os.Geteuid(), os.Getenv("XDG_RUNTIME_DIR")) {
			if _, err := os.Stat(dir); err == nil {
				found = append(found, dir)
			}
		}
	}
	if len(found) == 0 {
		f.Error("no task has a socket")
	}
	return found
}

// checkRemoved checks that files no longer exist.
func (f *localFixture) checkRemoved(paths []string) {
	f.Helper()
	for _, path := range paths {
		if _, err := os.Stat(path); err == nil {
			f.Errorf("left behind: %s", path)
		}
	}
}

// processes returns the processes with a text in their command line or environment.
func processes(f *localFixture, text string) (found []string) {
	f.Helper()
	all, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		f.Fatal(err)
	}
	for _, dir := range all {
		command, _ := os.ReadFile(filepath.Join(dir, "cmdline")) // the process may have ended, or belong to another user
		environment, _ := os.ReadFile(filepath.Join(dir, "environ"))
		if strings.Contains(string(command)+string(environment), text) {
			found = append(found, filepath.Base(dir)+" "+strings.ReplaceAll(string(command), "\x00", " "))
		}
	}
	return found
}

// hasProcesses reports whether a process is in a cgroup or in one of its descendants.
func hasProcesses(cgroupDir string) (found bool) {
	_ = filepath.WalkDir(cgroupDir, func(path string, _ fs.DirEntry, _ error) error { // cgroups may be removed meanwhile
		if filepath.Base(path) == "cgroup.procs" {
			pids, _ := os.ReadFile(path)
			found = found || len(pids) > 0
		}
		return nil
	})
	return found
}

// localCgroups returns the cgroups of local agents.
func localCgroups(t testing.TB) (found []string) {
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range host.Own {
		if err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { // other groups may be created and removed meanwhile
			if filepath.Base(path) == "agent1" {
				found = append(found, path)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	return found
}

const localJobs = `
jobs:
  - {name: web, role: anybody, environment: test, cluster: here, service: true, instances: 4,
     task: {resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, processes: [{name: p, cmdline: sleep 1000}]}}
`

func localFile(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "jobs.yaml")
	if err := os.WriteFile(path, []byte(localJobs), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// A whole cluster started by one command recovers from disturbances and leaves nothing
// behind.
func TestLocal(t *testing.T) {
	groups := localCgroups(t)
	f := startLocal(t, "--agents", "2", localFile(t))
	const job = "/v1/jobs/anybody/test/web"
	hosts := func() (on map[string]int) {
		on = map[string]int{}
		var status v1.JobStatus
		if err := f.Do(context.Background(), http.MethodGet, job, nil, &status); err != nil {
			return on // it does not exist yet
		}
		for _, i := range status.Each {
			if i.Task != nil && i.Task.Status == "RUNNING" {
				on[i.Task.Host]++
			}
		}
		return on
	}
	f.waitFor("the jobs of the file, on both agents", func() bool { on := hosts(); return on["agent1"] == 2 && on["agent2"] == 2 })
	f.sendCommand("invalid agent 3: expected 1 to 2", "kill-agent", "3")
	f.sendCommand("agent1 is neither killed nor frozen", "return-agent", "1")
	f.sendCommand("agent1 was killed", "kill-agent", "1")
	f.sendCommand("started a new one", "restart-scheduler")
	f.waitFor("all on the other agent", func() bool { return hosts()["agent2"] == 4 })
	f.sendCommand("agent1 was restarted", "return-agent", "1")
	f.sendCommand("agent2 is frozen", "freeze-agent", "2")
	f.waitFor("all on the first agent", func() bool { return hosts()["agent1"] == 4 })
	f.sendCommand("agent2 was resumed", "return-agent", "2")
	sockets := f.sockets()
	if err := f.cluster.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
	f.checkRemoved(sockets)
}

// The demonstration of `make run` exits by itself and reports its result.
func TestDemonstration(t *testing.T) {
	needs.Smoke(t)
	groups := localCgroups(t)
	f := startLocal(t, "--demo", localFile(t))
	f.checkExited(0, groups)
	rest := f.said.String()
	for _, want := range []string{"Demo: three things go wrong", "[ ] A database goes down", "[x] An agent dies", " moved from agent",
		"[x] A bad version ships", "; 3 of 4 instances kept running", "; 3 keep serving", "[x] A database goes down", "recovered from 3 incidents", "dewar local "} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("the demonstration did not print %q in its place:\n%s", want, f.said.String())
		}
	}
}

// A killed cluster leaves its directory, cgroups and, for a moment, tasks. The
// next cluster removes them.
func TestLocalIsKilled(t *testing.T) {
	groups := localCgroups(t)
	f := startLocal(t, "--agents", "1", localFile(t))
	// An executor that has not reached its agent yet would wait a minute for it.
	f.waitFor("all tasks", func() bool {
		status, err := f.JobStatus(t.Context(), "anybody/test/web")
		return err == nil && status.Tasks["RUNNING"] == 4
	})
	left, err := filepath.Glob(filepath.Join(f.temporary, "dewar-local-*"))
	if err != nil || len(left) != 1 {
		t.Fatalf("got %v, %v; want exactly one", left, err)
	}
	sockets := f.sockets()
	if err := f.cluster.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = f.cluster.Wait() // it was killed
	// While the address is in use, the next cluster would choose another one.
	f.waitFor("the scheduler to exit", func() bool {
		conn, err := net.Dial("tcp", f.address)
		if err == nil {
			conn.Close()
		}
		return errors.Is(err, syscall.ECONNREFUSED)
	})
	if _, err := os.Stat(filepath.Join(left[0], "groups")); err != nil { // without cgroups, the executors exit by themselves
		wait.UntilWithin(t, 2*waitTimeout, "the executors to exit", func() bool {
			time.Sleep(100 * time.Millisecond) // reading all of /proc is expensive
			return len(processes(f, f.temporary)) == 0
		})
	}
	f.cluster = f.dewar("--agents", "1")
	f.cluster.Stdout, f.cluster.Stderr = f.said, t.Output()
	if err := f.cluster.Start(); err != nil {
		t.Fatal(err)
	}
	f.waitFor("the next cluster", func() bool { return f.Do(t.Context(), http.MethodGet, "/leader", nil, nil) == nil })
	f.checkRemoved(append(sockets, left...))
	if err := f.cluster.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}

// A cluster tolerates clients that disconnect before the response. It exits when its output is
// closed.
func TestLocalSurvivesClosedOutput(t *testing.T) {
	needs.AnyUser(t)
	groups := localCgroups(t)
	f := newLocal(t, "--agents", "1")
	reader, output, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	f.cluster.Stdout = output
	if err := errors.Join(f.cluster.Start(), output.Close()); err != nil {
		t.Fatal(err)
	}
	// Read all lines of the start. One that is written after the pipe is closed would stop the cluster.
	for lines, line := bufio.NewReader(reader), ""; !strings.Contains(line, "web UI: "); {
		if line, err = lines.ReadString('\n'); err != nil {
			t.Fatal(line, err)
		}
	}
	_, port, _ := net.SplitHostPort(f.address)
	for range 100 {
		conn, err := net.Dial("unix", "@dewar-local:"+port)
		if err != nil {
			t.Fatal(err)
		}
		_, err = conn.Write([]byte("token\n"))
		if err := errors.Join(err, conn.Close()); err != nil {
			t.Fatal(err)
		}
	}
	f.sendCommand("agent1 was killed", "kill-agent", "1")
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	f.sendCommand("agent1 was restarted", "return-agent", "1")
	f.checkExited(0, groups)
}
