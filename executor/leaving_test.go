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
	"github.com/dewarhq/dewar/test/zookeeper"
)

// Whatever ends a task, it is no longer announced when its processes receive their signal.
func TestLeavesFirst(t *testing.T) {
	server := zookeeper.Shared(t)
	self, err := user.Current() // the task runs as this user
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		end   func(w *world)
		state mesos.TaskState
	}{
		"shutdown": {func(w *world) { w.say(api.Event{Type: api.Event_SHUTDOWN}) }, mesos.TASK_KILLED},
		"term":     {func(w *world) { w.shim.Process.Signal(os.Interrupt) }, mesos.TASK_KILLED},
		"sick":     {func(w *world) { w.touch("sick") }, mesos.TASK_FAILED},
		"done":     {func(w *world) { w.touch("done") }, mesos.TASK_FINISHED},
		"person": {func(w *world) {
			grace := task.Duration(time.Minute)
			if _, err := control.Fetch(context.Background(), w.dir, control.PathKill, control.Kill{Grace: &grace}); err != nil {
				t.Error(err)
			}
		}, mesos.TASK_KILLED},
		"brainless": {func(w *world) {
			w.kill("t1", time.Minute)
			w.eventually("the KILL is written down", func() bool { return strings.Contains(w.text("session"), `"kill heard"`) })
			w.killSupervisor()
		}, mesos.TASK_KILLED},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "ZOOKEEPER="+server.Addr)
			w.start()
			w.subscribed(1)
			w.announced(server.Addr, "/aurora/"+self.Username+"/test/"+name)
			w.eventually("it is up", func() bool { return w.text("sandbox/up") != "" })
			w.touch("healthy")
			w.touch("ready")
			w.eventually("it is found", func() bool {
				node, err := os.ReadFile(w.dir.Announced())
				return err == nil && strings.Contains(string(node), "member_")
			})
			c.end(w)
			w.told("t1", c.state)
			w.over()
			if found := w.text("sandbox/found"); found != "0 <nil>" {
				t.Errorf("when it got its signal, it was found %s times", found)
			}
		})
	}
}

// touch makes a file in the sandbox.
func (w *world) touch(name string) {
	w.Helper()
	if err := os.WriteFile(filepath.Join(w.dir.Sandbox(), name), nil, 0o644); err != nil {
		w.Fatal(err)
	}
}
