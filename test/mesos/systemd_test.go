package mesos

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/containerd/cgroups/v3"
	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// On current distributions an agent keeps all its executors in its own cgroup. These tests
// check how an executor that runs as root handles that. The agent is in the test's cgroup, or
// in its own service.

// clusterDirEnv makes the test binary run a cluster in the given directory.
const clusterDirEnv = "DEWAR_TEST_CLUSTER"

func runCluster(dir string) error {
	c := minimesos.Config{Dir: dir}
	c.Master.AllocationInterval = 20 * time.Millisecond
	c.Agent.Resources = []mesos.Resource{scalar("cpus", 32), scalar("mem", 8192), scalar("disk", 8192)}
	c.Agent.ReregistrationTimeout = 30 * time.Second
	c.Agent.Environment = map[string]string{markEnv: dir}
	cluster, err := minimesos.Start(c)
	if err != nil {
		return err
	}
	if err := safefile.Replace(filepath.Join(dir, "address"), []byte(cluster.Master()), 0o644, safefile.NoSync); err != nil {
		return err
	}
	select {} // until the service is stopped
}

// underShell makes a shell wait for the shim, as one of Mesos's own programs does.
func underShell(t mesos.TaskInfo) mesos.TaskInfo {
	yes := true
	line := strings.Join(t.Executor.Command.Arguments[1:], " ")
	line = t.Executor.Command.GetValue() + " " + line + "; exit $?"
	t.Executor.Command.Shell, t.Executor.Command.Value, t.Executor.Command.Arguments = &yes, &line, nil
	return t
}

