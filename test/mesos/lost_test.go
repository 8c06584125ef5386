package mesos

import (
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/faults"
	"github.com/dewarhq/dewar/test/support/needs"
)

// If no supervisor has recorded a LAUNCH, the task is reported as TASK_DROPPED within
// 5 s, and none of its processes has run.
func TestLostLaunch(t *testing.T) {
	needs.AnyUser(t)
	f := newFixture(t)
	f.cluster.Minimesos().Inject(minimesos.ToExecutors(0), faults.Rule{Message: "LAUNCH", Count: 1, Fault: faults.Disconnect})
	f.launch(f.task("web", process("server", f.recordRun("web", "server")+"sleep 1000")))
	start := time.Now()
	f.waitForState("web", mesos.TASK_DROPPED, 20*time.Second)
	if took := time.Since(start); took > 5*time.Second {
		t.Errorf("TASK_DROPPED took %s, want at most 5s", took)
	}
	f.waitForExit("x-web", 20*time.Second)
	if runs := f.ledger("web", "server"); len(runs) > 0 {
		t.Errorf("got runs %v, want none", runs)
	}
}

// An agent is frozen until the master marks it unreachable. The task keeps running, and its
// terminal state is reported.
func TestUnreachableAgent(t *testing.T) {
	needs.AnyUser(t)
	f := newFixture(t, func(c *minimesos.Config) {
		c.Master.PingTimeout, c.Master.MaxPingTimeouts = 200*time.Millisecond, 3
	})
	f.launch(f.task("web", process("server", f.recordRun("web", "server")+"sleep 1000")))
	f.waitForState("web", mesos.TASK_RUNNING, 30*time.Second)
	f.waitForRun("web", "server")
	thaw := f.cluster.Minimesos().Freeze(0)
	f.waitForState("web", mesos.TASK_UNREACHABLE, 30*time.Second)
	thaw()
	f.waitForEvent("TASK_RUNNING after the thaw", 30*time.Second, func() bool {
		all := f.updates["web"]
		return all[len(all)-1].GetState() == mesos.TASK_RUNNING
	})
	f.kill("web", time.Second)
	f.waitForState("web", mesos.TASK_KILLED, 30*time.Second)
	if runs := f.ledger("web", "server"); len(runs) != 1 {
		t.Errorf("got %d runs of the server, want 1", len(runs))
	}
}
