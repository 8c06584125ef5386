package test

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// TestSystemdLogin starts two tasks with the same name from a cgroup that also contains a
// shell, as a user would. systemd gives each its own scope with its limits in force, and no
// other process is moved. The scope is removed with the task.
func TestSystemdLogin(t *testing.T) {
	needs.Systemd(t)
	f := newFixture(t)
	file := filepath.Join(t.TempDir(), "task.json")
	write(t, file, `{"name": "twin", "resources": {"ram": "64MB", "pids": 50}, "processes": [{"name": "p", "cmdline": "exec sleep 1000"}]}`)
	own := read(t, "/proc/self/cgroup")
	scopes := map[string]bool{}
	for _, id := range []string{"twin-1", "twin-2"} {
		f.dewar(0, "run", "--detach", "--isolation=cgroup", "--task-id", id, file)
		dir := cgroupOf(t, task.Dir(filepath.Join(f.root, id)))
		if parent := filepath.Base(filepath.Dir(dir)); !strings.HasSuffix(parent, ".scope") || scopes[parent] {
			t.Errorf("%s is in %s, want its own scope", id, dir)
		} else {
			scopes[parent] = true
		}
		pid := f.mainPID(id)
		if cgroup := read(t, "/proc/"+strconv.Itoa(pid)+"/cgroup"); !strings.HasSuffix(dir+"/task/p-p", strings.TrimPrefix(strings.TrimSpace(cgroup), "0::")) {
			t.Errorf("process %d is in %s, not below %s", pid, cgroup, dir)
		}
		for name, want := range map[string]string{"memory.max": "67108864", "pids.max": "50"} {
			if got := strings.TrimSpace(read(t, filepath.Join(dir, "task", name))); got != want {
				t.Errorf("%s is %s, want %s", name, got, want)
			}
		}
	}
	if after := read(t, "/proc/self/cgroup"); after != own {
		t.Errorf("the caller moved to %s from %s", after, own)
	}
	for _, id := range []string{"twin-1", "twin-2"} {
		dir := cgroupOf(t, task.Dir(filepath.Join(f.root, id)))
		f.dewar(0, "kill", "--now", id)
		waitForRemoval(t, filepath.Dir(dir))
	}
}

