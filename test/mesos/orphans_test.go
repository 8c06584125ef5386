package mesos

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// survivorScript runs in a child, which outlives a shim. It logs each SIGUSR1, and exits after
// the first one as soon as the file "release" exists.
const survivorScript = `cd %s; (
	trap 'echo signaled >>log; stopping=1' USR1
	echo $BASHPID >pid
	until [ "$stopping" ] && [ -e release ]; do sleep 0.05; done; echo exited >>log
) >/dev/null 2>&1 & wait`

// survivor is a task on an agent with the posix launcher, and its child.
type survivor struct {
	f     *fixture
	id    string
	dir   task.Dir
	files string // the child's working directory
	child proc.Stat
}

// taskWithPort returns a task that has a fixed port.
func (f *fixture) taskWithPort(id string, port int, p task.Process) mesos.TaskInfo {
	info := f.task(id, p)
	info.Discovery = &mesos.DiscoveryInfo{Ports: &mesos.Ports{Ports: []mesos.Port{{Name: new("http"), Number: uint32(port)}}}}
	return info
}

func (f *fixture) startSurvivor(id string, port int, stopTimeout time.Duration) *survivor {
	f.t.Helper()
	s := &survivor{f: f, id: id, files: f.t.TempDir()}
	p := process("server", fmt.Sprintf(survivorScript, s.files))
	p.StopSignal = "USR1"
	p.StopTimeout = task.Duration(stopTimeout)
	f.launch(f.taskWithPort(id, port, p))
	f.waitForState(id, mesos.TASK_RUNNING, wait.DefaultTimeout)
	var pid int
	wait.Until(f.t, "the child to start", func() bool { _, err := fmt.Sscan(s.read("pid"), &pid); return err == nil })
	var err error
	if s.child, err = proc.ReadStat(pid); err != nil {
		f.t.Fatal(err)
	}
	if s.dir, err = (taskdir.Locations{Mesos: f.cluster.WorkDir(0)}).Find(id); err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() {
		if s.alive() {
			f.t.Errorf("the child of %s is still running", id)
			f.dewar("kill", "--now", string(s.dir))
		}
	})
	if g := s.view().Cgroups; g == nil || !g.Used() {
		f.dewar("kill", "--now", id)
		f.t.Skip(needs.ReasonKernel + "cgroups")
	}
	return s
}

func (s *survivor) view() *taskdir.View {
	s.f.t.Helper()
	v, err := taskdir.Read(s.dir)
	if err != nil {
		s.f.t.Fatal(err)
	}
	return v
}

// orphan kills the shim and the supervisor, and waits until the agent has reported that.
func (s *survivor) orphan() {
	s.f.t.Helper()
	v := s.view()
	wait.KillTogether(s.f.t, v.Shim, v.Supervisor)
	s.f.waitForState(s.id, mesos.TASK_FAILED, wait.DefaultTimeout)
	wait.Until(s.f.t, "the locks to be released", func() bool { return s.view().Finished() })
	wait.Until(s.f.t, "the main process to die with its shim", func() bool {
		child, err := proc.ReadStat(s.child.Pid)
		return err != nil || child.Ppid != s.child.Ppid
	})
	if !s.alive() {
		s.f.t.Fatal("the agent has killed the child")
	}
}

func (s *survivor) alive() bool { return proc.Alive(s.child.Pid, s.child.Start) }

func (s *survivor) read(name string) string {
	data, _ := os.ReadFile(filepath.Join(s.files, name)) // empty until the child has written it
	return strings.Join(strings.Fields(string(data)), " ")
}

func (s *survivor) release() {
	if err := os.WriteFile(filepath.Join(s.files, "release"), nil, 0o644); err != nil {
		s.f.t.Fatal(err)
	}
}

// checkStopped waits for the child to exit, and checks what it has logged.
func (s *survivor) checkStopped(want string) {
	s.f.t.Helper()
	wait.Until(s.f.t, "the child of "+s.id+" to exit", func() bool { return !s.alive() })
	if got := s.read("log"); got != want {
		s.f.t.Errorf("the child of %s logged %q, want %q", s.id, got, want)
	}
}

