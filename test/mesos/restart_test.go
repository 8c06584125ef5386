package mesos

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler/calls"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// A task finishes while the agent is down, and every supervisor that could report it is killed.
// The restarted agent still gets the result, exactly once.
func TestFinishesWhileAgentIsDown(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	f := newFixture(t, func(c *minimesos.Config) { c.Agent.ReregistrationTimeout = reregistrationTimeout })
	f.launch(f.task("job", process("job", f.recordRun("job", "job")+"sleep 1; echo no such table >&2; exit 4")))
	f.waitForState("job", mesos.TASK_RUNNING, 30*time.Second)
	if err := f.cluster.StopAgent(0); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(2 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, pid := range f.supervisors() {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited
		}
	}
	if err := f.cluster.StartAgent(0); err != nil {
		t.Fatal(err)
	}
	if s := f.waitForState("job", mesos.TASK_FAILED, 60*time.Second); !strings.Contains(s.GetMessage(), "no such table") {
		t.Errorf("got message %q, want the process's stderr", s.GetMessage())
	}
	if got := f.states("job"); len(got) != 3 {
		t.Errorf("got states %v, want three", got)
	}
	if runs := f.ledger("job", "job"); len(runs) != 1 {
		t.Errorf("got %d runs, want 1", len(runs))
	}
}

// A repeated KILL reaches a task within seconds, even if its supervisor has just died for the
// third time.
func TestKillAfterSupervisorCrashes(t *testing.T) {
	needs.AnyUser(t)
	f := newFixture(t)
	f.launch(f.task("web", process("server", f.recordRun("web", "server")+"sleep 1000")))
	f.waitForState("web", mesos.TASK_RUNNING, 30*time.Second)
	last := 0
	for range 3 {
		wait.UntilWithin(t, 30*time.Second, "the next supervisor", func() bool {
			pids := f.supervisors()
			if len(pids) == 0 || pids[0] == last {
				return false
			}
			last = pids[0]
			return syscall.Kill(last, syscall.SIGKILL) == nil
		})
	}
	killed := func() bool { return slices.Contains(f.states("web"), mesos.TASK_KILLED) }
	if !wait.Poll(20*time.Second, func() bool {
		f.kill("web", 0)
		return wait.Poll(500*time.Millisecond, killed)
	}) {
		t.Fatalf("got states %v, want TASK_KILLED", f.states("web"))
	}
}

// The scheduler's SHUTDOWN also kills a process that ignores SIGTERM, and the result is
// reported in time.
func TestShutdown(t *testing.T) {
	t.Parallel()
	// The executor has a fifth of the grace period to report the result.
	f := newFixture(t, func(c *minimesos.Config) { c.Agent.ShutdownGrace = 15 * time.Second })
	f.launch(f.task("web", process("server", f.recordRun("web", "server")+"trap '' TERM; while :; do sleep 1; done")))
	f.waitForState("web", mesos.TASK_RUNNING, 30*time.Second)
	f.waitForRun("web", "server")
	f.call(calls.Shutdown("x-web", f.waitForState("web", mesos.TASK_RUNNING, 0).AgentID.Value))
	f.waitForState("web", mesos.TASK_KILLED, time.Minute)
	f.waitForExit("x-web", 20*time.Second)
}
