package agent_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/local/minimesos/link"
)

// The scheduler learns how an executor exited, as in the recordings executor-*.
func TestExecutorExit(t *testing.T) {
	for _, c := range []struct {
		name    string
		command mesos.CommandInfo
		status  int32
		reason  mesos.TaskStatus_Reason
		message string
	}{
		{"exits", mesos.CommandInfo{Value: new("exit 7")}, 7 << 8, mesos.REASON_EXECUTOR_TERMINATED, "Executor terminated"},
		{"is killed", mesos.CommandInfo{Value: new("kill -9 $$")}, 9, mesos.REASON_EXECUTOR_TERMINATED, "Executor terminated"},
		{"is missing", mesos.CommandInfo{Value: new("exec /no/such/executor")}, 127 << 8, mesos.REASON_EXECUTOR_TERMINATED, "Executor terminated"},
		{"is missing, without a shell", mesos.CommandInfo{Shell: new(false), Value: new("/no/such/executor")}, 1 << 8, mesos.REASON_EXECUTOR_TERMINATED, "Executor terminated"},
		{"never subscribes", mesos.CommandInfo{Value: new("exec sleep 1000")}, 9, mesos.REASON_EXECUTOR_REGISTRATION_TIMEOUT, "Executor did not register within 400ms"},
		{
			"cannot be fetched", mesos.CommandInfo{URIs: []mesos.CommandInfo_URI{{Value: "/no/such/file"}}, Value: new("true")}, -1,
			mesos.REASON_CONTAINER_LAUNCH_FAILED, "Failed to launch container: fetch /no/such/file: open /no/such/file: no such file or directory",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			var config agent.Config
			if c.reason == mesos.REASON_EXECUTOR_REGISTRATION_TIMEOUT {
				config.RegistrationTimeout = 400 * time.Millisecond
			}
			w := start(t, config)
			w.run(framework(), "a", c.command)
			if got := next[link.ExecutorExited](w); got.Status != c.status {
				t.Errorf("got status %d, want %d", got.Status, c.status)
			}
			got := w.update(mesos.TASK_FAILED)
			if *got.Reason != c.reason || *got.Message != c.message || *got.Source != mesos.SOURCE_AGENT || got.ContainerStatus != nil {
				t.Errorf("got update %v, want %v %q", got, c.reason, c.message)
			}
			w.sync()
			w.expectResponse(400, "Framework cannot be found", "a", executor.Call{Type: executor.Call_SUBSCRIBE, Subscribe: &executor.Call_Subscribe{}})
		})
	}
}

func TestTaskWithoutSandboxIsDropped(t *testing.T) {
	unaware := framework()
	unaware.Capabilities = nil
	for state, f := range map[mesos.TaskState]mesos.FrameworkInfo{mesos.TASK_DROPPED: framework(), mesos.TASK_LOST: unaware} {
		t.Run(state.String(), func(t *testing.T) {
			w := start(t, agent.Config{})
			if err := os.WriteFile(filepath.Join(w.config.WorkDir, "slaves"), nil, 0o644); err != nil {
				t.Fatal(err)
			}
			e := mesos.ExecutorInfo{ExecutorID: mesos.ExecutorID{Value: "x-a"}, Command: &mesos.CommandInfo{Value: new("true")}}
			w.master.Send(link.Run{Framework: f, Executor: e, Tasks: []mesos.TaskInfo{{TaskID: mesos.TaskID{Value: "a"}, Executor: &e}}})
			if got := next[link.ExecutorExited](w); got.Status != -1 {
				t.Errorf("got status %d, want -1", got.Status)
			}
			got := w.update(state)
			if *got.Reason != mesos.REASON_EXECUTOR_TERMINATED || *got.Source != mesos.SOURCE_AGENT {
				t.Errorf("got update %v, want REASON_EXECUTOR_TERMINATED from the agent", got)
			}
			if !strings.HasPrefix(*got.Message, "Failed to create executor directory") {
				t.Errorf("unexpected message %q", *got.Message)
			}
		})
	}
}

// When the first process exits, the other processes of its session are killed.
func TestExitKillsContainer(t *testing.T) {
	w := start(t, agent.Config{ShutdownGrace: 100 * time.Millisecond})
	w.launch("a", `sleep 1000 & echo $! >child
		setsid sh -c 'sleep 1000 & echo $! >grandchild; wait' &
		wait`)
	left := []int{w.pid("a", "child"), w.pid("a", "grandchild")}
	w.subscribe("a", executor.Call_Subscribe{}).next(executor.Event_SUBSCRIBED)
	w.master.Send(link.ShutdownFramework{Framework: f0}) // killed after the grace period, because it ignores SHUTDOWN
	w.waitFor("all processes to exit", func() bool { return !alive(left[0]) && !alive(left[1]) })
	next[link.ExecutorExited](w)

	w.launch("b", "sleep 1000 & echo $! >child; exit 3") // exits by itself
	next[link.ExecutorExited](w)
	if pid := w.pid("b", "child"); alive(pid) {
		t.Errorf("process %d outlived its container", pid)
	}
	w.update(mesos.TASK_FAILED)
}

func TestUpdateDuringShutdownGracePeriod(t *testing.T) {
	w, s := startRunning(t, agent.Config{ShutdownGrace: time.Hour})
	w.master.Send(link.ShutdownExecutor{Framework: f0, Executor: mesos.ExecutorID{Value: "x-a"}})
	s.next(executor.Event_SHUTDOWN)
	w.sendUpdate("a", status("a", mesos.TASK_KILLED, 2))
	s.next(executor.Event_ACKNOWLEDGED)
	w.update(mesos.TASK_KILLED)
}

func TestShutdownGracePeriod(t *testing.T) {
	w, s := startRunning(t, agent.Config{ShutdownGrace: 300 * time.Millisecond})
	w.sendUpdate("a", status("a", mesos.TASK_FINISHED, 2))
	s.next(executor.Event_ACKNOWLEDGED)
	w.update(mesos.TASK_FINISHED)
	requested := time.Now()
	w.master.Send(link.ShutdownExecutor{Framework: f0, Executor: mesos.ExecutorID{Value: "x-a"}})
	s.next(executor.Event_SHUTDOWN)
	if got := next[link.ExecutorExited](w); got.Status != int32(syscall.SIGKILL) || time.Since(requested) < 300*time.Millisecond {
		t.Errorf("executor exited with %d after %v, want SIGKILL after the grace period", got.Status, time.Since(requested))
	}
	s.expectClosed()
}

func TestNoCommandExecutor(t *testing.T) {
	task := []mesos.TaskInfo{{Name: "a", TaskID: mesos.TaskID{Value: "a"}, Command: &mesos.CommandInfo{Value: new("true")}}}
	w := start(t, agent.Config{})
	w.master.Send(link.Run{Framework: framework(), Tasks: task})
	if got := w.update(mesos.TASK_FAILED); !strings.Contains(*got.Message, "this agent has no command executor") {
		t.Errorf("unexpected failure message %q", *got.Message)
	}
	w = start(t, agent.Config{CommandExecutor: &mesos.CommandInfo{Value: new("exit 5")}})
	w.master.Send(link.Run{Framework: framework(), Tasks: task})
	w.update(mesos.TASK_FAILED) // but no ExecutorExited, because the master does not know this executor
}
