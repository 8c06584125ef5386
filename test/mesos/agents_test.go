package mesos

import (
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/needs"
)

// An agent is killed and restarted repeatedly. The task is unaffected, and its terminal state
// is reported.
func TestAgentRestarts(t *testing.T) {
	needs.AnyUser(t)
	f := newFixture(t, func(c *minimesos.Config) { c.Agent.ReregistrationTimeout = reregistrationTimeout })
	f.launch(f.task("web", process("server", f.recordRun("web", "server")+"sleep 1000")))
	f.waitForState("web", mesos.TASK_STARTING, 30*time.Second)
	for range 10 {
		if err := f.cluster.StopAgent(0); err != nil {
			t.Fatal(err)
		}
		if err := f.cluster.StartAgent(0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(50 * time.Millisecond)
	}
	f.waitForState("web", mesos.TASK_RUNNING, 30*time.Second)
	f.waitForRun("web", "server")
	for len(f.liveProcesses()) == 1 && len(f.states("web")) < 3 {
		f.kill("web", time.Second) // a KILL may be lost, and the scheduler repeats it
		time.Sleep(100 * time.Millisecond)
	}
	f.waitForState("web", mesos.TASK_KILLED, 30*time.Second)
	if runs := f.ledger("web", "server"); len(runs) != 1 {
		t.Errorf("got %d runs of the server, want 1", len(runs))
	}
}
