package supervisor

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/containerd/cgroups/v3"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// requireCgroups skips the test unless tasks can use cgroups with the given controllers.
func requireCgroups(t testing.TB, controllers ...string) {
	t.Helper()
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	aside.Do(func() { leaveDelegatingCgroup(t, host) })
	if host.Mode == cgroup.None {
		t.Skip(needs.Prefix + "control groups: " + host.Reason)
	}
	for _, c := range controllers {
		if !host.Controllers[c].Usable {
			t.Skip(needs.Prefix + "the controller " + c + ": " + host.Controllers[c].Reason)
		}
	}
}

var (
	aside sync.Once
	home  *cgroup.Tree // the control groups that we have moved into; nil: that was not necessary
)

// inheritedHome returns the cgroups in whose ctl/ test/cmd/newgroups has started us on v2, or nil.
func inheritedHome() *cgroup.Tree {
	host, err := cgroup.Detect()
	if err != nil || host.Mode != cgroup.V2 {
		return nil
	}
	_, current, err := cgroups.ParseCgroupFileUnified("/proc/self/cgroup")
	if err != nil || filepath.Base(current) != "ctl" {
		return nil
	}
	name := filepath.Base(filepath.Dir(current))
	return cgroup.Open(cgroup.Location{Mode: cgroup.V2, Unified: filepath.Join(host.Own[cgroup.UnifiedKey], name)})
}

// leaveDelegatingCgroup moves the test process out of a v2 cgroup that must delegate
// controllers, for the rest of the test run. The program that created that cgroup removes it.
func leaveDelegatingCgroup(t testing.TB, host cgroup.Host) {
	t.Helper()
	if others, err := host.ForeignProcs(); err != nil || len(others) == 0 {
		return // or our cgroup is the root
	}
	place, err := host.Locate("the tests")
	if err != nil {
		t.Fatal(err)
	}
	home = cgroup.Open(place)
	if err := home.Create(os.Getpid()); err != nil {
		t.Fatal(err)
	}
}

// tree returns the task's cgroups.
func (f *fixture) tree() *cgroup.Tree {
	f.Helper()
	g, found, err := sandbox.ReadCgroups(f.dir)
	if err != nil {
		f.Fatalf("ReadCgroups: %v", err)
	}
	if !found {
		f.Fatal("got no record of the task's cgroups, want one")
	}
	if !g.Used() {
		f.Fatalf("got %+v, want the task to use cgroups", g)
	}
	return cgroup.Open(g.Location)
}

// removeCgroups removes the cgroups left by killed supervisors.
func (f *fixture) removeCgroups() {
	g, found, err := sandbox.ReadCgroups(f.dir)
	if err != nil || !found || !g.Used() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	tree := cgroup.Open(g.Location)
	for _, group := range []cgroup.Group{tree.Task(), tree.Checks()} {
		if err := group.Kill(ctx); err != nil {
			f.Error(err)
		}
	}
	if home != nil { // a supervisor that ran in the test process has moved it into its task's groups
		if err := home.MoveToCtl(os.Getpid()); err != nil {
			f.Error(err)
		}
	}
	if err := tree.Remove(ctx); err != nil {
		f.Error(err)
	}
}

// checkNoCgroups reports an error for each remaining cgroup directory of the task. It first
// waits for the shims to exit, because on v2 they are in one of those cgroups.
func (f *fixture) checkNoCgroups() {
	f.Helper()
	for _, reaped := range f.reaped {
		select {
		case <-reaped:
		case <-time.After(testTimeout):
			f.Fatal("a shim of the task did not exit")
		}
	}
	place := f.tree().Location()
	if place.Mode == cgroup.V2 { // where ctl/ may outlive the processes in it: see launch.RemoveGroups
		f.removeCgroups()
	}
	dirs := []string{place.Unified}
	for _, dir := range place.V1 {
		dirs = append(dirs, dir)
	}
	for _, dir := range dirs {
		if _, err := os.Lstat(dir); dir != "" && !errors.Is(err, os.ErrNotExist) {
			f.Errorf("%s still exists: %v", dir, err)
		}
	}
}

