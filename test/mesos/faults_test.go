package mesos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/cgroupmgr"
	"github.com/dewarhq/dewar/local/minimesos/faults"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Messages between executor and agent are lost, duplicated, delayed or rejected, and the
// connection is interrupted repeatedly. The records must still agree.
func TestUnreliableConnection(t *testing.T) {
	needs.AnyUser(t)
	n := soak.Times(t, 10)
	soak.Record(t, "tasks of 3 processes, with a fault in one of five messages to or from the agent", n, "every terminal state reported once, no process started twice")
	f := newFixture(t, func(c *minimesos.Config) { c.Seed = 7 })
	var removers []func()
	for _, call := range []string{"UPDATE", "SUBSCRIBE"} {
		for _, rule := range []faults.Rule{
			{Fault: faults.Drop}, {Fault: faults.DropResponse}, {Fault: faults.Duplicate}, {Fault: faults.Delay, Duration: 50 * time.Millisecond}, {Fault: faults.Reject, Status: 503}, {Fault: faults.Reject, Status: 500},
		} {
			rule.Message, rule.Probability = call, 0.05
			removers = append(removers, f.cluster.Minimesos().Inject(minimesos.FromExecutors(0), rule))
		}
	}
	for _, rule := range []faults.Fault{faults.Drop, faults.Duplicate} {
		removers = append(removers, f.cluster.Minimesos().Inject(minimesos.ToExecutors(0), faults.Rule{Message: "ACKNOWLEDGED", Probability: 0.1, Fault: rule}))
	}
	var ids []string
	for i := range n {
		id := fmt.Sprintf("t%d", i)
		ids = append(ids, id)
		f.launch(f.threeProcessTask(id))
	}
	for end := time.Now().Add(3 * time.Minute); !f.allTerminal(ids); time.Sleep(300 * time.Millisecond) {
		if time.Now().After(end) {
			f.waitForEvent("all tasks to finish", 0, func() bool { return false })
		}
		f.cluster.Minimesos().CutExecutors(0)
	}
	for _, id := range ids {
		f.checkUpdates(id)
	}
	for _, remove := range removers {
		remove()
	}
	f.cluster.Minimesos().CutExecutors(0) // with a new subscription, lost messages are repeated at once
}

// With the cgroup launcher the agent itself kills the processes of the container. None
// is left, and none is started again.
func TestKillShimWithCgroupLauncher(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	location := containerCgroups(t)
	f := newFixture(t, func(c *minimesos.Config) {
		c.Agent.Cgroup = cgroupmgr.Group{Unified: location.Unified, V1: location.V1}
	})
	f.launch(f.task("web", process("server", f.recordRun("web", "server")+"setsid sleep 1000 & sleep 1000")))
	f.waitForState("web", mesos.TASK_RUNNING, time.Minute)
	f.waitForRun("web", "server")
	f.leaveToAgent(f.shims()[0])
	f.waitForState("web", mesos.TASK_FAILED, time.Minute)
	f.checkNoLeaks()
	if runs := f.ledger("web", "server"); len(runs) != 1 {
		t.Errorf("got %d runs of the server, want 1", len(runs))
	}
}

// leaveToAgent kills a shim, so that the agent destroys its container. It first suspends the
// shim's supervisor, which would race with the agent to clean up and to report TASK_LOST.
func (f *fixture) leaveToAgent(shim int) {
	f.t.Helper()
	for _, pid := range f.supervisors() {
		if stat, err := proc.ReadStat(pid); err != nil || stat.Ppid != shim {
			continue
		}
		if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
			f.t.Fatal(err)
		}
		wait.Until(f.t, "the supervisor to be suspended", func() bool {
			stat, err := proc.ReadStat(pid)
			return err == nil && stat.State == 'T'
		})
	}
	if err := syscall.Kill(shim, syscall.SIGKILL); err != nil {
		f.t.Fatal(err)
	}
}

