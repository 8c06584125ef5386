package executor

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	api "github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/internal/minimesos/wire"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/programs"
)

// patience is how long a test waits for an expected event.
const patience = 15 * time.Second

// world is an agent that the test simulates, and a container: a directory with a real shim and real
// executor processes, for which the test binary is used.
type world struct {
	testing.TB
	dir    task.Dir
	env    []string
	server *httptest.Server
	shim   *exec.Cmd
	ended  chan struct{} // closed when the shim is reaped
	exit   error         // exit error of the shim

	mu      sync.Mutex
	changed chan struct{} // closed and replaced when a field below changes
	stream  *wire.Stream  // the latest subscription
	asked   []*api.Call_Subscribe
	updates []mesos.TaskStatus // in the order of arrival
	silent  bool               // updates are accepted, but not acknowledged
	refuse  int                // HTTP status for SUBSCRIBE; 0: it succeeds
}

func newWorld(t testing.TB, env ...string) *world {
	t.Helper()
	w := &world{TB: t, dir: task.Dir(t.TempDir()), changed: make(chan struct{}), ended: make(chan struct{})}
	w.server = httptest.NewServer(http.HandlerFunc(w.answer))
	w.env = append([]string{
		"PATH=" + os.Getenv("PATH"), asSupervisor + "=1", "SHIM=" + programs.Path(t, "dewar-shim"), "DEWAR_BRAIN_RETRY=0s",
		"MESOS_FRAMEWORK_ID=f", "MESOS_EXECUTOR_ID=x", "MESOS_DIRECTORY=" + string(w.dir), "MESOS_SANDBOX=" + string(w.dir),
		"MESOS_AGENT_ENDPOINT=" + w.server.Listener.Addr().(*net.TCPAddr).String(),
		"MESOS_CHECKPOINT=1", "MESOS_RECOVERY_TIMEOUT=2mins", "MESOS_SUBSCRIPTION_BACKOFF_MAX=200ms",
		"MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD=5secs", TokenName + "=secret",
	}, env...)
	t.Cleanup(w.clean)
	return w
}

// start starts the container's first process, as an agent does.
func (w *world) start() {
	w.Helper()
	w.startIn(exec.Command(programs.Path(w, "dewar-shim"), string(w.dir), "--", os.Args[0]))
}

// startIn starts a command as the container's first process.
func (w *world) startIn(cmd *exec.Cmd) {
	w.Helper()
	cmd.Env, cmd.Dir = w.env, string(w.dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		w.Fatal(err)
	}
	w.shim = cmd
	go func() {
		defer close(w.ended)
		w.exit = w.shim.Wait()
	}()
}

