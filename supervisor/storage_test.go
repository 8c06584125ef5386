package supervisor

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// testVolume is the directory behind the storage "data" of several tasks.
type testVolume struct {
	*testing.T
	path string
}

func newTestVolume(t *testing.T) testVolume {
	v := testVolume{t, filepath.Join(t.TempDir(), "volume")}
	if err := os.Mkdir(v.path, 0o700); err != nil {
		t.Fatal(err)
	}
	return v
}

// newTask returns a task with the volume, as an agent and an executor prepare it.
func (v testVolume) newTask(processes ...task.Process) *fixture {
	spec := taskOf(processes...)
	spec.Storage = []task.Storage{{Name: "data", Size: 1 << 20}}
	f := newFixture(v.T, spec, "DEWAR_SHUTDOWN_PATIENCE=2s")
	if err := os.Symlink(v.path, filepath.Join(string(f.dir), spec.Storage[0].ContainerPath())); err != nil {
		v.Fatal(err)
	}
	f.editLaunch(func(l *task.Launch) {
		l.StrictStorage = true
		if err := sandbox.AttachStorage(f.dir, l); err != nil {
			v.Fatal(err)
		}
	})
	return f
}

// startWriter starts a task, and waits until its process db has written "up" to the log.
func (v testVolume) startWriter(f *fixture) {
	before := v.log()
	f.start()
	f.waitStarted("db")
	f.waitFor("db has written to the volume", func() bool { return v.log() == strings.TrimSpace(before+" up") })
}

// readPid returns the pid that a process has written to a file in the sandbox.
func (f *fixture) readPid(name string) int {
	pid, err := strconv.Atoi(strings.TrimSpace(f.readFile(name)))
	if err != nil {
		f.Fatal(err)
	}
	return pid
}

// inChild returns a process db that runs a script in a child, which survives the shim.
func inChild(script string) task.Process {
	return shellProcess("db", "(echo $BASHPID >child; "+script+") 2>/dev/null & wait")
}

// log returns the lines that the tasks have appended to data/log, joined by spaces.
func (v testVolume) log() string {
	data, _ := os.ReadFile(filepath.Join(v.path, "log")) // empty until a task has written it
	return strings.Join(strings.Fields(string(data)), " ")
}

func (v testVolume) checkLog(want string) {
	v.Helper()
	if got := v.log(); got != want {
		v.Errorf("the tasks wrote %q, want %q", got, want)
	}
}

// killDaemons kills the shim and the supervisor together, so that neither replaces the other.
func (f *fixture) killDaemons() {
	pids := []int{f.lockHolder(f.dir.Lock()), f.lockHolder(f.dir.ShimLock())}
	for _, pid := range pids {
		if err := unix.Kill(pid, unix.SIGSTOP); err != nil {
			f.Fatal(err)
		}
	}
	for _, pid := range pids {
		f.kill(pid)
	}
}

func (f *fixture) waitForReason(want string) {
	f.Helper()
	f.waitFor("the task is not ready because of "+want, func() bool {
		return strings.Contains(f.machine().Health().At(proc.BootTime()).Reason, want)
	})
}

// slowWriter takes a while to stop, and only its own stop signal makes it write "down".
func slowWriter() task.Process {
	p := inChild(`trap 'sleep 0.5; echo down >>data/log; exit' USR1; echo up >>data/log; while :; do sleep 0.1; done`)
	p.StopSignal = "USR1"
	p.StopTimeout = task.Duration(20 * time.Second)
	return p
}

func nextWriter() task.Process { return shellProcess("db", "echo next >>data/log") }

func TestPreviousHolderIsStopped(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews)
	for name, tc := range map[string]struct {
		cgroups bool
		disturb func(*fixture)
	}{
		"supervised":           {false, func(*fixture) {}},
		"restarted supervisor": {false, func(f *fixture) { f.killLockHolder(f.dir.Lock()) }},
		"hung supervisor":      {false, func(f *fixture) { unix.Kill(f.lockHolder(f.dir.Lock()), unix.SIGSTOP) }},
		"unsupervised":         {true, (*fixture).killDaemons},
		"paused and unsupervised": {true, func(f *fixture) {
			f.request("/v1/pause", `{}`, http.StatusOK)
			f.killDaemons()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if tc.cgroups {
				requireCgroups(t)
			}
			t.Parallel()
			v := newTestVolume(t)
			old, next := v.newTask(slowWriter()), v.newTask(nextWriter())
			v.startWriter(old)
			pid := old.lastRun("db").Pid
			if tc.cgroups {
				pid = old.readPid("child")
			}
			tc.disturb(old)
			next.start()
			if s := next.waitFinished(); s.State != machine.Success {
				t.Errorf("the next task is %s: %s", s.State, s.Reason)
			}
			v.checkLog("up down next")
			want := fmt.Sprintf("storage data is in use by bash (pid %d) of task %s, which is being stopped", pid, old.id)
			next.waitForRecord(want, func(r machine.Record) bool { return r == machine.StorageWaiting{Reason: want} })
			if left, _ := filepath.Glob(filepath.Dir(v.path) + "/.*"); len(left) > 0 {
				t.Errorf("the claim was not removed: %q", left)
			}
		})
	}
}

