package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/soak"
)

// needGroups skips a test if tasks cannot have control groups here, or not with these
// controllers.
func needGroups(t testing.TB, controllers ...string) {
	t.Helper()
	host, err := cgroup.Look()
	if err != nil {
		t.Fatal(err)
	}
	aside.Do(func() { stepAside(t, host) })
	if host.Mode == cgroup.None {
		t.Skip(needs.Prefix + "control groups: " + host.Why)
	}
	for _, c := range controllers {
		if !host.Controllers[c].Usable {
			t.Skip(needs.Prefix + "the controller " + c + ": " + host.Controllers[c].Why)
		}
	}
}

var (
	aside sync.Once
	home  *cgroup.Tree // the control groups that we have moved into; nil: that was not necessary
)

// stepAside moves the test process out of a v2 group that has to hand controllers down,
// for as long as the tests run. The program that made that group for the tests removes
// it.
func stepAside(t testing.TB, host cgroup.Host) {
	t.Helper()
	if others, err := host.ForeignProcs(); err != nil || len(others) == 0 {
		return // or our group is the root
	}
	place, err := host.Place("the tests")
	if err != nil {
		t.Fatal(err)
	}
	home = cgroup.Open(place)
	if err := home.Make(os.Getpid()); err != nil {
		t.Fatal(err)
	}
}

// tree returns the task's control groups.
func (w *world) tree() *cgroup.Tree {
	w.Helper()
	g, found, err := sandbox.ReadGroups(w.dir)
	if err != nil || !found || !g.Used() {
		w.Fatalf("the task has no groups: %+v, %v", g, err)
	}
	return cgroup.Open(g.Place)
}

// removeGroups removes the control groups that killed supervisors have left.
func (w *world) removeGroups() {
	g, found, err := sandbox.ReadGroups(w.dir)
	if err != nil || !found || !g.Used() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	tree := cgroup.Open(g.Place)
	for _, group := range []cgroup.Group{tree.Task(), tree.Checks()} {
		if err := group.Kill(ctx); err != nil {
			w.Error(err)
		}
	}
	if home != nil { // a supervisor that ran in the test process has moved it into its task's groups
		if err := home.MoveToCtl(os.Getpid()); err != nil {
			w.Error(err)
		}
	}
	if err := tree.Remove(ctx); err != nil {
		w.Error(err)
	}
}

