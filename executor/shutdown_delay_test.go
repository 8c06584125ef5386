package executor

import (
	"os/user"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	mesos "github.com/mesos/mesos-go/api/v1/lib"
	api "github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

// During its shutdown delay a task has left the ServerSet but still runs, also after the executor
// has crashed.
func TestShutdownDelay(t *testing.T) {
	needs.Time(t)
	server := zookeeper.Shared(t)
	conn, events, err := zk.Connect([]string{server.Addr}, 10*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		conn.Close()
		for range events {
		}
	}()
	self, err := user.Current() // the task runs as this user
	if err != nil {
		t.Fatal(err)
	}
	set := "/aurora/" + self.Username + "/test/delayed"
	hasMembers := func(want int) func() bool {
		return func() bool {
			nodes, _, err := conn.Children(set)
			return err == nil && len(nodes) == want
		}
	}

	f := newFixture(t, "ZOOKEEPER="+server.Addr)
	f.start()
	f.waitForSubscriptions(1)
	f.launchAnnounced(server.Addr, set, func(a *task.Assignment) { a.ShutdownDelay = task.Duration(time.Hour) })
	f.eventually("the process has started", func() bool { return f.readFile("sandbox/up") != "" })
	f.touch("healthy")
	f.touch("ready")
	f.waitForState("t1", mesos.TASK_RUNNING)
	f.eventually("the task is announced", hasMembers(1))

	f.sendEvent(api.Event{Type: api.Event_KILL, Kill: &api.Event_Kill{TaskID: mesos.TaskID{Value: "t1"}}})
	f.eventually("the task is no longer announced", hasMembers(0))
	f.killSupervisor()
	f.waitForSubscriptions(2)
	if found := f.readFile("sandbox/found"); found != "" {
		t.Fatal("the process was signaled during the delay")
	}

	f.kill("t1", time.Minute)
	f.waitForState("t1", mesos.TASK_KILLED)
	f.waitForExit()
	if found := f.readFile("sandbox/found"); found != "0 <nil>" {
		t.Errorf("members when the process was signaled: got %s, want 0", found)
	}
}
