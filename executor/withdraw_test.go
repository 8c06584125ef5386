package executor

import (
	"context"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	api "github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

// Whatever ends a task, it is no longer announced when its processes receive their signal.
func TestWithdrawsBeforeSignaling(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	server := zookeeper.Shared(t)
	self, err := user.Current() // the task runs as this user
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		end   func(f *fixture)
		state mesos.TaskState
	}{
		"shutdown": {func(f *fixture) { f.sendEvent(api.Event{Type: api.Event_SHUTDOWN}) }, mesos.TASK_KILLED},
		"term":     {func(f *fixture) { f.shim.Process.Signal(os.Interrupt) }, mesos.TASK_KILLED},
		"sick":     {func(f *fixture) { f.touch("sick") }, mesos.TASK_FAILED},
		"done":     {func(f *fixture) { f.touch("done") }, mesos.TASK_FINISHED},
		"user": {func(f *fixture) {
			grace := task.Duration(time.Minute)
			if _, err := control.Fetch(context.Background(), f.dir, control.PathKill, control.Kill{Grace: &grace}); err != nil {
				t.Error(err)
			}
		}, mesos.TASK_KILLED},
		"restart": {func(f *fixture) {
			f.setWithholdAcks(true) // otherwise the executor may exit before it is killed
			defer f.setWithholdAcks(false)
			f.kill("t1", time.Minute)
			f.eventually("the KILL is recorded", func() bool { return strings.Contains(f.readFile("session"), `"kill heard"`) })
			f.killSupervisor()
		}, mesos.TASK_KILLED},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "ZOOKEEPER="+server.Addr, "MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD=1mins")
			f.start()
			f.waitForSubscriptions(1)
			f.launchAnnounced(server.Addr, "/aurora/"+self.Username+"/test/"+name)
			f.eventually("the process has started", func() bool { return f.readFile("sandbox/up") != "" })
			f.touch("healthy")
			f.touch("ready")
			f.eventually("the task is announced", func() bool {
				node, err := os.ReadFile(f.dir.Announced())
				return err == nil && strings.Contains(string(node), "member_")
			})
			c.end(f)
			f.waitForState("t1", c.state)
			f.waitForExit()
			if found := f.readFile("sandbox/found"); found != "0 <nil>" {
				t.Errorf("members when the process was signaled: got %s, want 0", found)
			}
		})
	}
}

// touch creates a file in the sandbox.
func (f *fixture) touch(name string) {
	f.Helper()
	if err := os.WriteFile(filepath.Join(f.dir.Sandbox(), name), nil, 0o644); err != nil {
		f.Fatal(err)
	}
}
