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

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
)

// On current distributions an agent keeps all its executors in its own control group.
// These tests check how an executor that runs as root handles that. The agent is in
// the test's group, or in a service of its own.

// asCluster is an environment variable with a directory, in which this program then
// runs a cluster.
const asCluster = "DEWAR_TEST_CLUSTER"

func runCluster(dir string) error {
	c := minimesos.Config{Dir: dir}
	c.Master.AllocationInterval = 20 * time.Millisecond
	c.Agent.Resources = []mesos.Resource{scalar("cpus", 32), scalar("mem", 8192), scalar("disk", 8192)}
	c.Agent.ReregistrationTimeout = 30 * time.Second
	cluster, err := minimesos.Start(c)
	if err != nil {
		return err
	}
	if err := safefile.Replace(filepath.Join(dir, "address"), []byte(cluster.Master()), 0o644, false); err != nil {
		return err
	}
	select {} // until the service is stopped
}

// waited lets a shell wait for the shim, as one of Mesos' own programs does.
func waited(t mesos.TaskInfo) mesos.TaskInfo {
	yes := true
	line := strings.Join(t.Executor.Command.Arguments[1:], " ")
	line = t.Executor.Command.GetValue() + " " + line + "; exit $?"
	t.Executor.Command.Shell, t.Executor.Command.Value, t.Executor.Command.Arguments = &yes, &line, nil
	return t
}

