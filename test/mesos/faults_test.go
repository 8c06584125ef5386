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

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/internal/minimesos/faults"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
	"github.com/dewarhq/dewar/test/soak"
)

// Messages between executor and agent are lost, duplicated, delayed, or answered by an
// error, and the connection is interrupted repeatedly. The records still agree.
func TestBadConnection(t *testing.T) {
	n := soak.Times(t, 10)
	soak.Note(t, "tasks of 3 processes, of whose messages with the agent every fifth was hurt", n, "every end told once, no process started twice")
	w := newWorld(t, func(c *minimesos.Config) { c.Seed = 7 })
	var heals []func()
	for _, call := range []string{"UPDATE", "SUBSCRIBE"} {
		for _, harm := range []faults.Rule{
			{Do: faults.Drop}, {Do: faults.NoAnswer}, {Do: faults.Twice}, {Do: faults.Delay, For: 50 * time.Millisecond}, {Do: faults.Answer, Status: 503}, {Do: faults.Answer, Status: 500},
		} {
			harm.Message, harm.Chance = call, 0.05
			heals = append(heals, w.cluster.Inject(minimesos.FromExecutors(0), harm))
		}
	}
	for _, harm := range []faults.Fault{faults.Drop, faults.Twice} {
		heals = append(heals, w.cluster.Inject(minimesos.ToExecutors(0), faults.Rule{Message: "ACKNOWLEDGED", Chance: 0.1, Do: harm}))
	}
	var ids []string
	for i := range n {
		id := fmt.Sprintf("t%d", i)
		ids = append(ids, id)
		w.launch(w.three(id))
	}
	for end := time.Now().Add(3 * time.Minute); !w.allOver(ids); time.Sleep(300 * time.Millisecond) {
		if time.Now().After(end) {
			w.await("the end of all tasks", 0, func() bool { return false })
		}
		w.cluster.CutExecutors(0)
	}
	for _, id := range ids {
		w.balance(id)
	}
	for _, heal := range heals {
		heal()
	}
	w.cluster.CutExecutors(0) // with a new subscription, lost messages are repeated at once
}

// With the cgroup launcher the agent itself kills the processes of the container. None
// is left, and none is started again.
func TestKillShimInAGroup(t *testing.T) {
	place := groups(t)
	w := newWorld(t, func(c *minimesos.Config) { c.Agent.Groups = place })
	w.launch(w.task("web", process("server", w.noted("web", "server")+"setsid sleep 1000 & sleep 1000")))
	w.until("web", mesos.TASK_RUNNING, 30*time.Second)
	w.noting("web", "server")
	if err := syscall.Kill(w.shims()[0], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	w.until("web", mesos.TASK_FAILED, 30*time.Second)
	w.nothingLeft()
	if runs := w.book("web", "server"); len(runs) != 1 {
		t.Errorf("the server was started %d times", len(runs))
	}
}

// Like Mesos, an agent that manages only some v1 hierarchies leaves the task's control
// groups in the others when it destroys a container. gc removes them, but not those of
// a running task.
func TestGroupsOfADestroyedContainer(t *testing.T) {
	needs.CgroupV1(t, "memory")
	place := groups(t)
	place = cgroup.Place{Mode: cgroup.V1, V1: map[string]string{"memory": place.V1["memory"]}, Boot: place.Boot}
	w := newWorld(t, func(c *minimesos.Config) { c.Agent.Groups = place })
	trees, dirs := map[string]*cgroup.Tree{}, map[string]string{}
	for _, id := range []string{"dies", "lives"} {
		w.launch(w.task(id, process("server", w.noted(id, "server")+"exec sleep 1000")))
		w.until(id, mesos.TASK_RUNNING, 30*time.Second)
		w.noting(id, "server")
		found, err := filepath.Glob(filepath.Join(w.config.Dir, "agent-*/slaves/*/frameworks/*/executors/x-"+id+"/runs/*-*"))
		if err != nil || len(found) != 1 {
			t.Fatalf("%s has the directories %v, %v", id, found, err)
		}
		g, there, err := sandbox.ReadGroups(task.Dir(found[0]))
		if err != nil || !there {
			t.Fatalf("%s has no groups: %v", id, err)
		}
		trees[id], dirs[id] = cgroup.Open(g.Place), found[0]
	}
	for _, pid := range w.shims() {
		if at, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)); err == nil && at == dirs["dies"] {
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
		}
	}
	w.until("dies", mesos.TASK_FAILED, 30*time.Second)
	if !trees["dies"].Exists() {
		t.Fatal("there is nothing to remove")
	}
	t.Cleanup(func() {
		if err := trees["dies"].Remove(context.Background()); err != nil {
			t.Error(err)
		}
	})
	agent, _, _ := strings.Cut(dirs["dies"], "/slaves/")
	gc := exec.Command(programs.Path(t, "dewar"), "gc", "--root", t.TempDir(), "--mesos-root", agent)
	if said, err := gc.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	if trees["dies"].Exists() || !trees["lives"].Exists() {
		t.Errorf("after gc there are groups of the dead task: %v, of the other: %v", trees["dies"].Exists(), trees["lives"].Exists())
	}
	w.kill("lives", time.Second)
	w.until("lives", mesos.TASK_KILLED, 30*time.Second)
}

// groups returns the parent of the control groups that containers get.
func groups(t *testing.T) cgroup.Place {
	t.Helper()
	needs.Root(t)
	host, err := cgroup.Look()
	if err != nil {
		t.Fatal(err)
	}
	place, err := host.Place(t.TempDir())
	if err != nil {
		t.Skipf("%scontrol groups: %v", needs.ReasonKernel, err)
	}
	tree := cgroup.Open(place)
	var us []int // processes that must move, so that controllers can be passed on to containers
	if host.Mode == cgroup.V2 {
		us = []int{os.Getpid()}
	}
	if err := tree.Make(us...); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx := context.Background()
		if err := errors.Join(tree.Task().Remove(ctx), tree.MoveOutOfCtl(us...), tree.Remove(ctx)); err != nil {
			t.Error(err)
		}
	})
	return place
}
