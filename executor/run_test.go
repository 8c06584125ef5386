package executor

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	api "github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// startRunning returns a fixture with a running task.
func startRunning(t *testing.T, cmdline string, env ...string) *fixture {
	f := newFixture(t, env...)
	f.start()
	f.waitForSubscriptions(1)
	f.launch("t1", cmdline)
	f.waitForState("t1", mesos.TASK_RUNNING)
	return f
}

func (f *fixture) checkStates(states ...mesos.TaskState) {
	f.Helper()
	// TASK_RUNNING is repeated if the task lives long enough to become ready.
	got := slices.CompactFunc(f.states("t1"), func(a, b mesos.TaskState) bool { return a == mesos.TASK_RUNNING && a == b })
	if !slices.Equal(got, states) {
		f.Errorf("reported states: got %v, want %v", got, states)
	}
}

// checkReserveIsReleased checks that the session file of a finished task has no reserved blocks.
func (f *fixture) checkReserveIsReleased() {
	f.Helper()
	var st syscall.Stat_t
	if err := syscall.Stat(f.dir.Session(), &st); err != nil {
		f.Fatal(err)
	}
	if used := st.Blocks * 512; used >= st.Size+reservedBytes {
		f.Errorf("the session file has %d bytes, but occupies %d", st.Size, used)
	}
	if spares, _ := filepath.Glob(filepath.Join(string(f.dir), "*.next")); len(spares) > 0 {
		f.Errorf("the task still has %s", spares)
	}
}

func TestFinished(t *testing.T) {
	f := startRunning(t, "exit 0")
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_FINISHED)
	f.checkReserveIsReleased()
}

// A command is reported as running even if it exits while the executor's loop is busy.
func TestRunningIsNotSkipped(t *testing.T) {
	f := newFixture(t, "STALL_POINT=before writing session.TaskStarted")
	f.start()
	f.waitForSubscriptions(1)
	f.launch("t1", "exit 0")
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_FINISHED)
}

// The task's metrics include the state of the connection with the agent.
func TestMetrics(t *testing.T) {
	f := startRunning(t, "sleep 1000")
	want := regexp.MustCompile(`(?s)\ndewar_agent_connected\S+ 1\n.*\ndewar_agent_updates_total\S+ [23]\n.*\ndewar_agent_updates_unacknowledged\S+ 0\n`)
	var text []byte
	var err error
	matches := func() bool {
		text, err = control.Fetch(t.Context(), f.dir, control.PathMetrics, nil)
		return want.Match(text)
	}
	if !wait.Poll(testTimeout, matches) {
		t.Fatalf("metrics do not match %s (error: %v):\n%s", want, err, text)
	}
	f.kill("t1", 0)
	f.waitForExit()
}

func TestKilled(t *testing.T) {
	// A child that a shell is just starting may miss the signal, so none lives long.
	f := startRunning(t, "trap 'exit 3' TERM; while :; do sleep 0.1; done")
	f.kill("t1", time.Minute)
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
}

// A second KILL with a shorter grace period ends a task that ignores the first signal.
func TestSecondKillShortensGrace(t *testing.T) {
	f := startRunning(t, "trap '' TERM; while :; do sleep 1000; done")
	f.kill("t1", time.Hour)
	f.kill("t1", 0)
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
}

// SHUTDOWN ends a task within the agent's time, whatever the task's own grace period is.
func TestShutdown(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	// The executor has a fifth of this time to report the task's end.
	f := newFixture(t, "MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD=10secs")
	f.start()
	f.waitForSubscriptions(1)
	f.launch("t1", "trap '' TERM; while :; do sleep 1000; done", func(i *mesos.TaskInfo) {
		i.KillPolicy = &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: int64(time.Hour)}}
	})
	f.waitForState("t1", mesos.TASK_RUNNING)
	f.sendEvent(api.Event{Type: api.Event_SHUTDOWN})
	f.waitForState("t1", mesos.TASK_KILLED)
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
}

func TestSecondTask(t *testing.T) {
	f := startRunning(t, "sleep 1000")
	f.launch("t2", "exit 0")
	if u := f.waitForState("t2", mesos.TASK_FAILED); !strings.Contains(u.GetMessage(), `"t1"`) || u.Reason == nil {
		t.Errorf("t2: %s, %s", u.GetMessage(), u.GetReason())
	}
	f.kill("t1", time.Minute)
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
}

func TestInvalidTask(t *testing.T) {
	f := newFixture(t)
	f.start()
	f.waitForSubscriptions(1)
	f.launch("t1", "", func(i *mesos.TaskInfo) { i.Command, i.Data = nil, []byte("no task") })
	if u := f.waitForState("t1", mesos.TASK_FAILED); u.GetMessage() == "" {
		t.Error("the update has no message")
	}
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_FAILED)
	f.checkReserveIsReleased()
}