func waitForRemoval(t *testing.T, path string) {
	t.Helper()
	wait.Until(t, path+" to be removed", func() bool {
		_, err := os.Lstat(path)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// cgroupOf waits until a task's supervisor has recorded its v2 cgroup, and returns the directory.
func cgroupOf(t *testing.T, dir task.Dir) (cgroup string) {
	t.Helper()
	wait.Until(t, "the cgroups of "+string(dir), func() bool {
		g, found, err := sandbox.ReadCgroups(dir)
		if err != nil {
			t.Fatal(err)
		}
		cgroup = g.Location.Unified
		return found && g.Used()
	})
	return cgroup
}

// mainPID waits until the task's only process is running, and returns its pid.
func (f *fixture) mainPID(id string) int {
	f.t.Helper()
	var inspected struct {
		Status struct {
			Processes []struct {
				State   string
				History []struct{ Pid int }
			}
		}
	}
	var out string
	running := wait.Poll(wait.DefaultTimeout, func() bool {
		out = f.dewar(0, "inspect", "--json", id)
		if err := json.Unmarshal([]byte(out), &inspected); err != nil {
			f.t.Fatalf("%v: %s", err, out)
		}
		p := inspected.Status.Processes
		return len(p) == 1 && p[0].State == "RUNNING"
	})
	if !running {
		f.t.Fatalf("%s is not running: %s", id, out)
	}
	history := inspected.Status.Processes[0].History
	return history[len(history)-1].Pid
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestSystemdService starts examples/daemon.service with other paths. Its task has cgroups
// below the service's, and stopping the service stops the task cleanly.
func TestSystemdService(t *testing.T) {
	needs.Systemd(t)
	needs.Root(t)
	f := newFixture(t)
	examples, err := filepath.Abs("../examples")
	if err != nil {
		t.Fatal(err)
	}
	const unit = "/run/systemd/system/dewar-example.service"
	write(t, unit, strings.NewReplacer(
		"/usr/bin/dewar", programs.Path(t, "dewar"), installedExamples, examples, "[Service]\n", "[Service]\nEnvironment=DEWAR_ROOT="+f.root+"\n",
	).Replace(read(t, "../examples/daemon.service")))
	systemctl := func(args ...string) string {
		out, err := exec.Command("systemctl", args...).CombinedOutput()
		if err != nil {
			t.Errorf("systemctl %s: %v: %s", strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out))
	}
	t.Cleanup(func() {
		systemctl("stop", "dewar-example")
		if err := os.Remove(unit); err != nil {
			t.Error(err)
		}
		systemctl("daemon-reload")
	})
	systemctl("daemon-reload")
	systemctl("start", "dewar-example")

	var tasks []string
	wait.Until(t, "the task's server to start", func() bool {
		tasks, err = filepath.Glob(filepath.Join(f.root, "daemon-*"))
		return err == nil && len(tasks) == 1 && exists(filepath.Join(tasks[0], "sandbox/.logs/beat/1"))
	})
	if cgroup := cgroupOf(t, task.Dir(tasks[0])); !strings.Contains(cgroup, "/dewar-example.service/") {
		t.Errorf("the task is in %s, want a child of the service", cgroup)
	}
	systemctl("stop", "dewar-example")
	if result := systemctl("show", "--property=Result", "dewar-example"); result != "Result=success" {
		t.Errorf("after a stop: %s", result)
	}
	f.dewar(3, "wait", filepath.Base(tasks[0]))
	checkContains(t, "the finalizer", read(t, filepath.Join(tasks[0], "sandbox/last-words")), "beats")
}

// TestSystemdScopeGone kills all processes in a task's scope, which systemd then
// removes. The task can still be resumed, in another scope.
func TestSystemdScopeGone(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	f := newFixture(t)
	file := filepath.Join(t.TempDir(), "task.json")
	write(t, file, `{"processes": [{"name": "p", "cmdline": "exec sleep 1000", "min_duration": "10ms"}]}`)
	f.dewar(0, "run", "--detach", "--isolation=cgroup", "--task-id", "gone", file)
	dir := task.Dir(filepath.Join(f.root, "gone"))
	for _, hostCrashed := range []bool{false, true} {
		pid := f.mainPID("gone")
		before := filepath.Dir(cgroupOf(t, dir))
		write(t, filepath.Join(before, "cgroup.kill"), "1")
		waitForRemoval(t, before)
		if hostCrashed { // the file is not synced
			write(t, dir.Cgroups(), "")
		}
		f.dewar(0, "resume", "gone")
		wait.Until(t, "a new process", func() bool { return f.mainPID("gone") != pid })
		if after := filepath.Dir(cgroupOf(t, dir)); after == before || !strings.HasSuffix(after, ".scope") {
			t.Errorf("the task moved from %s to %s, want a new scope", before, after)
		}
	}
	f.dewar(0, "kill", "--now", "gone")
}

// TestSystemdScopesGone resumes several tasks with one command after systemd has removed their
// scopes. Each gets cgroups again, and none fails.
func TestSystemdScopesGone(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	f := newFixture(t)
	file := filepath.Join(t.TempDir(), "task.json")
	write(t, file, `{"processes": [{"name": "p", "cmdline": "exec sleep 1000", "min_duration": "10ms"}]}`)
	ids := []string{"gone-1", "gone-2", "gone-3", "gone-4"}
	killed := map[string]int{}
	for _, id := range ids {
		f.dewar(0, "run", "--detach", "--isolation=cgroup", "--task-id", id, file)
		killed[id] = f.mainPID(id)
	}
	for _, id := range ids {
		before := filepath.Dir(cgroupOf(t, task.Dir(filepath.Join(f.root, id))))
		write(t, filepath.Join(before, "cgroup.kill"), "1")
		waitForRemoval(t, before)
	}
	f.dewar(0, "resume", ids...)
	scopes := map[string]bool{}
	for _, id := range ids {
		wait.Until(t, "a new process of "+id, func() bool { return f.mainPID(id) != killed[id] })
		after := filepath.Dir(cgroupOf(t, task.Dir(filepath.Join(f.root, id))))
		if !strings.HasSuffix(after, ".scope") || scopes[after] {
			t.Errorf("%s is in %s, want its own scope", id, after)
		}
		scopes[after] = true
	}
	f.dewar(0, "kill", append([]string{"--now"}, ids...)...)
}
