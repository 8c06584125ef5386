package supervisor

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// Two tasks with the same name and the same processes, started from the same place, do
// not affect each other.
func TestCgroupsOfTasksWithSameName(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	requireCgroups(t)
	names := []string{"tasks", "cgroup.procs", "checks", "task", "ctl", "p-a", "a b ✓", `a\x2d%20\b`, strings.Repeat("ü", 100)}
	var fixtures []*fixture
	for range 2 {
		var processes []task.Process
		for _, name := range names {
			processes = append(processes, shellProcess(name, `echo "$DEWAR_PROCESS"; exec sleep 1000`))
		}
		f := newFixture(t, taskOf(processes...))
		f.start()
		fixtures = append(fixtures, f)
	}
	for _, f := range fixtures {
		for _, name := range names {
			f.waitStarted(name)
			if pids, err := f.tree().Process(name).Procs(); err != nil || !slices.Equal(pids, []int{f.lastRun(name).Pid}) {
				t.Errorf("%q has pid %d, and its cgroup contains %v, %v", name, f.lastRun(name).Pid, pids, err)
			}
		}
	}
	first, second := fixtures[0], fixtures[1]
	if a, b := first.tree().Location(), second.tree().Location(); path.Dir(a.Unified) != path.Dir(b.Unified) || fmt.Sprint(a) == fmt.Sprint(b) {
		t.Errorf("the tasks' cgroups are at %+v and %+v", a, b)
	}
	first.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	first.waitFinished()
	first.checkNoCgroups()
	for _, name := range names {
		last := second.lastRun(name)
		if last.State != machine.Running {
			t.Errorf("%q after the other task finished: State = %v, want %v", name, last.State, machine.Running)
		}
		pids, err := second.tree().Process(name).Procs()
		if err != nil {
			t.Fatalf("%q after the other task finished: Procs: %v", name, err)
		}
		if !slices.Equal(pids, []int{last.Pid}) {
			t.Errorf("%q after the other task finished: its cgroup contains %v, want only %d", name, pids, last.Pid)
		}
	}
	second.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	second.waitFinished()
	second.checkNoCgroups()
}

// If the current cgroup is the root of the hierarchy, as in containers and under the Mesos
// posix launcher, the supervisor creates cgroups there, applies limits, and leaves nothing
// behind.
func TestCgroupsInRootCgroup(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InV2Guest|needs.InOtherGuests)
	requireCgroups(t, "memory", "pids")
	needs.Root(t)
	if lane := os.Getenv("DEWAR_LANE"); lane == "" || lane == "root" || lane == "user" {
		t.Skip(needs.Prefix + "a guest, whose roots are nobody's")
	}
	a := shellProcess("a", "exec sleep 1000")
	a.Resources = &task.Resources{RAM: 32 << 20}
	spec := taskOf(a)
	spec.Resources = &task.Resources{RAM: 64 << 20, Pids: 50}
	f := newFixture(t, spec)
	roots := rootCgroups(t)
	for _, root := range roots {
		f.within = append(f.within, root+"/cgroup.procs")
	}
	f.start()
	f.waitStarted("a")
	place := f.tree().Location()
	for _, dir := range place.V1 {
		if !slices.Contains(roots, path.Dir(dir)) {
			t.Errorf("the task has cgroups in %s", dir)
		}
	}
	if place.Unified != "" && !slices.Contains(roots, path.Dir(place.Unified)) {
		t.Errorf("the task has cgroups in %s", place.Unified)
	}
	f.checkKernelLimits("a", "64MB 50, 32MB -1")
	if pids, err := f.tree().Process("a").Procs(); err != nil || !slices.Equal(pids, []int{f.lastRun("a").Pid}) {
		t.Errorf("its cgroup contains %v, %v; want pid %d", pids, err, f.lastRun("a").Pid)
	}
	f.kill(f.lockHolder(f.dir.Lock()))
	f.request("/v1/resize", `{"limits":{"pids":40}}`, http.StatusOK)
	f.checkKernelLimits("a", "64MB 40, 32MB -1")
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	for _, dir := range append([]string{place.Unified}, slices.Collect(maps.Values(place.V1))...) {
		if dir != "" && fileExists(dir) { // also on v2: out of ctl/ processes can always move back into the root
			t.Errorf("%s still exists", dir)
		}
	}
}

// rootCgroups returns the roots of the hierarchies in which the test may create cgroups.
func rootCgroups(t *testing.T) (roots []string) {
	t.Helper()
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range host.Own {
		for fileExists(path.Dir(dir) + "/cgroup.procs") {
			dir = path.Dir(dir)
		}
		if !slices.Contains(roots, dir) {
			roots = append(roots, dir)
		}
	}
	return roots
}

// An unprivileged user with a delegated cgroup gets the same features as root: limits,
// attributes, pause, resize and a disk limit.
func TestDelegatedCgroups(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews|needs.InV2Guest|needs.InOtherGuests)
	requireCgroups(t, "memory", "pids", "cpu")
	nice, adj, umask := 7, 300, task.Umask(0o077)
	a := shellProcess("a", `ulimit -n; nice; cat /proc/self/oom_score_adj; umask; touch up; while [ ! -e write ]; do sleep 0.01; done; `+addBigFileScript+`; exec sleep 1000`)
	a.Rlimits = map[string]task.Rlimit{"nofile": {Soft: 100, Hard: 200}}
	a.Nice, a.OOMScoreAdj, a.Umask = &nice, &adj, &umask
	a.Resources = &task.Resources{RAM: 64 << 20, CPU: 0.5, CPUHard: 0.5}
	spec := taskOf(a)
	spec.Resources = &task.Resources{Disk: 1 << 20, Pids: 60}
	f := newFixture(t, spec)
	f.start()
	f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
	f.waitFor("the shim forwards the output", func() bool { return strings.Count(f.readFile(".logs/a/0/stdout"), "\n") >= 4 })
	if out := f.readFile(".logs/a/0/stdout"); out != "100\n7\n300\n0077\n" {
		t.Errorf("the process sees %q", out)
	}
	f.request("/v1/pause", `{}`, http.StatusOK)
	f.request("/v1/resize", `{"process":"a","limits":{"ram":"48MB","pids":20}}`, http.StatusOK)
	f.checkKernelLimits("a", "-1MB 60, 48MB 20")
	f.write(f.sandbox("write"), "")
	frozen, err := f.tree().Task().Frozen()
	if err != nil {
		t.Errorf("Frozen: %v", err)
	}
	if !frozen {
		t.Error("Frozen() = false, want true")
	}
	if fileExists(f.sandbox("big")) {
		t.Error("the paused process created a file, want no progress")
	}
	f.request("/v1/unpause", `{}`, http.StatusOK)
	if s := f.waitFinished(); s.State != machine.Failed || !strings.Contains(s.Reason, "disk") {
		t.Errorf("got %s: %s; want FAILED because of the disk limit", s.State, s.Reason)
	}
	u, found, err := sandbox.ReadDiskUsage(f.dir)
	if err != nil {
		t.Fatalf("ReadDiskUsage: %v", err)
	}
	if !found {
		t.Fatal("got no stored disk usage, want a measurement")
	}
	if u.Bytes < 2<<20 && os.Geteuid() != 0 {
		t.Errorf("disk usage = %d bytes, want at least 2 MB", u.Bytes)
	}
	if stray, err := filepath.Glob(f.dir.Sandbox() + "/.logs/a/[0-9]*"); err != nil || len(stray) != 1 {
		t.Errorf("the process ran %d times, %v", len(stray), err)
	}
	f.checkNoCgroups()
}