// Like Mesos, an agent that manages only some v1 hierarchies leaves the task's cgroups in the
// others when it destroys a container. gc removes them, but not those of a running task.
func TestGCRemovesCgroupsOfDestroyedContainer(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	needs.CgroupV1(t, "memory")
	location := containerCgroups(t)
	location = cgroup.Location{Mode: cgroup.V1, V1: map[string]string{"memory": location.V1["memory"]}, Boot: location.Boot}
	f := newFixture(t, func(c *minimesos.Config) {
		c.Agent.Cgroup = cgroupmgr.Group{Unified: location.Unified, V1: location.V1}
	})
	trees, dirs := map[string]*cgroup.Tree{}, map[string]string{}
	for _, id := range []string{"dies", "lives"} {
		f.launch(f.task(id, process("server", f.recordRun(id, "server")+"exec sleep 1000")))
		f.waitForState(id, mesos.TASK_RUNNING, time.Minute)
		f.waitForRun(id, "server")
		found, err := filepath.Glob(filepath.Join(f.config.Dir, "agent-*/slaves/*/frameworks/*/executors/x-"+id+"/runs/*-*"))
		if err != nil || len(found) != 1 {
			t.Fatalf("%s has the directories %v, %v", id, found, err)
		}
		g, ok, err := sandbox.ReadCgroups(task.Dir(found[0]))
		if err != nil || !ok {
			t.Fatalf("%s has no cgroups: %v", id, err)
		}
		trees[id], dirs[id] = cgroup.Open(g.Location), found[0]
	}
	for _, pid := range f.shims() {
		if at, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)); err == nil && at == dirs["dies"] {
			f.leaveToAgent(pid)
		}
	}
	f.waitForState("dies", mesos.TASK_FAILED, time.Minute)
	if !trees["dies"].Exists() {
		t.Fatal("the dead task has no cgroups left to remove")
	}
	t.Cleanup(func() {
		if err := trees["dies"].Remove(context.Background()); err != nil {
			t.Error(err)
		}
	})
	agent, _, _ := strings.Cut(dirs["dies"], "/slaves/")
	gc := exec.Command(programs.Path(t, "dewar"), "gc", "--root", t.TempDir(), "--mesos-root", agent)
	if out, err := gc.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if trees["dies"].Exists() || !trees["lives"].Exists() {
		t.Errorf("after gc: dead task has cgroups = %v, running task = %v; want false, true", trees["dies"].Exists(), trees["lives"].Exists())
	}
	f.kill("lives", time.Second)
	f.waitForState("lives", mesos.TASK_KILLED, time.Minute)
}

// A killed shim cannot remove the directory of its notify sockets. gc does, but not that of a running
// task, even if its locks were deleted.
func TestGCRemovesSocketsOfKilledContainer(t *testing.T) {
	needs.Time(t)
	f := newFixture(t)
	sockets, containers := map[string]string{}, map[string]task.Dir{}
	for _, id := range []string{"dies", "lives"} {
		note := filepath.Join(t.TempDir(), "socket")
		f.launch(f.task(id, process("server", "printf %s $NOTIFY_SOCKET >"+note+"; "+f.recordRun(id, "server")+"exec sleep 1000")))
		f.waitForRun(id, "server")
		socket, err := os.ReadFile(note)
		if err != nil {
			t.Fatal(err)
		}
		sockets[id] = string(socket)
		sandbox, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", f.lastRun(id, "server").pid))
		if err != nil {
			t.Fatal(err)
		}
		containers[id] = task.Dir(filepath.Dir(sandbox))
	}
	holders, err := taskdir.ReadLockHolders(containers["dies"])
	if err != nil {
		t.Fatal(err)
	}
	f.leaveToAgent(holders.Shim)
	if err := syscall.Kill(holders.Supervisor, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) { // an agent without cgroups misses it
		t.Fatal(err)
	}
	f.waitForState("dies", mesos.TASK_FAILED, time.Minute)
	if err := errors.Join(os.Remove(containers["lives"].Lock()), os.Remove(containers["lives"].ShimLock())); err != nil {
		t.Fatal(err)
	}

	f.dewar("gc", "--dry-run")
	if _, err := os.Stat(sockets["dies"]); err != nil {
		t.Fatalf("the killed container has no socket to remove: %v", err)
	}
	link := filepath.Join(t.TempDir(), "agent")
	if err := os.Symlink(f.cluster.WorkDir(0), link); err != nil {
		t.Fatal(err)
	}
	f.dewar("gc", "--mesos-root", link)
	if _, err := os.Stat(filepath.Dir(sockets["dies"])); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory of the killed container remains: %v", err)
	}
	if _, err := os.Stat(sockets["lives"]); err != nil {
		t.Errorf("the running task has lost its socket: %v", err)
	}
	f.kill("lives", time.Second)
	f.waitForState("lives", mesos.TASK_KILLED, time.Minute)
}

// containerCgroups returns the parent of the containers' cgroups.
func containerCgroups(t *testing.T) cgroup.Location {
	t.Helper()
	needs.Root(t)
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	location, err := host.Locate(t.TempDir())
	if err != nil {
		t.Skipf("%scgroups: %v", needs.ReasonKernel, err)
	}
	tree := cgroup.Open(location)
	inParent, err := host.ForeignProcs()
	if err != nil {
		t.Fatal(err)
	}
	var pids []int // processes that must move, so that controllers can be enabled for containers
	if len(inParent) > 0 {
		pids = []int{os.Getpid()}
	}
	if err := tree.Create(pids...); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx := context.Background()
		if err := errors.Join(tree.Task().Remove(ctx), tree.MoveOutOfCtl(pids...), tree.Remove(ctx)); err != nil {
			t.Error(err)
		}
	})
	return location
}