// dewar runs a command on the agent's host, and returns its output.
func (f *fixture) dewar(args ...string) string {
	f.t.Helper()
	cmd := exec.Command(programs.Path(f.t, "dewar"), args...)
	cmd.Env = append(os.Environ(), "DEWAR_MESOS_ROOT="+f.cluster.WorkDir(0), "DEWAR_ROOT="+filepath.Join(f.config.Dir, "root"), "DEWAR_IMAGES="+filepath.Join(f.config.Dir, "images"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		f.t.Errorf("dewar %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

func checkContains(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

// Every new task stops an orphan, but only one with its port waits for it. The orphan gets one
// signal, and its directory is not required.
func TestExecutorStopsOrphans(t *testing.T) {
	needs.Root(t)
	needs.Repeat(t, needs.InV2Guest)
	f := newFixture(t)
	old := f.startSurvivor("old", 31001, 10*time.Minute)
	healthy := f.startSurvivor("healthy", 31002, 50*time.Second)
	old.orphan()
	if err := os.RemoveAll(string(old.dir)); err != nil {
		t.Fatal(err)
	}

	f.launch(f.taskWithPort("other", 31003, process("p", "exec sleep 1000")))
	f.waitForState("other", mesos.TASK_RUNNING, wait.DefaultTimeout)
	if !wait.Poll(45*time.Second, func() bool { return old.read("log") != "" }) {
		f.logExecutors()
		t.Fatalf("the orphan got no stop signal; it is alive: %v", old.alive())
	}

	for _, id := range []string{"killed", "next"} {
		f.launch(f.taskWithPort(id, 31001, process("p", "echo "+id+" >>"+old.files+"/log")))
		f.waitForEvent(id+" to name the orphan", wait.DefaultTimeout, func() bool {
			updates := f.updates[id]
			return len(updates) > 0 && updates[len(updates)-1].GetMessage() == "port 31001 belongs to orphaned task old, which is being stopped"
		})
	}
	f.kill("killed", 0)
	f.waitForState("killed", mesos.TASK_KILLED, wait.DefaultTimeout)
	old.release()
	f.waitForState("next", mesos.TASK_FINISHED, wait.DefaultTimeout)
	old.checkStopped("signaled exited next")

	if !healthy.alive() || healthy.read("log") != "" {
		t.Errorf("a supervised task was signaled: %q", healthy.read("log"))
	}
	f.dewar("kill", "--now", "other", "healthy")
}

func TestCommandsStopOrphans(t *testing.T) {
	needs.Root(t)
	f := newFixture(t)
	const stopTimeout = 8 * time.Second // the trap must run within it, with a small share of the CPU
	stubborn := f.startSurvivor("stubborn", 31001, stopTimeout)
	unregistered := f.startSurvivor("unregistered", 31002, 50*time.Second)
	healthy := f.startSurvivor("healthy", 31003, 50*time.Second)
	registrations, _ := filepath.Glob(fmt.Sprintf("/run/dewar-claims/task-%d-*", unregistered.view().Shim))
	if len(registrations) == 0 {
		t.Error("the task is not registered")
	}
	for _, path := range registrations { // as with an earlier release
		_ = os.Remove(path)
	}
	copied := task.Dir(filepath.Join(filepath.Dir(string(healthy.dir)), "copy")) // it names the cgroups of a supervised task
	if out, err := exec.Command("cp", "-a", string(healthy.dir), string(copied)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, lock := range []string{healthy.dir.Lock(), healthy.dir.ShimLock()} { // that does not make it an orphan
		if err := os.Remove(lock); err != nil {
			t.Fatal(err)
		}
	}
	lostAfter := time.Now().Add(-20 * time.Millisecond) // file times are coarse
	if err := os.Chtimes(stubborn.dir.Journal(), time.Time{}, lostAfter.Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	stubborn.orphan()
	unregistered.orphan()
	if since := time.Unix(0, stubborn.view().State.Since.Wall); since.Before(lostAfter) {
		t.Errorf("the task is LOST since %s, but it ran until %s", since, lostAfter)
	}

	child := fmt.Sprintf("bash (pid %d)", stubborn.child.Pid)
	checkContains(t, f.dewar("status"), "! stubborn: orphaned: the shim and the supervisor are dead, but not "+child)
	checkContains(t, f.dewar("status", "--pid", fmt.Sprint(stubborn.child.Pid)), "run 0 of server in task stubborn")
	checkContains(t, f.dewar("why", "stubborn"), "orphaned")
	checkContains(t, f.dewar("gc", "--max-age=0", "--dry-run"), "would remove processes of stubborn: orphaned: "+child)
	start := time.Now()
	checkContains(t, f.dewar("kill", "stubborn"), "task stubborn was orphaned; stopped "+child)
	if took := time.Since(start); took < stopTimeout || stubborn.alive() {
		t.Errorf("dewar kill returned after %s; the child is alive: %v", took, stubborn.alive())
	}
	stubborn.checkStopped("signaled")
	checkContains(t, f.dewar("kill", "stubborn"), "already finished: LOST")

	unregistered.release()
	checkContains(t, f.dewar("gc", "--max-age=0"), "removed processes of unregistered")
	unregistered.checkStopped("signaled exited")
	if _, err := os.Stat(unregistered.dir.Journal()); err != nil {
		t.Error(err)
	}
	if status := f.dewar("status"); strings.Contains(status, "orphaned") {
		t.Errorf("dewar status still shows an orphan:\n%s", status)
	}
	if !healthy.alive() || healthy.read("log") != "" {
		t.Errorf("a supervised task was signaled: %q", healthy.read("log"))
	}
	f.dewar("kill", "--now", "--no-wait", string(healthy.dir)) // without its lock files, a wait gives up after a second
	f.waitForState("healthy", mesos.TASK_KILLED, wait.DefaultTimeout)
}

// The agent is up, but does not know the tasks of its previous ID.
func TestStatusAfterNewAgentID(t *testing.T) {
	needs.AnyUser(t)
	f := newFixture(t)
	f.launch(f.task("web", process("server", "exec sleep 1000")))
	f.waitForState("web", mesos.TASK_RUNNING, wait.DefaultTimeout)
	if err := f.cluster.Minimesos().RestartWithNewID(0); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "dewar status to show the cause", func() bool {
		return strings.Contains(f.dewar("status", "web"), "the Mesos agent no longer knows the task")
	})
	f.dewar("kill", "--now", "web")
}
