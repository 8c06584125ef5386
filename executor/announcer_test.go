package executor

import (
	"fmt"
	"os"
	"os/signal"
	"os/user"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

// discoveryProbeArg makes the test binary a process of an announced task. When it receives TERM, it records
// how many members the ServerSet has at that moment.
const discoveryProbeArg = "discovery-probe"

func discoveryProbeMain(addr, set string) int {
	term := make(chan os.Signal, 1)
	signal.Notify(term, syscall.SIGTERM)
	if err := os.WriteFile("up", []byte("up"), 0o644); err != nil {
		return 1
	}
	<-term
	c, _, err := zk.Connect([]string{addr}, 10*time.Second, zk.WithLogInfo(false))
	if err != nil {
		return 1
	}
	defer c.Close()
	nodes, _, err := c.Children(set)
	if os.WriteFile("found", fmt.Append(nil, len(nodes), err), 0o644) != nil {
		return 1
	}
	return 0
}

// launchAnnounced launches a job. Its task is healthy while a file "healthy" exists, ready while a file
// "ready" exists, fails when a file "sick" exists, and finishes when a file "done" exists.
func (f *fixture) launchAnnounced(addr, set string, changes ...func(*task.Assignment)) {
	p := task.DefaultProcess()
	p.Name, p.Argv = "web", []string{os.Args[0], discoveryProbeArg, addr, set}
	for name, role := range map[string]task.Role{"healthy": task.Liveness, "ready": task.Readiness} {
		c := task.DefaultCheck()
		c.Name, c.Role, c.Argv, c.Interval = name, role, []string{"test", "-e", name}, task.Duration(20*time.Millisecond)
		c.Timeout, c.InitialInterval = task.Duration(10*time.Second), 0
		if role == task.Liveness {
			c.InitialInterval = task.Duration(time.Minute)
		}
		p.Checks = append(p.Checks, c)
	}
	sick := task.DefaultCheck()
	sick.Name, sick.Argv, sick.Interval, sick.InitialInterval = "sick", []string{"test", "!", "-e", "sick"}, task.Duration(20*time.Millisecond), 0
	sick.Timeout = task.Duration(time.Minute)
	p.Checks, p.Ephemeral = append(p.Checks, sick), true
	job := task.DefaultProcess()
	job.Name, job.Cmdline = "job", "until test -e done; do sleep 0.02; done"
	a := task.Assignment{Job: task.JobKey{Cluster: "c", Role: path.Base(path.Dir(path.Dir(set))), Environment: "test", Name: path.Base(set)}, Task: task.DefaultTask()}
	a.Task.Processes, a.Task.Announce = []task.Process{p, job}, &task.Announce{PrimaryPort: "8080"}
	for _, change := range changes {
		change(&a)
	}
	data, err := a.Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.launch("t1", "", func(i *mesos.TaskInfo) { i.Command, i.Data = nil, data })
}

// A task is announced exactly while it is healthy and ready: not before, and no longer when its
// first process receives its signal. Deleting the node or killing the executor does not change
// that, and there are never two nodes.
func TestAnnouncement(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	server := zookeeper.Shared(t)
	c, events, err := zk.Connect([]string{server.Addr}, 10*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		c.Close()
		for range events {
		}
	}()
	self, err := user.Current() // the task runs as this user
	if err != nil {
		t.Fatal(err)
	}
	set := "/aurora/" + self.Username + "/test/found"
	members := func() []string {
		nodes, _, err := c.Children(set)
		if err != nil && err != zk.ErrNoNode {
			t.Fatal(err)
		}
		return nodes
	}
	f := newFixture(t, "ZOOKEEPER="+server.Addr)
	one := func() bool { return len(members()) == 1 }
	none := func() bool { return len(members()) == 0 }

	f.start()
	f.waitForSubscriptions(1)
	f.launchAnnounced(server.Addr, set)
	f.eventually("the process has started", func() bool { _, err := os.Stat(filepath.Join(f.dir.Sandbox(), "up")); return err == nil })
	f.touch("healthy")
	f.waitForState("t1", mesos.TASK_RUNNING)
	if !none() {
		t.Error("the task was announced before it was ready")
	}
	f.touch("ready")
	f.eventually("the task is announced", one)

	first := members()
	if err := c.Delete(set+"/"+first[0], -1); err != nil {
		t.Fatal(err)
	}
	f.eventually("the deleted node is recreated", one)

	second := members()
	f.killSupervisor()
	f.eventually("the next executor replaces the node", func() bool { return !slices.Equal(second, members()) })
	if now := members(); len(now) != 1 {
		t.Errorf("after the executor restarted, got members %v, want one", now)
	}

	os.Remove(filepath.Join(f.dir.Sandbox(), "ready"))
	f.eventually("the task is no longer announced", none)
	f.touch("ready")
	f.eventually("the task is announced again", one)

	f.waitForSubscriptions(2) // an earlier KILL would be lost
	f.kill("t1", time.Minute)
	f.waitForExit()
	if found := f.readFile("sandbox/found"); found != "0 <nil>" {
		t.Errorf("members when the process was signaled: got %s, want 0", found)
	}
	f.waitForState("t1", mesos.TASK_KILLED)
}