// noGroups reports an error for each directory of the task's control groups that still
// exists. It first waits for the shims to end, because on v2 they are in one of these
// groups.
func (w *world) noGroups() {
	w.Helper()
	for _, reaped := range w.reaped {
		select {
		case <-reaped:
		case <-time.After(patience):
			w.Fatal("a shim of the task does not end")
		}
	}
	place := w.tree().Place()
	if place.Mode == cgroup.V2 { // where ctl/ may outlive the processes in it: see launch.RemoveGroups
		w.removeGroups()
	}
	dirs := []string{place.Unified}
	for _, dir := range place.V1 {
		dirs = append(dirs, dir)
	}
	for _, dir := range dirs {
		if _, err := os.Lstat(dir); dir != "" && !errors.Is(err, os.ErrNotExist) {
			w.Errorf("%s is there: %v", dir, err)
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

// Every process is in a leaf of its own, shim and supervisor are in none of these, and
// no control group is left when the task is over.
func TestGroups(t *testing.T) {
	needGroups(t)
	w := newWorld(t, tasks(sh("a", "touch up; exec sleep 1000"), sh("tasks ✓ cgroup.procs", "sleep 1000"), sh("checks", "sleep 1000")))
	w.start()
	for _, p := range []string{"a", "tasks ✓ cgroup.procs", "checks"} {
		w.untilStarted(p)
		last := w.last(p)
		pids, err := w.tree().Process(p).Procs()
		if err != nil || !contains(pids, last.Pid) {
			t.Errorf("%s has pid %d and its group %v, %v", p, last.Pid, pids, err)
		}
	}
	task, err := w.tree().Task().Procs()
	if err != nil || contains(task, w.holder(w.dir.ShimLock())) || contains(task, w.holder(w.dir.Lock())) {
		t.Errorf("the task's group has %v, %v", task, err)
	}
	ctl, err := w.tree().Ctl().Procs()
	if w.tree().Place().Mode == cgroup.V2 && (err != nil || !contains(ctl, w.holder(w.dir.ShimLock())) || !contains(ctl, w.holder(w.dir.Lock()))) {
		t.Errorf("ctl has %v, %v", ctl, err)
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	w.noGroups()
}

// last returns the latest run of a process.
func (w *world) last(process string) machine.Run {
	w.Helper()
	for _, p := range w.state().Processes {
		if p.Name == process && p.Last() != nil {
			return *p.Last()
		}
	}
	w.Fatalf("%s has not run", process)
	return machine.Run{}
}

// A process that has left its session, its environment and its parent still belongs to
// the task: after the shim's death it is gone before the run is recorded as lost.
func TestGroupsOutliveTheShim(t *testing.T) {
	needGroups(t)
	w := newWorld(t, tasks(sh("a", `env -i setsid sh -c 'sleep 1000 & echo $! > pid; exec sleep 1000' & while [ ! -s pid ]; do sleep 0.01; done; touch up; exec sleep 1000`)))
	w.start()
	w.until("it is up", func() bool { return fileExists(w.sandbox("up")) })
	pid, err := strconv.Atoi(strings.TrimSpace(w.text("pid")))
	if err != nil {
		t.Fatal(err)
	}
	w.kill(w.holder(w.dir.Lock()))
	w.kill(w.holder(w.dir.ShimLock()))
	w.start()
	w.untilRecord("it is lost", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.State == machine.RunLost })
	if s, err := shim.ReadStat(pid); err == nil && !s.Dead() {
		t.Errorf("the run is lost, and %+v lives", s)
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	w.noGroups()
}

// The leaf of a run that has begun stays as it is, even if it is empty: on v1 a new
// supervisor may come while the main process is about to enter it.
func TestGroupsAreKeptForWhoIsComing(t *testing.T) {
	needGroups(t)
	w := newWorld(t, tasks(sh("a", "exec sleep 1000")))
	w.start()
	w.untilStarted("a")
	leaf, elsewhere := w.tree().Process("a"), w.tree().Process("elsewhere")
	if err := elsewhere.Make(); err != nil {
		t.Fatal(err)
	}
	for _, file := range entries(elsewhere) {
		w.write(file, strconv.Itoa(w.last("a").Pid))
	}
	before := inodes(t, leaf)
	w.kill(w.holder(w.dir.Lock()))
	w.ask("/v1/status", "", 200) // answered by the next supervisor
	if after := inodes(t, leaf); !slices.Equal(before, after) {
		t.Errorf("the group's directories were %v, and are %v", before, after)
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	w.noGroups()
}

// A supervisor may die just after it has killed the leaf of a run whose shim is dead.
// The next run is then born into another leaf.
func TestGroupsOfLostRuns(t *testing.T) {
	needs.Unified(t)
	needGroups(t)
	w := newWorld(t, tasks(sh("a", "exec sleep 1000")))
	w.start()
	w.untilStarted("a")
	leaf, _ := w.tree().Process("a").Entry()
	brain := w.holder(w.dir.Lock())
	if err := syscall.Kill(brain, syscall.SIGSTOP); err != nil { // so that the shim starts no other
		t.Fatal(err)
	}
	w.kill(w.holder(w.dir.ShimLock()))
	w.kill(brain)
	w.write(leaf+"/cgroup.kill", "1")
	w.start()
	w.untilRecord("the next run has ended or begun", func(r machine.Record) bool {
		if e, ok := r.(machine.Ended); ok && e.Run == 1 {
			t.Fatalf("the next run is %s: %s", e.State, e.Reason)
		}
		s, ok := r.(machine.Started)
		return ok && s.Run == 1
	})
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	w.noGroups()
}

// entries returns the files to which a PID is written to move a process into a group.
func entries(g cgroup.Group) []string {
	unified, files := g.Entry()
	if unified != "" {
		files = append(files, unified+"/cgroup.procs")
	}
	return files
}

func inodes(t testing.TB, g cgroup.Group) (all []uint64) {
	t.Helper()
	for _, file := range entries(g) {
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

func TestGroupsPids(t *testing.T) {
	needGroups(t, "pids")
	p := sh("bomb", `exec sh -c 'n=0; while [ $n -lt 60 ]; do sleep 1000 & n=$((n+1)); done; echo $n'`)
	p.Resources = &task.Resources{Pids: 20}
	w := newWorld(t, tasks(p))
	w.start()
	if s := w.finished(); s.State != machine.Failed {
		t.Errorf("%s: %s", s.State, s.Reason)
	}
	if last := w.last("bomb"); !strings.Contains(last.Tail, "fork") && !strings.Contains(last.Tail, "esource") {
		t.Errorf("%+v", last)
	}
	w.noGroups()
}

// hog is a command line that uses more and more memory.
const hog = `x=0123456789abcdef; while :; do x=$x$x; done`

func TestGroupsOutOfMemory(t *testing.T) {
	needGroups(t, "memory")
	const limit = 32 << 20
	for name, c := range map[string]struct {
		oom        task.OOM
		own, whole task.Size
		level      machine.Level
		others     machine.RunState
		end        machine.TaskState
	}{
		"process":          {task.OOMProcess, limit, 0, machine.LevelProcess, machine.Running, machine.Active},
		"process, task's":  {task.OOMProcess, 0, limit, machine.LevelTask, machine.Running, machine.Active},
		"group":            {task.OOMGroup, limit, 0, machine.LevelProcess, machine.RunFailed, machine.Active},
		"group, task's":    {task.OOMGroup, 0, limit, machine.LevelTask, machine.RunFailed, machine.Active},
		"task, process' s": {task.OOMTask, limit, 0, machine.LevelProcess, machine.RunFailed, machine.Failed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			middle := sh("middle", `while [ ! -e go ]; do sleep 0.01; done; `+hog)
			if c.own > 0 {
				middle.Resources = &task.Resources{RAM: c.own}
			}
			spec := tasks(sh("first", "exec sleep 1000"), middle, sh("last", "exec sleep 1000"))
			spec.MaxFailures, spec.OOM = 0, c.oom
			if c.whole > 0 {
				spec.Resources = &task.Resources{RAM: c.whole}
			}
			w := newWorld(t, spec)
			w.start()
			for _, p := range []string{"first", "middle", "last"} {
				w.untilStarted(p)
			}
			brain := w.holder(w.dir.Lock())
			w.write(w.sandbox("go"), "")
			w.untilRecord("middle has ended", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.Process == "middle" })
			run := w.last("middle")
			if run.OOM == nil || run.OOM.Limit != c.level || run.OOM.Bytes != limit || run.State != machine.RunFailed {
				t.Errorf("middle: %+v %+v", run, run.OOM)
			}
			if c.others == machine.RunFailed {
				for _, p := range []string{"first", "last"} {
					w.untilRecord(p+" has ended", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.Process == p })
				}
			}
			for _, p := range []string{"first", "last"} {
				// With oom=task the cleaning may come before the kernel's kill.
				if s := w.last(p).State; s != c.others && !(c.oom == task.OOMTask && s == machine.RunKilled) {
					t.Errorf("%s is %s, want %s", p, s, c.others)
				}
			}
			if c.others == machine.Running {
				if now := w.holder(w.dir.Lock()); now != brain {
					t.Errorf("the brain was the victim")
				}
				w.ask("/v1/kill", `{"grace":0}`, 200)
			}
			s := w.finished()
			if c.end == machine.Failed && (s.State != c.end || !strings.Contains(s.Reason, "out of memory")) {
				t.Errorf("%s: %s", s.State, s.Reason)
			}
			w.noGroups()
		})
	}
}

// If the kernel refuses a limit, the task fails before it begins, and the reason has
// the file, the value and the errno.
func TestGroupsDenied(t *testing.T) {
	needGroups(t, "cpuset")
	spec := tasks(sh("a", "touch up"))
	spec.Resources = &task.Resources{CPUSet: "4000-4001"}
	w := newWorld(t, spec)
	w.start()
	s := w.finished()
	if s.State != machine.Failed || !strings.Contains(s.Reason, "cpuset.cpus") || !strings.Contains(s.Reason, "4000-4001") {
		t.Errorf("%s: %s", s.State, s.Reason)
	}
	if fileExists(w.sandbox("up")) {
		t.Error("it was started all the same")
	}
	w.noGroups()
}

// Limits can be changed while the task runs, and stay in force when supervisors die.
func TestGroupsResize(t *testing.T) {
	needGroups(t, "memory", "pids")
	p := sh("a", "touch up; exec sleep 1000")
	p.Resources = &task.Resources{RAM: 64 << 20}
	w := newWorld(t, tasks(p))
	w.start()
	w.until("it is up", func() bool { return fileExists(w.sandbox("up")) })
	limits := func() string {
		t.Helper()
		u, err := w.tree().Process("a").Usage()
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(u.MemoryLimit>>20, u.PidsLimit)
	}
	w.ask("/v1/resize", `{"process":"a","limits":{"ram":"128MB","pids":77}}`, 200)
	if got := limits(); got != "128 77" {
		t.Errorf("limits %s", got)
	}
	if said := w.ask("/v1/resize", `{"process":"a","limits":{"ram":"4KB"}}`, 409); !strings.Contains(said, "ram") {
		t.Errorf("refused: %s", said)
	}
	if got := limits(); got != "128 77" {
		t.Errorf("after a refusal: limits %s", got)
	}
	w.ask("/v1/resize", `{"process":"nobody","limits":{"pids":3}}`, 409)
	w.kill(w.holder(w.dir.Lock()))
	w.ask("/v1/resize", `{"limits":{"pids":99}}`, 200)
	if got := limits(); got != "128 77" {
		t.Errorf("after a brain's death: limits %s", got)
	}
	if s := w.state(); s.Resized["a"].Pids != 77 || s.Resized[""].Pids != 99 {
		t.Errorf("the journal has %+v", s.Resized)
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
}

// A pause stops everything, lasts when a supervisor dies, and ends with a kill.
func TestGroupsPause(t *testing.T) {
	needGroups(t)
	w := newWorld(t, tasks(sh("a", `while :; do echo x >> ticks; sleep 0.01; done`)))
	w.start()
	w.until("it ticks", func() bool { return len(w.text("ticks")) > 4 })
	w.ask("/v1/pause", `{}`, 200)
	w.ask("/v1/pause", `{}`, 409)
	stands := func() {
		t.Helper()
		frozen, err := w.tree().Task().Frozen()
		before := len(w.text("ticks"))
		if err != nil || !frozen || len(w.text("ticks")) != before {
			t.Errorf("frozen %v, %v", frozen, err)
		}
	}
	stands()
	w.kill(w.holder(w.dir.Lock()))
	w.ask("/v1/process/restart", `{"process":"a"}`, 409)
	stands()
	w.ask("/v1/unpause", `{}`, 200)
	at := len(w.text("ticks"))
	w.until("it ticks again", func() bool { return len(w.text("ticks")) > at })
	w.ask("/v1/pause", `{}`, 200)
	w.ask("/v1/kill", `{"grace":"30s"}`, 200)
	if s := w.finished(); s.State != machine.Killed {
		t.Errorf("%s: %s", s.State, s.Reason)
	}
	if run := w.last("a"); run.Signal != int(syscall.SIGTERM) {
		t.Errorf("it did not get its TERM: %+v", run)
	}
	w.noGroups()
}

// Without control groups limits are not enforced, and the task's directory says so.
func TestNoGroups(t *testing.T) {
	w := newWorld(t, tasks(sh("a", "exec sleep 1000")))
	w.relaunch(func(l *task.Launch) { l.Groups, l.GroupsWhy = task.NoGroups, "nobody wanted any" })
	w.start()
	w.untilStarted("a")
	if said := w.ask("/v1/resize", `{"process":"a","limits":{"pids":3}}`, 409); !strings.Contains(said, "without control groups") {
		t.Error(said)
	}
	w.ask("/v1/pause", `{}`, 409)
	if g, found, err := sandbox.ReadGroups(w.dir); err != nil || !found || g.Used() || g.Why != "nobody wanted any" {
		t.Errorf("%+v, %v, %v", g, found, err)
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
}

// If a task has had control groups and there are none any more, it is not started
// without them, and so without its limits.
func TestNoGroupsAnyMore(t *testing.T) {
	needGroups(t)
	needs.Root(t)
	w := newWorld(t, tasks(sh("a", "exec sleep 1000")))
	hidden := w.hideGroups()
	w.start()
	w.untilStarted("a")
	w.write(hidden, "")
	w.kill(w.holder(w.dir.Lock()))
	w.ask("/v1/process/restart", `{"process":"a"}`, 200)
	if e := w.ended(task.RunID{Process: "a", Run: 1}); !strings.Contains(e.Reason, "no control groups can be used here") {
		t.Errorf("it was started again: %+v", e)
	}
	w.remove(hidden)
	w.finished()
}

// hideGroups makes control groups invisible to supervisors while the file hidden exists
// beside the task's directory.
func (w *world) hideGroups() (hidden string) {
	hidden = filepath.Join(filepath.Dir(string(w.dir)), "hidden")
	w.brain = w.script(fmt.Sprintf("[ -e '%s' ] && exec unshare -m sh -c 'umount -a -t cgroup,cgroup2; exec \"$@\"' sh '%s' \"$@\"\nexec '%s' \"$@\"\n", hidden, w.brain, w.brain))
	return hidden
}

// relaunch changes the launch of a task that was not started yet.
func (w *world) relaunch(change func(*task.Launch)) {
	w.Helper()
	data, err := os.ReadFile(w.dir.TaskJSON())
	if err != nil {
		w.Fatal(err)
	}
	l, err := task.ReadLaunch(data)
	if err != nil {
		w.Fatal(err)
	}
	change(&l)
	if data, err = l.Encode(); err != nil {
		w.Fatal(err)
	}
	w.write(w.dir.TaskJSON(), string(data))
}

// A task that uses more disk space than it may fails, and the reason says how much it
// was.
func TestDisk(t *testing.T) {
	for action, end := range map[task.DiskAction]machine.TaskState{task.DiskFail: machine.Failed, task.DiskWarn: machine.Success} {
		t.Run(string(action), func(t *testing.T) {
			t.Parallel()
			spec := tasks(sh("a", `head -c 3000000 /dev/zero > big; while [ ! -e go ]; do sleep 0.01; done`))
			spec.Resources = &task.Resources{Disk: 1 << 20}
			spec.DiskAction = action
			w := newWorld(t, spec)
			w.start()
			w.untilRecord("it is over", func(r machine.Record) bool {
				o, ok := r.(machine.OverDisk)
				return ok && o.Used > 2<<20 && o.Allowed == 1<<20
			})
			w.write(w.sandbox("go"), "")
			if s := w.finished(); s.State != end || end == machine.Failed && !strings.Contains(s.Reason, "1MB") {
				t.Errorf("%s: %s", s.State, s.Reason)
			}
			if u, found, err := sandbox.ReadDiskUsage(w.dir); err != nil || !found || u.Bytes < 2<<20 {
				t.Errorf("shown: %+v, %v, %v", u, found, err)
			}
		})
	}
}

// The other processes die with a second victim, too. A process that was started after
// such a kill and ends by itself is not recorded as a victim.
func TestGroupsOutOfMemoryTwice(t *testing.T) {
	needGroups(t, "memory")
	middle := sh("middle", `while [ ! -e go ]; do sleep 0.01; done; rm go; `+hog)
	middle.Resources = &task.Resources{RAM: 32 << 20}
	other := sh("other", `while [ ! -e over ]; do sleep 0.01; done; exit 7`)
	for _, p := range []*task.Process{&middle, &other} {
		p.MaxFailures, p.MinDuration = 3, task.Duration(time.Millisecond)
	}
	spec := tasks(middle, other)
	spec.MaxFailures, spec.OOM = 0, task.OOMGroup
	spec.Resources = &task.Resources{RAM: 512 << 20}
	w := newWorld(t, spec)
	w.start()
	for n := range 2 {
		for _, p := range []string{"middle", "other"} {
			w.begun(task.RunID{Process: p, Run: n})
		}
		w.write(w.sandbox("go"), "")
		for _, p := range []string{"middle", "other"} {
			e := w.ended(task.RunID{Process: p, Run: n})
			if e.Signal != 9 || e.OOM == nil {
				t.Errorf("%s has ended with %+v, %+v", p, e, e.OOM)
			}
		}
	}
	w.begun(task.RunID{Process: "other", Run: 2})
	w.write(w.sandbox("over"), "")
	if e := w.ended(task.RunID{Process: "other", Run: 2}); e.Exit == nil || *e.Exit != 7 || e.OOM != nil {
		t.Errorf("who ended by itself: %+v, %+v", e, e.OOM)
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	w.noGroups()
}

// A run is not started while the leaf of the run before it is being killed, because it
// would be killed as well.
func TestGroupsRestart(t *testing.T) {
	needGroups(t)
	a := sh("a", `trap '' TERM; setsid sleep 1000 & echo $DEWAR_RUN > up; while :; do sleep 1000; done`)
	a.Daemon, a.MinDuration, a.StopTimeout = true, task.Duration(time.Millisecond), task.Duration(time.Millisecond)
	w := newWorld(t, tasks(a))
	w.start()
	for n := range soak.Times(t, 10) {
		w.until("the next is up", func() bool { return fileExists(w.sandbox("up")) && w.text("up") == fmt.Sprintln(n) })
		w.ask("/v1/process/restart", `{"process":"a"}`, 200)
		if e := w.ended(task.RunID{Process: "a", Run: n}); e.State != machine.RunKilled {
			t.Fatalf("run %d: %+v", n, e)
		}
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	w.noGroups()
}

// A daemon in a session of its own has one signal and the time of the run that it comes
// from, and the next run begins when it is gone; one that is deaf is killed after a stop,
// too.
func TestStopOfDaemons(t *testing.T) {
	for _, to := range []task.StopTo{task.StopGroup, task.StopMain} {
		t.Run(string(to), func(t *testing.T) {
			a := sh("a", `echo begun >> told
				setsid sh -c 'trap "echo asked >> told; sleep 1; echo saved >> told; exit" TERM; echo up >> told; while :; do sleep 0.01; done' & wait`)
			a.Daemon, a.StopTimeout, a.StopTo = true, task.Duration(30*time.Second), to
			b := sh("b", `setsid sh -c 'trap "" TERM; echo up > deaf; while :; do sleep 0.01; done' & wait`)
			b.Daemon, b.StopTimeout, b.StopTo = true, task.Duration(time.Second), to
			w := newWorld(t, tasks(a, b))
			w.start()
			w.until("both are up", func() bool { return w.text("told") == "begun\nup\n" && fileExists(w.sandbox("deaf")) })
			w.ask("/v1/process/restart", `{"process":"a"}`, 200)
			w.ask("/v1/process/stop", `{"process":"b"}`, 200)
			w.until("a is up again", func() bool { return strings.Count(w.text("told"), "up\n") == 2 })
			if got := w.text("told"); got != "begun\nup\nasked\nsaved\nbegun\nup\n" {
				t.Errorf("told %q", got)
			}
			w.untilRecord("nothing is left of b", func(r machine.Record) bool { e, ok := r.(machine.Emptied); return ok && e.Process == "b" })
			w.ask("/v1/kill", `{"grace":0}`, 200)
			w.finished()
		})
	}
}

// begun waits until a run has been started.
func (w *world) begun(id task.RunID) {
	w.Helper()
	w.untilRecord(id.String()+" was started", func(r machine.Record) bool {
		s, ok := r.(machine.Started)
		return ok && s.RunID == id
	})
}

// ended waits for a run's end.
func (w *world) ended(id task.RunID) (e machine.Ended) {
	w.Helper()
	w.untilRecord(id.String()+" has ended", func(r machine.Record) (ok bool) {
		e, ok = r.(machine.Ended)
		return ok && e.RunID == id
	})
	return e
}

// If a limit is refused, the task fails even if a supervisor died before it could
// record that.
func TestGroupsDeniedToASecondSupervisor(t *testing.T) {
	needGroups(t, "cpuset")
	spec := tasks(sh("a", "touch up"))
	spec.Resources = &task.Resources{CPUSet: "4000-4001"}
	w := newWorld(t, spec)
	host, err := cgroup.Look()
	if err != nil {
		t.Fatal(err)
	}
	place, err := host.Place(string(w.dir))
	if err != nil {
		t.Fatal(err)
	}
	g := sandbox.Groups{Place: place}
	if err := g.Write(w.dir); err != nil { // the dead supervisor did no more than this
		t.Fatal(err)
	}
	w.start()
	if s := w.finished(); s.State != machine.Failed || !strings.Contains(s.Reason, "cpuset.cpus") {
		t.Errorf("%s: %s", s.State, s.Reason)
	}
	if fileExists(w.sandbox("up")) {
		t.Error("it was started all the same")
	}
	w.noGroups()
}

// If the shim of a paused task dies, with or without the supervisor, the task's
// processes still end. On v1 a kill does not reach frozen processes.
func TestGroupsPausedWithoutShim(t *testing.T) {
	needGroups(t)
	for _, both := range []bool{false, true} {
		t.Run(fmt.Sprint("brain too: ", both), func(t *testing.T) {
			w := newWorld(t, tasks(sh("a", "touch up; while :; do sleep 0.01; done")))
			w.start()
			w.until("it is up", func() bool { return fileExists(w.sandbox("up")) })
			w.ask("/v1/pause", `{}`, 200)
			if both {
				w.kill(w.holder(w.dir.Lock()))
			}
			w.kill(w.holder(w.dir.ShimLock()))
			if both {
				w.start()
			}
			w.untilRecord("it is lost", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.State == machine.RunLost })
			w.ask("/v1/kill", `{"grace":0}`, 200)
			w.finished()
			w.noGroups()
		})
	}
}