func contains(pids []int, pid int) bool {
	for _, p := range pids {
		if p == pid {
			return true
		}
	}
	return false
}

// Each process has a separate leaf, the shim and supervisor are in none of them, and no cgroup
// remains after the task finishes.
func TestCgroups(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InV2Guest|needs.InOtherGuests)
	requireCgroups(t)
	f := newFixture(t, taskOf(shellProcess("a", "touch up; exec sleep 1000"), shellProcess("tasks ✓ cgroup.procs", "sleep 1000"), shellProcess("checks", "sleep 1000")))
	f.start()
	for _, p := range []string{"a", "tasks ✓ cgroup.procs", "checks"} {
		f.waitStarted(p)
		last := f.lastRun(p)
		pids, err := f.tree().Process(p).Procs()
		if err != nil || !contains(pids, last.Pid) {
			t.Errorf("%s has pid %d, and its cgroup contains %v, %v", p, last.Pid, pids, err)
		}
	}
	task, err := f.tree().Task().Procs()
	if err != nil {
		t.Fatalf("list the task's processes: %v", err)
	}
	if pid := f.lockHolder(f.dir.ShimLock()); contains(task, pid) {
		t.Errorf("the task's cgroup contains %v, want the shim (%d) outside it", task, pid)
	}
	if pid := f.lockHolder(f.dir.Lock()); contains(task, pid) {
		t.Errorf("the task's cgroup contains %v, want the supervisor (%d) outside it", task, pid)
	}
	ctl, err := f.tree().Ctl().Procs()
	if f.tree().Location().Mode == cgroup.V2 && (err != nil || !contains(ctl, f.lockHolder(f.dir.ShimLock())) || !contains(ctl, f.lockHolder(f.dir.Lock()))) {
		t.Errorf("ctl contains %v, %v", ctl, err)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

// lastRun returns the latest run of a process.
func (f *fixture) lastRun(process string) machine.Run {
	f.Helper()
	for _, p := range f.state().Processes {
		if p.Name == process && p.Last() != nil {
			return *p.Last()
		}
	}
	f.Fatalf("%s did not run", process)
	return machine.Run{}
}

// A process that changes its session, environment and parent still belongs to the task: after
// the shim dies, it is killed before the run is recorded as lost.
func TestCgroupsOutliveShim(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	requireCgroups(t)
	f := newFixture(t, taskOf(shellProcess("a", `env -i setsid sh -c 'sleep 1000 & echo $! > pid; exec sleep 1000' & while [ ! -s pid ]; do sleep 0.01; done; touch up; exec sleep 1000`)))
	f.start()
	f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
	pid, err := strconv.Atoi(strings.TrimSpace(f.readFile("pid")))
	if err != nil {
		t.Fatal(err)
	}
	f.kill(f.lockHolder(f.dir.Lock()))
	f.kill(f.lockHolder(f.dir.ShimLock()))
	f.start()
	f.waitForRecord("the run is lost", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.State == machine.RunLost })
	if s, err := proc.ReadStat(pid); err == nil && !s.Dead() {
		t.Errorf("the run is lost, but %+v is still running", s)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

// The leaf of a started run is kept even if it is empty: on v1, a new supervisor may start just
// before the main process enters it.
func TestCgroupsAreKeptForNextRun(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	requireCgroups(t)
	f := newFixture(t, taskOf(shellProcess("a", "exec sleep 1000")))
	f.start()
	f.waitStarted("a")
	leaf, otherLeaf := f.tree().Process("a"), f.tree().Process("elsewhere")
	if err := otherLeaf.Create(); err != nil {
		t.Fatal(err)
	}
	for _, file := range procsFiles(otherLeaf) {
		f.write(file, strconv.Itoa(f.lastRun("a").Pid))
	}
	before := inodes(t, leaf)
	f.kill(f.lockHolder(f.dir.Lock()))
	f.request("/v1/status", "", http.StatusOK) // served by the next supervisor
	if after := inodes(t, leaf); !slices.Equal(before, after) {
		t.Errorf("the cgroup directories changed from %v to %v", before, after)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

// If a supervisor dies right after killing the leaf of a dead shim's run, the next run starts
// in a new leaf.
func TestCgroupsOfLostRuns(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	needs.Unified(t)
	requireCgroups(t)
	f := newFixture(t, taskOf(shellProcess("a", "exec sleep 1000")))
	f.start()
	f.waitStarted("a")
	leaf, _ := f.tree().Process("a").Entry()
	supervisorPid := f.lockHolder(f.dir.Lock())
	pause(t, supervisorPid) // so that it starts no other shim
	f.kill(f.lockHolder(f.dir.ShimLock()))
	f.kill(supervisorPid)
	f.write(leaf+"/cgroup.kill", "1")
	f.start()
	f.waitForRecord("the next run starts or exits", func(r machine.Record) bool {
		if e, ok := r.(machine.Ended); ok && e.Run == 1 {
			t.Fatalf("the next run is %s: %s", e.State, e.Reason)
		}
		s, ok := r.(machine.Started)
		return ok && s.Run == 1
	})
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

// procsFiles returns the files to write a PID to in order to move it into a cgroup.
func procsFiles(g cgroup.Group) []string {
	unified, files := g.Entry()
	if unified != "" {
		files = append(files, unified+"/cgroup.procs")
	}
	return files
}

func inodes(t testing.TB, g cgroup.Group) (all []uint64) {
	t.Helper()
	for _, file := range procsFiles(g) {
		var st syscall.Stat_t
		if err := syscall.Stat(filepath.Dir(file), &st); err != nil {
			t.Fatal(err)
		}
		all = append(all, st.Ino)
	}
	return all
}

func fileExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func TestPidsLimit(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InV2Guest|needs.InOtherGuests)
	requireCgroups(t, "pids")
	p := shellProcess("bomb", `exec sh -c 'n=0; while [ $n -lt 60 ]; do sleep 1000 & n=$((n+1)); done; echo $n'`)
	p.Resources = &task.Resources{Pids: 20}
	f := newFixture(t, taskOf(p))
	f.start()
	if s := f.waitFinished(); s.State != machine.Failed {
		t.Errorf("got %s: %s; want FAILED", s.State, s.Reason)
	}
	if last := f.lastRun("bomb"); !strings.Contains(last.Tail, "fork") && !strings.Contains(last.Tail, "esource") {
		t.Errorf("got %+v, want a fork error in the output", last)
	}
	f.checkNoCgroups()
}

func TestOOMKill(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews|needs.InV2Guest|needs.InOtherGuests)
	requireCgroups(t, "memory")
	const limit = 32 << 20
	for name, c := range map[string]struct {
		oom        task.OOM
		own, whole task.Size
		level      machine.Level
		others     machine.RunState
		end        machine.TaskState
	}{
		"process":                 {task.OOMProcess, limit, 0, machine.LevelProcess, machine.Running, machine.Active},
		"oom process, task limit": {task.OOMProcess, 0, limit, machine.LevelTask, machine.Running, machine.Active},
		"group":                   {task.OOMGroup, limit, 0, machine.LevelProcess, machine.RunFailed, machine.Active},
		"oom group, task limit":   {task.OOMGroup, 0, limit, machine.LevelTask, machine.RunFailed, machine.Active},
		"oom task, process limit": {task.OOMTask, limit, 0, machine.LevelProcess, machine.RunFailed, machine.Failed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			middle := shellProcess("middle", `while [ ! -e go ]; do sleep 0.01; done; `+load.ShellMemoryHog)
			if c.own > 0 {
				middle.Resources = &task.Resources{RAM: c.own}
			}
			spec := taskOf(shellProcess("first", "exec sleep 1000"), middle, shellProcess("last", "exec sleep 1000"))
			spec.MaxFailures, spec.OOM = 0, c.oom
			if c.whole > 0 {
				spec.Resources = &task.Resources{RAM: c.whole}
			}
			f := newFixture(t, spec)
			f.start()
			for _, p := range []string{"first", "middle", "last"} {
				f.waitStarted(p)
			}
			supervisorPid := f.lockHolder(f.dir.Lock())
			f.write(f.sandbox("go"), "")
			f.waitForRecord("middle exits", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.Process == "middle" })
			run := f.lastRun("middle")
			if run.State != machine.RunFailed {
				t.Errorf("middle: State = %v, want %v", run.State, machine.RunFailed)
			}
			if run.OOM == nil {
				t.Fatalf("middle: got %+v, want an OOM kill", run)
			}
			if run.OOM.Limit != c.level {
				t.Errorf("middle: OOM.Limit = %v, want %v", run.OOM.Limit, c.level)
			}
			if run.OOM.Bytes != limit {
				t.Errorf("middle: OOM.Bytes = %v, want %v", run.OOM.Bytes, limit)
			}
			if c.others == machine.RunFailed {
				for _, p := range []string{"first", "last"} {
					f.waitForRecord(p+" has ended", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.Process == p })
				}
			}
			for _, p := range []string{"first", "last"} {
				// With oom=task, cleanup may precede the kernel's kill.
				if s := f.lastRun(p).State; s != c.others && !(c.oom == task.OOMTask && s == machine.RunKilled) {
					t.Errorf("%s is %s, want %s", p, s, c.others)
				}
			}
			if c.others == machine.Running {
				if now := f.lockHolder(f.dir.Lock()); now != supervisorPid {
					t.Errorf("the supervisor was OOM-killed")
				}
				f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
			}
			s := f.waitFinished()
			if c.end == machine.Failed && (s.State != c.end || !strings.Contains(s.Reason, "out of memory")) {
				t.Errorf("got %s: %s; want FAILED because of memory", s.State, s.Reason)
			}
			f.checkNoCgroups()
		})
	}
}