// A restart of the agent's service ends no process of a container, including the first
// one, and the limits stay in force.
func TestSystemdAgentRestarts(t *testing.T) {
	needs.Systemd(t)
	needs.Root(t)
	const service, unit = "dewar-test-agent", "/run/systemd/system/dewar-test-agent.service"
	dir := t.TempDir()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("[Service]\nEnvironment=%s=%s\nEnvironment=PATH=%s\nExecStart=%s\nTimeoutStopSec=10s\n", asCluster, dir, os.Getenv("PATH"), self)
	if err := os.WriteFile(unit, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	systemctl := func(args ...string) {
		t.Helper()
		if said, err := exec.Command("systemctl", args...).CombinedOutput(); err != nil {
			t.Errorf("systemctl %s: %v: %s", strings.Join(args, " "), err, said)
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

	w := &world{books: filepath.Join(dir, "books"), mark: "DEWAR_TEST_WORLD=" + dir, config: minimesos.Config{Dir: dir}}
	if err := os.Mkdir(w.books, 0o777); err != nil {
		t.Fatal(err)
	}
	address := filepath.Join(dir, "address")
	within(t, "the cluster runs", func() bool { _, err := os.Stat(address); return err == nil })
	master, err := os.ReadFile(address)
	if err != nil {
		t.Fatal(err)
	}
	w.framework = subscribe(t, string(master))
	w.launch(waited(w.task("web", process("server", w.noted("web", "server")+"exec sleep 1000"))))
	w.until("web", mesos.TASK_RUNNING, 60*time.Second)
	w.noting("web", "server")

	server := w.book("web", "server")[0]
	shims, brains := w.shims(), w.brains()
	if len(shims) != 1 || len(brains) != 1 {
		t.Fatalf("shims %v and brains %v live", shims, brains)
	}
	resident, err := shim.ReadStat(shims[0])
	if err != nil {
		t.Fatal(err)
	}
	container := []int{resident.Ppid, shims[0], brains[0], server.pid} // the shell is the first
	own := groupOf(t, server.pid)
	if !strings.Contains(own, ".scope/") {
		w.logs()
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

	w.leave() // the master ends, too
	if err := os.Remove(address); err != nil {
		t.Fatal(err)
	}
	systemctl("restart", service)
	within(t, "the cluster runs again", func() bool { _, err := os.Stat(address); return err == nil })
	for _, pid := range container {
		if s, err := shim.ReadStat(pid); err != nil || s.Dead() {
			t.Errorf("process %d of the container has gone with the agent: %v", pid, err)
		}
	}
	if after, err := os.ReadFile(limit); err != nil || !bytes.Equal(after, before) {
		t.Errorf("%s was %q, and is %q, %v", limit, before, after, err)
	}
	top := own[:strings.Index(own, ".scope/")] + ".scope"
	if err := os.WriteFile(filepath.Join(top, "cgroup.kill"), []byte("1"), 0); err != nil {
		t.Error(err)
	}
	w.t = t
	w.nothingLeft()
}

// groupOf returns the directory of a process' control group.
func groupOf(t *testing.T, pid int) string {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, group, _ := strings.Cut(strings.TrimSpace(string(text)), "0::")
	return "/sys/fs/cgroup" + group
}

// within polls for something that sends no notification.
func within(t *testing.T, what string, is func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !is(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

// The limits of a task are enforced, and the update names the process that exceeded
// the memory limit.
func TestSystemdLimits(t *testing.T) {
	needs.Systemd(t)
	needs.Root(t)
	w := newWorld(t)
	greedy := w.task("greedy", process("hoarder", "exec tail /dev/zero"))
	w.launch(waited(greedy))
	s := w.until("greedy", mesos.TASK_FAILED, 60*time.Second)
	if s.GetReason() != mesos.REASON_CONTAINER_LIMITATION_MEMORY || !strings.Contains(s.GetMessage(), "hoarder") {
		t.Errorf("a task above its memory ended with %s: %s", s.GetReason(), s.GetMessage())
	}

	p := process("server", w.noted("held", "server")+"exec sleep 1000")
	held := w.task("held", p)
	held.Data = limited(t, task.Resources{CPUHard: 0.5, Pids: 20, RAM: 64 << 20}, p)
	w.launch(held)
	w.until("held", mesos.TASK_RUNNING, 60*time.Second)
	w.noting("held", "server")
	group := filepath.Dir(groupOf(t, w.book("held", "server")[0].pid))
	for name, want := range map[string]string{"cpu.max": "50000 100000", "pids.max": "20", "memory.max": strconv.Itoa(64 << 20)} {
		if got, err := os.ReadFile(filepath.Join(group, name)); err != nil || strings.TrimSpace(string(got)) != want {
			t.Errorf("%s is %q, %v; want %s", name, got, err, want)
		}
	}
	w.kill("held", 0)
	w.until("held", mesos.TASK_KILLED, 60*time.Second)
}

// limited returns the data of a task with limits.
func limited(t *testing.T, r task.Resources, processes ...task.Process) []byte {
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

// Processes that are hard to kill have ended when the framework is told that their
// task has, and nothing of the container's scope is left.
func TestSystemdTorture(t *testing.T) {
	needs.Systemd(t)
	needs.Root(t)
	w := newWorld(t)
	if err := os.Chmod(filepath.Dir(filepath.Dir(w.books)), 0o755); err != nil { // other users write there
		t.Fatal(err)
	}
	for _, payload := range []string{"bomb", "daemon", "setuid", "stubborn", "vforks", "stopped", "burrow"} {
		book := filepath.Join(w.books, payload+".begun")
		if err := errors.Join(os.WriteFile(book, nil, 0o666), os.Chmod(book, 0o666)); err != nil { // other users write to it
			t.Fatal(err)
		}
		mark := "dewar-payload-" + payload
		p := process("p", "")
		p.Cmdline, p.Argv = "", []string{programs.Path(t, "test/payload"), "-torment", payload, "-book", book, "-mark", mark}
		hard := w.task(payload, p)
		hard.Data = limited(t, task.Resources{Pids: 64}, p)
		w.launch(hard)
		within(t, payload+" has begun", func() bool { info, err := os.Stat(book); return err == nil && info.Size() > 0 })
		if err := os.Remove(book); err != nil { // this file is no book of runs
			t.Fatal(err)
		}
		shims := w.shims()
		if len(shims) != 1 {
			t.Fatalf("%s: shims %v live", payload, shims)
		}
		unit, err := scope.UnitOf(shims[0])
		if err != nil || !scope.IsOwn(unit) {
			t.Errorf("%s: its container is in %q, %v", payload, unit, err)
		}
		w.kill(payload, 500*time.Millisecond)
		w.until(payload, mesos.TASK_KILLED, 60*time.Second)
		if left := marked(t, mark); len(left) > 0 {
			t.Errorf("%s is KILLED, and of it live %v", payload, left)
		}
		within(t, "the scope of "+payload+" has gone", func() bool {
			_, err := os.Stat("/sys/fs/cgroup/system.slice/" + unit)
			return errors.Is(err, fs.ErrNotExist)
		})
	}
}

// marked returns the processes with a word on their command line.
func marked(t *testing.T, mark string) (found []string) {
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