// Restarting the agent's service kills no process of a container, not even the first, and the
// limits stay in force.
func TestSystemdAgentRestarts(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.Root(t)
	const service, unit = "dewar-test-agent", "/run/systemd/system/dewar-test-agent.service"
	dir := t.TempDir()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("[Service]\nEnvironment=%s=%s\nEnvironment=PATH=%s\nExecStart=%s\nTimeoutStopSec=10s\n", clusterDirEnv, dir, os.Getenv("PATH"), self)
	if err := os.WriteFile(unit, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	systemctl := func(args ...string) {
		t.Helper()
		if out, err := exec.Command("systemctl", args...).CombinedOutput(); err != nil {
			t.Errorf("systemctl %s: %v: %s", strings.Join(args, " "), err, out)
		}
	}
	t.Cleanup(func() {
		systemctl("stop", service)
		if err := os.Remove(unit); err != nil {
			t.Error(err)
		}
		systemctl("daemon-reload")
	})
	systemctl("daemon-reload")
	systemctl("start", service)

	f := &fixture{ledgerDir: filepath.Join(dir, "books"), mark: markEnv + "=" + dir, config: minimesos.Config{Dir: dir}}
	if err := os.Mkdir(f.ledgerDir, 0o777); err != nil {
		t.Fatal(err)
	}
	address := filepath.Join(dir, "address")
	wait.Until(t, "the cluster to start", func() bool { _, err := os.Stat(address); return err == nil })
	master, err := os.ReadFile(address)
	if err != nil {
		t.Fatal(err)
	}
	f.framework = subscribe(t, string(master))
	f.launch(underShell(f.task("web", process("server", f.recordRun("web", "server")+"exec sleep 1000"))))
	f.waitForState("web", mesos.TASK_RUNNING, 60*time.Second)
	f.waitForRun("web", "server")

	server := f.ledger("web", "server")[0]
	shims, supervisors := f.shims(), f.supervisors()
	if len(shims) != 1 || len(supervisors) != 1 {
		t.Fatalf("got shims %v and supervisors %v, want one each", shims, supervisors)
	}
	resident, err := proc.ReadStat(shims[0])
	if err != nil {
		t.Fatal(err)
	}
	container := []int{resident.Ppid, shims[0], supervisors[0], server.pid} // the shell is the first
	own := cgroupOf(t, server.pid)
	if !strings.Contains(own, ".scope/") {
		f.logExecutors()
		t.Fatalf("the server is in %s", own)
	}
	for _, pid := range container {
		if in, err := scope.UnitOf(pid); err != nil || !scope.IsOwn(in) || !strings.Contains(own, "/"+in+"/") {
			t.Errorf("process %d is in %q (%v), and the server in %s", pid, in, err, own)
		}
	}
	limit := filepath.Join(filepath.Dir(own), "memory.max")
	before, err := os.ReadFile(limit)
	if err != nil || strings.TrimSpace(string(before)) != strconv.Itoa(64<<20) {
		t.Errorf("%s is %q, %v", limit, before, err)
	}

	f.disconnect() // the master exits too
	if err := os.Remove(address); err != nil {
		t.Fatal(err)
	}
	systemctl("restart", service)
	wait.Until(t, "the cluster to restart", func() bool { _, err := os.Stat(address); return err == nil })
	for _, pid := range container {
		if s, err := proc.ReadStat(pid); err != nil || s.Dead() {
			t.Errorf("process %d of the container died with the agent: %v", pid, err)
		}
	}
	if after, err := os.ReadFile(limit); err != nil || !bytes.Equal(after, before) {
		t.Errorf("%s changed from %q to %q, %v", limit, before, after, err)
	}
	top := own[:strings.Index(own, ".scope/")] + ".scope"
	if err := os.WriteFile(filepath.Join(top, "cgroup.kill"), []byte("1"), 0); err != nil {
		t.Error(err)
	}
	f.t = t
	f.checkNoLeaks()
}

// cgroupOf returns the directory of a process's cgroup.
func cgroupOf(t *testing.T, pid int) string {
	t.Helper()
	_, group, err := cgroups.ParseCgroupFileUnified(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		t.Fatal(err)
	}
	return "/sys/fs/cgroup" + group
}

// The limits of a task are enforced, and the update names the process that exceeded
// the memory limit.
func TestSystemdLimits(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.Root(t)
	f := newFixture(t)
	greedy := f.task("greedy", process("hoarder", "exec "+load.MemoryHog))
	f.launch(underShell(greedy))
	s := f.waitForState("greedy", mesos.TASK_FAILED, 60*time.Second)
	if s.GetReason() != mesos.REASON_CONTAINER_LIMITATION_MEMORY || !strings.Contains(s.GetMessage(), "hoarder") {
		t.Errorf("task above its memory limit: got %s: %s", s.GetReason(), s.GetMessage())
	}

	p := process("server", f.recordRun("held", "server")+"exec sleep 1000")
	held := f.task("held", p)
	held.Data = encodeWithLimits(t, task.Resources{Pids: 20, RAM: 64 << 20}, p)
	f.launch(held)
	f.waitForState("held", mesos.TASK_RUNNING, 60*time.Second)
	f.waitForRun("held", "server")
	group := filepath.Dir(cgroupOf(t, f.ledger("held", "server")[0].pid))
	for name, want := range map[string]string{"pids.max": "20", "memory.max": strconv.Itoa(64 << 20)} {
		if got, err := os.ReadFile(filepath.Join(group, name)); err != nil || strings.TrimSpace(string(got)) != want {
			t.Errorf("%s is %q, %v; want %s", name, got, err, want)
		}
	}
	f.kill("held", 0)
	f.waitForState("held", mesos.TASK_KILLED, 60*time.Second)
}

// encodeWithLimits returns the data of a task with limits.
func encodeWithLimits(t *testing.T, r task.Resources, processes ...task.Process) []byte {
	t.Helper()
	own := task.DefaultTask()
	own.Name, own.Processes, own.Resources = "limited", processes, &r
	own.FillIn()
	data, err := task.Assignment{Task: own}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// Processes that are hard to kill have exited by the time the framework gets the terminal
// update, and the container's scope is removed.
func TestSystemdHardToKill(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.Root(t)
	f := newFixture(t)
	if err := os.Chmod(filepath.Dir(filepath.Dir(f.ledgerDir)), 0o755); err != nil { // other users write there
		t.Fatal(err)
	}
	for _, payload := range []string{"bomb", "daemon", "setuid", "stubborn", "vforks", "stopped", "burrow"} {
		startedFile := filepath.Join(f.ledgerDir, payload+".begun")
		if err := errors.Join(os.WriteFile(startedFile, nil, 0o666), os.Chmod(startedFile, 0o666)); err != nil { // other users write to it
			t.Fatal(err)
		}
		mark := "dewar-payload-" + payload
		p := process("p", "")
		p.Cmdline, p.Argv = "", []string{programs.Path(t, "test/payload"), "-torment", payload, "-book", startedFile, "-mark", mark}
		hard := f.task(payload, p)
		hard.Data = encodeWithLimits(t, task.Resources{Pids: 64}, p)
		f.launch(hard)
		wait.Until(t, payload+" to start", func() bool { info, err := os.Stat(startedFile); return err == nil && info.Size() > 0 })
		if err := os.Remove(startedFile); err != nil { // the file is not a ledger of runs
			t.Fatal(err)
		}
		shims := f.shims()
		if len(shims) != 1 {
			t.Fatalf("%s: got shims %v, want one", payload, shims)
		}
		unit, err := scope.UnitOf(shims[0])
		if err != nil || !scope.IsOwn(unit) {
			t.Errorf("%s: its container is in %q, %v", payload, unit, err)
		}
		f.kill(payload, 500*time.Millisecond)
		f.waitForState(payload, mesos.TASK_KILLED, 60*time.Second)
		if left := processesWithArg(t, mark); len(left) > 0 {
			t.Errorf("%s: processes %v are alive after TASK_KILLED", payload, left)
		}
		wait.Until(t, "the scope of "+payload+" to be removed", func() bool {
			_, err := os.Stat("/sys/fs/cgroup/system.slice/" + unit)
			return errors.Is(err, fs.ErrNotExist)
		})
	}
}

// processesWithArg returns the processes whose command line contains mark.
func processesWithArg(t *testing.T, mark string) (found []string) {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if text, err := os.ReadFile(file); err == nil && bytes.Contains(text, []byte(mark)) {
			found = append(found, filepath.Base(filepath.Dir(file)))
		}
	}
	return found
}