func (w *world) clean() {
	for left := w.processes(); len(left) > 0; left = w.processes() {
		for pid := range left {
			syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
		time.Sleep(time.Millisecond) // there is no notification of the end of a process that is not a child
	}
	if w.shim != nil {
		<-w.ended
	}
	w.mu.Lock()
	if w.stream != nil {
		w.stream.Close()
	}
	w.mu.Unlock()
	w.server.CloseClientConnections()
	w.server.Close()
	if w.Failed() {
		w.Logf("the brain's log:\n%s", w.text("brain.log"))
		for _, u := range w.updates {
			w.Logf("update %s %s", u.GetState(), u.GetMessage())
		}
	}
}

// answer handles the executor's calls, as an agent does.
func (w *world) answer(out http.ResponseWriter, r *http.Request) {
	var call api.Call
	if err := wire.Read(r, &call); err != nil {
		wire.Refuse(out, err)
		return
	}
	switch call.Type {
	case api.Call_SUBSCRIBE:
		w.subscribe(out, r, call.Subscribe)
	case api.Call_UPDATE:
		w.mu.Lock()
		w.updates = append(w.updates, call.Update.Status)
		if !w.silent {
			w.acknowledge(call.Update.Status)
		}
		w.change()
		w.mu.Unlock()
		wire.Accepted(out)
	default:
		wire.Accepted(out)
	}
}

func (w *world) subscribe(out http.ResponseWriter, r *http.Request, call *api.Call_Subscribe) {
	stream, err := wire.NewStream(r)
	w.mu.Lock()
	if w.refuse != 0 {
		err = wire.Refused(w.refuse, "not now")
	}
	if err != nil {
		w.mu.Unlock()
		wire.Refuse(out, err)
		return
	}
	stream.Send(&api.Event{Type: api.Event_SUBSCRIBED, Subscribed: &api.Event_Subscribed{
		ExecutorInfo:  mesos.ExecutorInfo{ExecutorID: mesos.ExecutorID{Value: "x"}},
		FrameworkInfo: mesos.FrameworkInfo{User: "root", Name: "test"},
		AgentInfo:     mesos.AgentInfo{ID: &mesos.AgentID{Value: "a1"}, Hostname: "localhost"},
		ContainerID:   &mesos.ContainerID{Value: "c1"},
	}})
	w.stream, w.asked = stream, append(w.asked, call)
	for _, u := range call.UnacknowledgedUpdates {
		w.updates = append(w.updates, u.Status)
		w.acknowledge(u.Status)
	}
	w.change()
	w.mu.Unlock()
	stream.Serve(out, r)
}

// acknowledge and change must be called with the lock held.
func (w *world) acknowledge(s mesos.TaskStatus) {
	w.stream.Send(&api.Event{Type: api.Event_ACKNOWLEDGED, Acknowledged: &api.Event_Acknowledged{TaskID: s.TaskID, UUID: s.UUID}})
}

func (w *world) change() {
	close(w.changed)
	w.changed = make(chan struct{})
}

// until waits until the executor's calls satisfy a condition.
func (w *world) until(what string, is func() bool) {
	w.Helper()
	end := time.After(patience)
	for {
		w.mu.Lock()
		done, changed := is(), w.changed
		w.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-end:
			w.Fatalf("in vain waited until %s", what)
		}
	}
}

// subscribed waits for the nth subscription.
func (w *world) subscribed(n int) {
	w.Helper()
	w.until(fmt.Sprintf("there is subscription %d", n), func() bool { return len(w.asked) >= n })
}

// say sends an event to the executor.
func (w *world) say(e api.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stream.Send(&e)
}

// launch launches a task that runs a command line.
func (w *world) launch(id, cmdline string, more ...func(*mesos.TaskInfo)) {
	shell := true
	info := mesos.TaskInfo{
		Name: id, TaskID: mesos.TaskID{Value: id}, AgentID: mesos.AgentID{Value: "a1"},
		Command: &mesos.CommandInfo{Shell: &shell, Value: &cmdline},
	}
	for _, change := range more {
		change(&info)
	}
	w.say(api.Event{Type: api.Event_LAUNCH, Launch: &api.Event_Launch{Task: info}})
}

func (w *world) kill(id string, grace time.Duration) {
	w.say(api.Event{Type: api.Event_KILL, Kill: &api.Event_Kill{
		TaskID:     mesos.TaskID{Value: id},
		KillPolicy: &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: int64(grace)}},
	}})
}

// told waits until a task is reported in a state.
func (w *world) told(id string, state mesos.TaskState) (found mesos.TaskStatus) {
	w.Helper()
	w.until(fmt.Sprintf("%s is %s", id, state), func() bool {
		for _, u := range w.updates {
			if u.TaskID.Value == id && u.GetState() == state {
				found = u
				return true
			}
		}
		return false
	})
	return found
}

// states returns the reported states of a task, each uuid once.
func (w *world) states(id string) []mesos.TaskState {
	w.mu.Lock()
	defer w.mu.Unlock()
	var states []mesos.TaskState
	for i, u := range w.updates {
		repeated := false
		for _, earlier := range w.updates[:i] {
			repeated = repeated || bytes.Equal(earlier.UUID, u.UUID)
		}
		if u.TaskID.Value == id && !repeated {
			states = append(states, u.GetState())
		}
	}
	return states
}

// over waits until the container has ended.
func (w *world) over() {
	w.Helper()
	select {
	case <-w.ended:
	case <-time.After(patience):
		w.Fatal("the container does not end")
	}
	if w.exit != nil {
		w.Errorf("the container's first process: %v", w.exit)
	}
}

// text returns the content of a file in the task's directory.
func (w *world) text(name string) string {
	b, err := os.ReadFile(filepath.Join(string(w.dir), name))
	if err != nil {
		return ""
	}
	return string(b)
}