// An agent deletes the directories of tasks that it has forgotten.
func TestHolderWithoutDirectoryIsKilled(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews)
	requireCgroups(t)
	t.Parallel()
	v := newTestVolume(t)
	p := inChild(`exec 3>>data/log; trap 'echo signaled >&3' TERM; echo up >&3; while :; do sleep 0.1; done`)
	p.StopTimeout = task.Duration(3 * time.Second)
	old, next := v.newTask(p), v.newTask(nextWriter())
	v.startWriter(old)
	child, err := proc.ReadStat(old.readPid("child"))
	if err != nil {
		t.Fatal(err)
	}
	old.killDaemons()
	if err := os.Rename(string(old.dir), string(old.dir)+".gone"); err != nil {
		t.Fatal(err)
	}
	defer os.Rename(string(old.dir)+".gone", string(old.dir)) // for the fixture's cleanup
	next.start()
	next.waitFinished()
	v.checkLog("up signaled next")
	if proc.Alive(child.Pid, child.Start) {
		t.Error("the old process is still running")
	}
}

func TestHolderWithoutCgroupsIsAwaited(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	v := newTestVolume(t)
	// Only its open file identifies the daemon.
	old := v.newTask(inChild(`(setsid env -i sleep 100 >>data/log & echo $! >daemon); echo up >>data/log; exec sleep 100`))
	old.editLaunch(func(l *task.Launch) { l.Groups = task.CgroupsNone })
	v.startWriter(old)
	pid, daemon := old.readPid("child"), old.readPid("daemon")
	old.killDaemons()

	final := shellProcess("backup", "echo final >>data/log")
	final.Final = true
	killed := v.newTask(nextWriter(), final)
	killed.start()
	killed.waitForReason(fmt.Sprintf("(pid %d) of task %s, which has no supervisor and no cgroup", pid, old.id))
	killed.request("/v1/kill", `{"grace":"1h"}`, http.StatusOK)
	if s := killed.waitFinished(); !strings.Contains(s.Reason, "the final processes were skipped") {
		t.Errorf("the waiting task is %s: %s", s.State, s.Reason)
	}

	next := v.newTask(nextWriter())
	next.start()
	next.waitForReason(fmt.Sprintf("(pid %d)", pid))
	next.killLockHolder(next.dir.Lock())
	old.kill(pid)
	next.waitForReason(fmt.Sprintf("(pid %d)", daemon))
	v.checkLog("up")
	old.kill(daemon)
	next.waitFinished()
	v.checkLog("up next")
}

// A task without a claim, as of release ae750d33, may already run next to its successor. When its
// supervisor is replaced, it must not take the volume back.
func TestOlderTaskYields(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	v := newTestVolume(t)
	old, next := v.newTask(slowWriter()), v.newTask(slowWriter())
	v.startWriter(old)
	for _, suffix := range []string{"claim", "lock"} {
		old.remove(filepath.Dir(v.path) + "/.volume." + suffix)
	}
	shim, err := proc.ReadStat(old.lockHolder(old.dir.ShimLock()))
	if err != nil {
		t.Fatal(err)
	}
	old.waitFor("a later clock tick", func() bool { return uint64(proc.BootTime()/1e7) > shim.Start+1 })
	v.startWriter(next)
	old.killLockHolder(old.dir.Lock())
	if s := old.waitFinished(); s.State != machine.Killed || !strings.Contains(s.Reason, next.id+", which is newer") {
		t.Errorf("the older task is %s: %s", s.State, s.Reason)
	}
	v.checkLog("up up down")
	if s := next.state(); s.Kill != nil {
		t.Errorf("the newer task was killed: %+v", s.Kill)
	}
}

func TestStorageLink(t *testing.T) {
	needs.Time(t)
	const replace = "rm data; mkdir -p data; echo stray >data/log"
	for name, tc := range map[string]struct {
		first, second string
		released      bool // launched by ae750d33
		want          machine.TaskState
		log           string
	}{
		"replaced":                {first: replace, second: "echo second >>data/log", want: machine.Failed},
		"replaced by the last":    {first: "true", second: replace, want: machine.Failed},
		"replaced while running":  {first: replace + "; exec sleep 1000", second: "true", want: machine.Failed},
		"linked elsewhere":        {first: "mkdir other; ln -sfn other data; echo stray >data/log", second: "true", want: machine.Failed},
		"replaced in an old task": {first: replace, second: "true", released: true, want: machine.Success},
		"removed":                 {first: "rm data", second: "echo second >>data/log", want: machine.Success, log: "second"},
		"removed while running":   {first: "rm data; until echo first >>data/log; do sleep 0.1; done", second: "true", want: machine.Success, log: "first"},
		"linked to the variable":  {first: `ln -sfn "$DEWAR_STORAGE_DATA" data`, second: "echo second >>data/log", want: machine.Success, log: "second"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newTestVolume(t)
			second := shellProcess("second", tc.second)
			second.After = []task.Edge{{Process: "first", When: task.WhenSuccess}}
			f := v.newTask(shellProcess("first", tc.first), second)
			f.editLaunch(func(l *task.Launch) { l.StrictStorage = !tc.released })
			f.start()
			s := f.waitFinished()
			if s.State != tc.want {
				t.Errorf("the task is %s, want %s: %s", s.State, tc.want, s.Reason)
			}
			v.checkLog(tc.log)
			named := strings.Contains(s.Reason, f.sandbox("data")) && strings.Contains(s.Reason, v.path)
			if detached := tc.log == ""; named != detached || detached && f.readFile("data/log") != "stray\n" {
				t.Errorf("the reason is %q, and data/log has %q", s.Reason, f.readFile("data/log"))
			}
		})
	}
}
