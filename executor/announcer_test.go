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
	"github.com/dewarhq/dewar/test/zookeeper"
)

// asFound makes the test binary a process of an announced task. When it receives TERM, it records
// how many members the ServerSet has at that moment.
const asFound = "be-found"

func beFound(addr, set string) int {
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

// announced launches a job. Its task is healthy while a file "healthy" exists, ready while a file
// "ready" exists, fails when a file "sick" exists, and finishes when a file "done" exists.
func (w *world) announced(addr, set string) {
	p := task.DefaultProcess()
	p.Name, p.Argv = "web", []string{os.Args[0], asFound, addr, set}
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
	p.Checks, p.Ephemeral = append(p.Checks, sick), true
	job := task.DefaultProcess()
	job.Name, job.Cmdline = "job", "until test -e done; do sleep 0.02; done"
	a := task.Assignment{Job: task.JobKey{Cluster: "c", Role: path.Base(path.Dir(path.Dir(set))), Environment: "test", Name: path.Base(set)}, Task: task.DefaultTask()}
	a.Task.Processes, a.Task.Announce = []task.Process{p, job}, &task.Announce{PrimaryPort: "8080"}
	data, err := a.Encode()
	if err != nil {
		w.Fatal(err)
	}
	w.launch("t1", "", func(i *mesos.TaskInfo) { i.Command, i.Data = nil, data })
}

// A task is announced exactly while it is healthy and ready: not before, and no longer when its
// first process receives its signal. Deleting the node or killing the executor does not change
// that, and there are never two nodes.
func TestAnnounced(t *testing.T) {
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
	w := newWorld(t, "ZOOKEEPER="+server.Addr)
	eventually := func(what string, is func() bool) {
		t.Helper()
		for end := time.Now().Add(patience); !is(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("in vain waited until %s; there are %v", what, members())
			}
		}
	}
	one := func() bool { return len(members()) == 1 }
	none := func() bool { return len(members()) == 0 }

	w.start()
	w.subscribed(1)
	w.announced(server.Addr, set)
	eventually("it is up", func() bool { _, err := os.Stat(filepath.Join(w.dir.Sandbox(), "up")); return err == nil })
	w.touch("healthy")
	w.told("t1", mesos.TASK_RUNNING)
	if !none() {
		t.Error("it is found before it is ready")
	}
	w.touch("ready")
	eventually("it is found", one)

	first := members()
	if err := c.Delete(set+"/"+first[0], -1); err != nil {
		t.Fatal(err)
	}
	eventually("it is found again", one)

	second := members()
	w.killSupervisor()
	for end := time.Now().Add(patience); slices.Equal(second, members()); {
		if time.Now().After(end) {
			t.Fatal("the next brain does not announce the task")
		}
	}
	if now := members(); len(now) != 1 {
		t.Errorf("after its brain's death it is found as %v", now)
	}

	os.Remove(filepath.Join(w.dir.Sandbox(), "ready"))
	eventually("it is found no more", none)
	w.touch("ready")
	eventually("it is found at last", one)

	w.kill("t1", time.Minute)
	w.over()
	if found := w.text("sandbox/found"); found != "0 <nil>" {
		t.Errorf("when it got its signal, it was found %s times", found)
	}
	w.told("t1", mesos.TASK_KILLED)
}