// If the kernel rejects a limit, the task fails before it starts, and the reason includes the
// file, value and errno.
func TestCgroupsDenied(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	requireCgroups(t, "cpuset")
	spec := taskOf(shellProcess("a", "touch up"))
	spec.Resources = &task.Resources{CPUSet: "4000-4001"}
	f := newFixture(t, spec)
	f.start()
	s := f.waitFinished()
	if s.State != machine.Failed || !strings.Contains(s.Reason, "cpuset.cpus") || !strings.Contains(s.Reason, "4000-4001") {
		t.Errorf("got %s: %s; want FAILED because of cpuset.cpus", s.State, s.Reason)
	}
	if fileExists(f.sandbox("up")) {
		t.Error("the process was started anyway")
	}
	f.checkNoCgroups()
}

// Limits can be changed while the task runs, and survive supervisor restarts.
func TestResize(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	requireCgroups(t, "memory", "pids")
	p := shellProcess("a", "touch up; exec sleep 1000")
	p.Resources = &task.Resources{RAM: 64 << 20}
	f := newFixture(t, taskOf(p))
	f.start()
	f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
	limits := func() string {
		t.Helper()
		u, err := f.tree().Process("a").Usage()
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(u.MemoryLimit>>20, u.PidsLimit)
	}
	f.request("/v1/resize", `{"process":"a","limits":{"ram":"128MB","pids":77}}`, http.StatusOK)
	if got := limits(); got != "128 77" {
		t.Errorf("limits %s", got)
	}
	if output := f.request("/v1/resize", `{"process":"a","limits":{"ram":"4KB"}}`, http.StatusConflict); !strings.Contains(output, "ram") {
		t.Errorf("refused: %s", output)
	}
	if got := limits(); got != "128 77" {
		t.Errorf("limits after a rejected resize: %s", got)
	}
	f.request("/v1/resize", `{"process":"nobody","limits":{"pids":3}}`, http.StatusConflict)
	f.kill(f.lockHolder(f.dir.Lock()))
	f.request("/v1/resize", `{"limits":{"pids":99}}`, http.StatusOK)
	if got := limits(); got != "128 77" {
		t.Errorf("limits after the supervisor died: %s", got)
	}
	if s := f.state(); s.Resized["a"].Pids != 77 || s.Resized[""].Pids != 99 {
		t.Errorf("the journal has %+v", s.Resized)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}

// A pause freezes everything, survives a supervisor restart, and is lifted by a kill.
func TestPause(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	requireCgroups(t)
	f := newFixture(t, taskOf(shellProcess("a", `while :; do echo x >> ticks; sleep 0.01; done`)))
	f.start()
	f.waitFor("the process ticks", func() bool { return len(f.readFile("ticks")) > 4 })
	f.request("/v1/pause", `{}`, http.StatusOK)
	f.request("/v1/pause", `{}`, http.StatusConflict)
	isStopped := func() {
		t.Helper()
		frozen, err := f.tree().Task().Frozen()
		if err != nil {
			t.Errorf("Frozen: %v", err)
		}
		if !frozen {
			t.Error("Frozen() = false, want true")
		}
		before := len(f.readFile("ticks"))
		time.Sleep(300 * time.Millisecond) // a running process ticks up to 30 times
		if after := len(f.readFile("ticks")); after != before {
			t.Errorf("the file grew from %d to %d bytes, want no growth during the pause", before, after)
		}
	}
	isStopped()
	f.kill(f.lockHolder(f.dir.Lock()))
	f.request("/v1/process/restart", `{"process":"a"}`, http.StatusConflict)
	isStopped()
	f.request("/v1/unpause", `{}`, http.StatusOK)
	at := len(f.readFile("ticks"))
	f.waitFor("the process ticks again", func() bool { return len(f.readFile("ticks")) > at })
	f.request("/v1/pause", `{}`, http.StatusOK)
	f.request("/v1/kill", `{"grace":"30s"}`, http.StatusOK)
	if s := f.waitFinished(); s.State != machine.Killed {
		t.Errorf("got %s: %s; want KILLED", s.State, s.Reason)
	}
	if run := f.lastRun("a"); run.Signal != int(syscall.SIGTERM) {
		t.Errorf("the process did not receive SIGTERM: %+v", run)
	}
	f.checkNoCgroups()
}

// Without cgroups, limits are not enforced, and the task directory records that.
func TestWithoutCgroups(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	f := newFixture(t, taskOf(shellProcess("a", "exec sleep 1000")))
	f.editLaunch(func(l *task.Launch) { l.Groups, l.GroupsWhy = task.CgroupsNone, "nobody wanted any" })
	f.start()
	f.waitStarted("a")
	if output := f.request("/v1/resize", `{"process":"a","limits":{"pids":3}}`, http.StatusConflict); !strings.Contains(output, "without cgroups") {
		t.Error(output)
	}
	f.request("/v1/pause", `{}`, http.StatusConflict)
	if g, found, err := sandbox.ReadCgroups(f.dir); err != nil || !found || g.Used() || g.Reason != "nobody wanted any" {
		t.Errorf("got %+v, %v, %v; want no cgroups and the configured reason", g, found, err)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}

// A task whose cgroups have become unavailable is not started without them, which would drop
// its limits.
func TestCgroupsBecomeUnavailable(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	requireCgroups(t)
	needs.Root(t)
	f := newFixture(t, taskOf(shellProcess("a", "exec sleep 1000")))
	hidden := hideCgroups(f)
	f.start()
	f.waitStarted("a")
	f.write(hidden, "")
	f.kill(f.lockHolder(f.dir.Lock()))
	f.request("/v1/process/restart", `{"process":"a"}`, http.StatusOK)
	if e := f.waitForExit(task.RunID{Process: "a", Run: 1}); !strings.Contains(e.Reason, "cgroups are not available") {
		t.Errorf("the process was restarted: %+v", e)
	}
	f.remove(hidden)
	f.waitFinished()
}

// hideCgroups hides cgroups from supervisors while the returned file exists.
func hideCgroups(f *fixture) (hidden string) {
	hidden = filepath.Join(filepath.Dir(string(f.dir)), "hidden")
	f.supervisorBinary = f.writeScript(fmt.Sprintf("[ -e '%s' ] && exec unshare -m sh -c 'umount -a -t cgroup,cgroup2; exec \"$@\"' sh '%s' \"$@\"\nexec '%s' \"$@\"\n", hidden, f.supervisorBinary, f.supervisorBinary))
	return hidden
}

// editLaunch modifies the launch of a task that has not started.
func (f *fixture) editLaunch(change func(*task.Launch)) {
	f.Helper()
	data, err := os.ReadFile(f.dir.TaskJSON())
	if err != nil {
		f.Fatal(err)
	}
	l, err := task.ReadLaunch(data)
	if err != nil {
		f.Fatal(err)
	}
	change(&l)
	if data, err = l.Encode(); err != nil {
		f.Fatal(err)
	}
	f.write(f.dir.TaskJSON(), string(data))
}

// A task that exceeds its disk limit fails, and the reason includes its usage.
func TestDisk(t *testing.T) {
	needs.Time(t)
	for action, end := range map[task.DiskAction]machine.TaskState{task.DiskFail: machine.Failed, task.DiskWarn: machine.Success} {
		t.Run(string(action), func(t *testing.T) {
			t.Parallel()
			spec := taskOf(shellProcess("a", addBigFileScript+`; while [ ! -e go ]; do sleep 0.01; done`))
			spec.Resources = &task.Resources{Disk: 1 << 20}
			spec.DiskAction = action
			f := newFixture(t, spec)
			f.start()
			f.waitForRecord("the disk limit is exceeded", func(r machine.Record) bool {
				o, ok := r.(machine.DiskExceeded)
				return ok && o.Used > 2<<20 && o.Allowed == 1<<20
			})
			f.write(f.sandbox("go"), "")
			if s := f.waitFinished(); s.State != end || end == machine.Failed && !strings.Contains(s.Reason, "1MB") {
				t.Errorf("got %s: %s; want %s", s.State, s.Reason, end)
			}
			u, found, err := sandbox.ReadDiskUsage(f.dir)
			if err != nil {
				t.Fatalf("ReadDiskUsage: %v", err)
			}
			if !found {
				t.Fatal("got no stored disk usage, want a measurement")
			}
			if u.Bytes < 2<<20 {
				t.Errorf("disk usage = %d bytes, want at least 2 MB", u.Bytes)
			}
		})
	}
}

// A second OOM victim also kills the other processes. A process that starts after such a kill
// and exits normally is not recorded as a victim.
func TestRepeatedOOMKills(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	requireCgroups(t, "memory")
	middle := shellProcess("middle", `while [ ! -e go ]; do sleep 0.01; done; rm go; `+load.ShellMemoryHog)
	middle.Resources = &task.Resources{RAM: 32 << 20}
	other := shellProcess("other", `while [ ! -e over ]; do sleep 0.01; done; exit 7`)
	for _, p := range []*task.Process{&middle, &other} {
		p.MaxFailures, p.MinDuration = 3, task.Duration(time.Millisecond)
	}
	spec := taskOf(middle, other)
	spec.MaxFailures, spec.OOM = 0, task.OOMGroup
	spec.Resources = &task.Resources{RAM: 512 << 20}
	f := newFixture(t, spec)
	f.start()
	for n := range 2 {
		for _, p := range []string{"middle", "other"} {
			f.waitForStart(task.RunID{Process: p, Run: n})
		}
		f.write(f.sandbox("go"), "")
		for _, p := range []string{"middle", "other"} {
			e := f.waitForExit(task.RunID{Process: p, Run: n})
			if e.Signal != 9 || e.OOM == nil {
				t.Errorf("%s exited with %+v, %+v", p, e, e.OOM)
			}
		}
	}
	f.waitForStart(task.RunID{Process: "other", Run: 2})
	f.write(f.sandbox("over"), "")
	e := f.waitForExit(task.RunID{Process: "other", Run: 2})
	if e.OOM != nil {
		t.Errorf("the run that exited by itself: OOM = %+v, want nil", e.OOM)
	}
	if e.Exit == nil {
		t.Fatalf("the run that exited by itself: got %+v, want exit status 7", e)
	}
	if *e.Exit != 7 {
		t.Errorf("the run that exited by itself: Exit = %v, want 7", *e.Exit)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

// A run is not started while the previous run's leaf is being killed, because it would be
// killed too.
func TestCgroupsOnRestart(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews)
	requireCgroups(t)
	a := shellProcess("a", `trap '' TERM; setsid sleep 1000 & echo $DEWAR_RUN > up; while :; do sleep 1000; done`)
	a.Daemon, a.MinDuration, a.StopTimeout = true, task.Duration(time.Millisecond), task.Duration(time.Millisecond)
	f := newFixture(t, taskOf(a))
	f.start()
	for n := range soak.Times(t, 10) {
		f.waitFor("the next run is up", func() bool { return fileExists(f.sandbox("up")) && f.readFile("up") == fmt.Sprintln(n) })
		f.request("/v1/process/restart", `{"process":"a"}`, http.StatusOK)
		if e := f.waitForExit(task.RunID{Process: "a", Run: n}); e.State != machine.RunKilled {
			t.Fatalf("run %d: %+v", n, e)
		}
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

// waitForStart waits until a run has started.
func (f *fixture) waitForStart(id task.RunID) {
	f.Helper()
	f.waitForRecord(id.String()+" was started", func(r machine.Record) bool {
		s, ok := r.(machine.Started)
		return ok && s.RunID == id
	})
}

// waitForExit waits for a run to exit.
func (f *fixture) waitForExit(id task.RunID) (e machine.Ended) {
	f.Helper()
	f.waitForRecord(id.String()+" has ended", func(r machine.Record) (ok bool) {
		e, ok = r.(machine.Ended)
		return ok && e.RunID == id
	})
	return e
}

// A rejected limit fails the task even if a supervisor died before recording it.
func TestCgroupsDeniedToSecondSupervisor(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	requireCgroups(t, "cpuset")
	spec := taskOf(shellProcess("a", "touch up"))
	spec.Resources = &task.Resources{CPUSet: "4000-4001"}
	f := newFixture(t, spec)
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	place, err := host.Locate(string(f.dir))
	if err != nil {
		t.Fatal(err)
	}
	g := sandbox.Cgroups{Location: place}
	if err := g.Write(f.dir); err != nil { // the dead supervisor did no more than this
		t.Fatal(err)
	}
	f.start()
	if s := f.waitFinished(); s.State != machine.Failed || !strings.Contains(s.Reason, "cpuset.cpus") {
		t.Errorf("got %s: %s; want FAILED because of cpuset.cpus", s.State, s.Reason)
	}
	if fileExists(f.sandbox("up")) {
		t.Error("the process was started anyway")
	}
	f.checkNoCgroups()
}

// If the shim of a paused task dies, with or without the supervisor, the task's processes are
// still killed. On v1, a kill does not reach frozen processes.
func TestPausedWithoutShim(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	requireCgroups(t)
	for _, both := range []bool{false, true} {
		t.Run(fmt.Sprint("supervisor too: ", both), func(t *testing.T) {
			f := newFixture(t, taskOf(shellProcess("a", "touch up; while :; do sleep 0.01; done")))
			f.start()
			f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
			f.request("/v1/pause", `{}`, http.StatusOK)
			if both {
				f.kill(f.lockHolder(f.dir.Lock()))
			}
			f.kill(f.lockHolder(f.dir.ShimLock()))
			if both {
				f.start()
			}
			f.waitForRecord("the run is lost", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.State == machine.RunLost })
			f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
			f.waitFinished()
			f.checkNoCgroups()
		})
	}
}
