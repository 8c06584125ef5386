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

	"github.com/dewarhq/dewar/local/minimesos/wire"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/programs"
)

// testTimeout is how long a test waits for an expected event.
const testTimeout = time.Minute

// fixture is an agent that the test simulates, and a container: a directory with a real shim and real
// executor processes, for which the test binary is used.
type fixture struct {
	testing.TB
	dir     task.Dir
	env     []string
	server  *httptest.Server
	shim    *exec.Cmd
	exited  chan struct{} // closed when the shim is reaped
	exitErr error         // exit error of the shim

	mu              sync.Mutex
	changed         chan struct{} // closed and replaced when a field below changes
	stream          *wire.Stream  // the latest subscription
	subscriptions   []*api.Call_Subscribe
	updates         []mesos.TaskStatus // in the order of arrival
	withholdAcks    bool               // updates are accepted, but not acknowledged
	subscribeStatus int                // HTTP status for SUBSCRIBE; 0: it succeeds
	numRejected     int                // SUBSCRIBE calls that failed
}

func newFixture(t testing.TB, env ...string) *fixture {
	t.Helper()
	shim := programs.Path(t, "dewar-shim") // may skip the test, so it comes before anything that needs cleanup
	f := &fixture{TB: t, dir: task.Dir(t.TempDir()), changed: make(chan struct{}), exited: make(chan struct{})}
	f.server = httptest.NewServer(http.HandlerFunc(f.serveHTTP))
	f.env = append([]string{
		"PATH=" + os.Getenv("PATH"), supervisorEnv + "=1", "GORACE=" + os.Getenv("GORACE"), "SHIM=" + shim, "DEWAR_BRAIN_RETRY=0s",
		"MESOS_FRAMEWORK_ID=f", "MESOS_EXECUTOR_ID=x", "MESOS_DIRECTORY=" + string(f.dir), "MESOS_SANDBOX=" + string(f.dir),
		"MESOS_AGENT_ENDPOINT=" + f.server.Listener.Addr().(*net.TCPAddr).String(),
		"MESOS_CHECKPOINT=1", "MESOS_RECOVERY_TIMEOUT=2mins", "MESOS_SUBSCRIPTION_BACKOFF_MAX=200ms",
		"MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD=5secs", TokenEnv + "=secret",
	}, env...)
	t.Cleanup(f.cleanup)
	return f
}

// start starts the container's first process, as an agent does.
func (f *fixture) start() {
	f.Helper()
	f.startIn(exec.Command(programs.Path(f, "dewar-shim"), string(f.dir), "--", os.Args[0]))
}

// startIn starts a command as the container's first process.
func (f *fixture) startIn(cmd *exec.Cmd) {
	f.Helper()
	cmd.Env, cmd.Dir = f.env, string(f.dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		f.Fatal(err)
	}
	f.shim = cmd
	go func() {
		defer close(f.exited)
		f.exitErr = f.shim.Wait()
	}()
}