// A task that is too large is rejected with a reason. Otherwise the agent would report it as
// dropped, and the framework would retry forever.
func TestHugeTask(t *testing.T) {
	f := newFixture(t)
	f.start()
	f.waitForSubscriptions(1)
	f.launch("t1", "exit 0", func(i *mesos.TaskInfo) { i.Data = make([]byte, 5<<20) })
	if u := f.waitForState("t1", mesos.TASK_FAILED); !strings.Contains(u.GetMessage(), "too large") {
		t.Errorf("unexpected message %q", u.GetMessage())
	}
	f.waitForExit()
}

// If the shim is killed, its remaining processes are killed, and the agent gets an update if it is
// still connected.
func TestShimKilled(t *testing.T) {
	f := startRunning(t, "sleep 1000")
	f.shim.Process.Kill()
	if u := f.waitForState("t1", mesos.TASK_LOST); u.GetMessage() == "" {
		t.Error("the update has no message")
	}
	f.eventually("all processes have exited", func() bool { return len(f.processes()) == 0 })
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_LOST)
	f.checkReserveIsReleased()
}

// The agent is away for longer than the recovery timeout.
func TestRecoveryTimeout(t *testing.T) {
	needs.Time(t)
	f := startRunning(t, "sleep 1000", "MESOS_RECOVERY_TIMEOUT=1secs")
	f.mu.Lock()
	f.subscribeStatus = 503
	f.stream.Close()
	f.mu.Unlock()
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING)
}

// An agent that comes back receives the missed updates once and in order.
func TestAgentReconnects(t *testing.T) {
	f := startRunning(t, "until test -e done; do sleep 0.01; done; exit 3")
	f.mu.Lock()
	f.subscribeStatus = 503
	f.stream.Close()
	f.mu.Unlock()
	f.eventually("the agent is marked as disconnected", func() bool { _, err := os.Stat(f.dir.AgentDisconnected()); return err == nil })
	f.touch("done")
	f.eventually("the terminal update is recorded", func() bool { return strings.Count(f.readFile("session"), `"type":"told"`) == 3 })
	f.mu.Lock()
	before := f.numRejected
	f.mu.Unlock()
	f.waitFor("a call that may predate the update is rejected", func() bool { return f.numRejected > before })
	f.mu.Lock()
	f.subscribeStatus = 0
	f.mu.Unlock()
	f.waitForExit()
	if _, err := os.Stat(f.dir.AgentDisconnected()); err == nil {
		t.Error("the agent is still marked as disconnected")
	}
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_FAILED)
	if last := f.subscriptions[len(f.subscriptions)-1]; len(last.UnacknowledgedUpdates) != 1 {
		t.Errorf("the last subscription lists %d updates", len(last.UnacknowledgedUpdates))
	}
}

// The user's processes do not get the executor's token.
func TestToken(t *testing.T) {
	f := startRunning(t, "env > env; exit 0")
	f.waitForExit()
	env := f.readFile("sandbox/env")
	if !strings.Contains(env, "HOME=") {
		t.Errorf(`environment = %q, want it to contain "HOME="`, env)
	}
	if strings.Contains(env, "secret") {
		t.Errorf(`environment = %q, want it not to contain "secret"`, env)
	}
	if strings.Contains(env, TokenEnv) {
		t.Errorf("environment = %q, want it not to contain %q", env, TokenEnv)
	}
}

// TERM to the container's first process ends the container, even if there is no task yet.
func TestTermWhileIdle(t *testing.T) {
	f := newFixture(t)
	f.start()
	// The executor connects to the shim before it handles the agent's first event.
	f.eventually("the executor has handled SUBSCRIBED", func() bool { return strings.Contains(f.readFile("brain.log"), "subscribed with agent") })
	f.shim.Process.Signal(syscall.SIGTERM)
	f.waitForExit()
}

// An executor that has not yet reported how its task ended is not considered hung when the shim
// receives SIGTERM.
func TestTermWithUnacknowledgedUpdate(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	f := newFixture(t, "DEWAR_SHUTDOWN_PATIENCE=2s") // the update is resent and acknowledged after 3s
	f.withholdAcks = true
	f.start()
	f.waitForSubscriptions(1)
	f.launch("t1", "", func(i *mesos.TaskInfo) { i.Command, i.Data = nil, []byte("no task") })
	f.waitForState("t1", mesos.TASK_FAILED)
	f.shim.Process.Signal(syscall.SIGTERM)
	f.setWithholdAcks(false)
	f.waitForExit()
	if n := len(f.subscriptions); n != 1 {
		t.Errorf("got %d subscriptions, want 1", n)
	}
}

// Messages, and events that are not understood, change nothing.
func TestUnexpectedEvents(t *testing.T) {
	f := startRunning(t, "sleep 1000")
	f.sendEvent(api.Event{Type: api.Event_MESSAGE, Message: &api.Event_Message{Data: []byte("hello")}})
	f.sendEvent(api.Event{Type: api.Event_ERROR, Error: &api.Event_Error{Message: "odd"}})
	f.sendEvent(api.Event{Type: 77})
	f.sendEvent(api.Event{Type: api.Event_LAUNCH}) // it ends the subscription
	f.waitForSubscriptions(2)
	f.kill("t1", time.Minute)
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
}