func (f *fixture) cleanup() {
	for left := f.processes(); len(left) > 0; left = f.processes() {
		for pid := range left {
			syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
		time.Sleep(time.Millisecond) // there is no notification of the end of a process that is not a child
	}
	if f.shim != nil {
		<-f.exited
	}
	f.mu.Lock()
	if f.stream != nil {
		f.stream.Close()
	}
	f.mu.Unlock()
	f.server.CloseClientConnections()
	f.server.Close()
	if f.Failed() {
		f.Logf("executor log:\n%s", f.readFile("brain.log"))
		for _, u := range f.updates {
			f.Logf("update %s %s", u.GetState(), u.GetMessage())
		}
	}
}

// serveHTTP handles the executor's calls, as an agent does.
func (f *fixture) serveHTTP(w http.ResponseWriter, r *http.Request) {
	var call api.Call
	if err := wire.ReadCall(r, &call); err != nil {
		wire.WriteError(w, err)
		return
	}
	switch call.Type {
	case api.Call_SUBSCRIBE:
		f.subscribe(w, r, call.Subscribe)
	case api.Call_UPDATE:
		f.mu.Lock()
		f.updates = append(f.updates, call.Update.Status)
		if !f.withholdAcks {
			f.acknowledge(call.Update.Status)
		}
		f.notifyChange()
		f.mu.Unlock()
		wire.WriteAccepted(w)
	default:
		wire.WriteAccepted(w)
	}
}

func (f *fixture) subscribe(w http.ResponseWriter, r *http.Request, call *api.Call_Subscribe) {
	stream, err := wire.NewStream(r)
	f.mu.Lock()
	if f.subscribeStatus != 0 {
		err = wire.Errorf(f.subscribeStatus, "not now")
	}
	if err != nil {
		f.numRejected++
		f.notifyChange()
		f.mu.Unlock()
		wire.WriteError(w, err)
		return
	}
	stream.Send(&api.Event{Type: api.Event_SUBSCRIBED, Subscribed: &api.Event_Subscribed{
		ExecutorInfo:  mesos.ExecutorInfo{ExecutorID: mesos.ExecutorID{Value: "x"}},
		FrameworkInfo: mesos.FrameworkInfo{User: "root", Name: "test"},
		AgentInfo:     mesos.AgentInfo{ID: &mesos.AgentID{Value: "a1"}, Hostname: "localhost"},
		ContainerID:   &mesos.ContainerID{Value: "c1"},
	}})
	f.stream, f.subscriptions = stream, append(f.subscriptions, call)
	for _, u := range call.UnacknowledgedUpdates {
		f.updates = append(f.updates, u.Status)
		f.acknowledge(u.Status)
	}
	f.notifyChange()
	f.mu.Unlock()
	stream.Serve(w, r)
}

// acknowledge and notifyChange must be called with the lock held.
func (f *fixture) acknowledge(s mesos.TaskStatus) {
	f.stream.Send(&api.Event{Type: api.Event_ACKNOWLEDGED, Acknowledged: &api.Event_Acknowledged{TaskID: s.TaskID, UUID: s.UUID}})
}

func (f *fixture) notifyChange() {
	close(f.changed)
	f.changed = make(chan struct{})
}

// waitFor waits until the executor's calls satisfy a condition.
func (f *fixture) waitFor(what string, cond func() bool) {
	f.Helper()
	end := time.After(testTimeout)
	for {
		f.mu.Lock()
		done, changed := cond(), f.changed
		f.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-end:
			f.Fatalf("timed out waiting until %s", what)
		}
	}
}

// waitForSubscriptions waits for the nth subscription.
func (f *fixture) waitForSubscriptions(n int) {
	f.Helper()
	f.waitFor(fmt.Sprintf("subscription %d arrives", n), func() bool { return len(f.subscriptions) >= n })
}

// setWithholdAcks sets whether the agent acknowledges updates, from the next one on.
func (f *fixture) setWithholdAcks(withhold bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.withholdAcks = withhold
}

// sendEvent sends an event to the executor.
func (f *fixture) sendEvent(e api.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stream.Send(&e)
}

// launch launches a task that runs a command line.
func (f *fixture) launch(id, cmdline string, options ...func(*mesos.TaskInfo)) {
	shell := true
	info := mesos.TaskInfo{
		Name: id, TaskID: mesos.TaskID{Value: id}, AgentID: mesos.AgentID{Value: "a1"},
		Command: &mesos.CommandInfo{Shell: &shell, Value: &cmdline},
	}
	for _, change := range options {
		change(&info)
	}
	f.sendEvent(api.Event{Type: api.Event_LAUNCH, Launch: &api.Event_Launch{Task: info}})
}

func (f *fixture) kill(id string, grace time.Duration) {
	f.sendEvent(api.Event{Type: api.Event_KILL, Kill: &api.Event_Kill{
		TaskID:     mesos.TaskID{Value: id},
		KillPolicy: &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: int64(grace)}},
	}})
}

// waitForState waits until a task is reported in a state.
func (f *fixture) waitForState(id string, state mesos.TaskState) (found mesos.TaskStatus) {
	f.Helper()
	f.waitFor(fmt.Sprintf("%s is %s", id, state), func() bool {
		for _, u := range f.updates {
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
func (f *fixture) states(id string) []mesos.TaskState {
	f.mu.Lock()
	defer f.mu.Unlock()
	var states []mesos.TaskState
	for i, u := range f.updates {
		repeated := false
		for _, earlier := range f.updates[:i] {
			repeated = repeated || bytes.Equal(earlier.UUID, u.UUID)
		}
		if u.TaskID.Value == id && !repeated {
			states = append(states, u.GetState())
		}
	}
	return states
}

// waitForExit waits until the container has ended.
func (f *fixture) waitForExit() {
	f.Helper()
	select {
	case <-f.exited:
	case <-time.After(testTimeout):
		f.Fatal("timed out waiting for the container to exit")
	}
	if f.exitErr != nil {
		f.Errorf("the container's first process: %v", f.exitErr)
	}
}

// readFile returns the content of a file in the task's directory.
func (f *fixture) readFile(name string) string {
	b, err := os.ReadFile(filepath.Join(string(f.dir), name))
	if err != nil {
		return ""
	}
	return string(b)
}
