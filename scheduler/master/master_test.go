package master_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/local/minimesos/faults"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/test/cluster"
)

// virtualFixture is a connection to the master of a cluster in virtual time, with one host.
type virtualFixture struct {
	*fixture
	cluster *cluster.Cluster
	config  master.Config
}

func runVirtual(t *testing.T, test func(*testing.T, *virtualFixture)) {
	cluster.Run(t, cluster.Config{Hosts: 1}, func(t *testing.T, c *cluster.Cluster) {
		c.Nodes[0].Kill() // the test is the only scheduler
		config := master.Config{Masters: strings.TrimPrefix(cluster.MasterURL, "http://"), Dial: c.Client.Dial}
		test(t, &virtualFixture{newFixture(t, config), c, config})
	})
}

func (f *virtualFixture) waitForRunning(want ...string) {
	f.Helper()
	f.cluster.Until(fmt.Sprintf("the tasks %q", want), func() bool {
		return slices.EqualFunc(f.cluster.Tasks("www/prod/web"), want, func(t *cluster.Task, id string) bool { return t.ID == id })
	})
}

// A task is launched, runs, is reconciled, and is killed.
func TestTaskLifecycle(t *testing.T) {
	runVirtual(t, func(t *testing.T, f *virtualFixture) {
		id, agent := f.launch()
		f.waitForStatus(id, fsm.TaskStarting)
		if r := f.waitForStatus(id, fsm.TaskRunning); r.Agent != agent {
			t.Errorf("the task runs on %q, want %q", r.Agent, agent)
		}
		f.waitForRunning(id)
		f.Reconcile([]*fsm.Task{{ID: id, Agent: agent}, {ID: "stranger"}})
		f.waitForReconciled(id)
		f.waitForStatus("stranger", fsm.TaskPartitioned)
		f.Reconcile(nil)
		f.waitForReconciled(id)
		f.Kill(leader.Kill{Task: id, Agent: agent}, new(fsm.State))
		f.waitForStatus(id, fsm.TaskKilled)
		f.waitForRunning()
	})
}

// A task that cannot be launched is reported as lost, with the reason.
func TestNotLaunched(t *testing.T) {
	runVirtual(t, func(t *testing.T, f *virtualFixture) {
		for name, c := range map[string]struct {
			change func(*leader.Launch)
			why    string
			reason string
		}{
			// Decline it until Revive, because waitForStatus would skip an offer that comes before
			// the report.
			"an old offer": {func(l *leader.Launch) { f.Decline(l.Offers, time.Hour) }, "launch failed: the master rescinded the offer", "REASON_INVALID_OFFERS"},
			"too much":     {func(l *leader.Launch) { l.Tasks[0].Config.Job.Task.Resources.CPU = 1000 }, "not enough cpus: 1000 needed", ""},
			"a port":       {func(l *leader.Launch) { l.Tasks[0].Task.Ports["http"] = 1 }, "port 1 was not offered", ""},
		} {
			id, _ := f.launch(c.change)
			if r := f.waitForStatus(id, fsm.TaskLost); !strings.Contains(r.Message, c.why) || r.Reason != c.reason || r.HostFault != (c.reason != "") {
				t.Errorf("%s: got %+v, want a message with %q", name, r, c.why)
			}
			if name == "an old offer" {
				f.Revive()
			}
		}
		id, _ := f.launch() // the remaining resources were offered again
		f.waitForStatus(id, fsm.TaskRunning)
	})
}

// A session that was left does not count as a failure, so there is no back-off.
func TestLeaveIsNotError(t *testing.T) {
	runVirtual(t, func(t *testing.T, f *virtualFixture) {
		start := time.Now()
		for range 12 {
			f.Leave()
			f.subscribe()
		}
		if took := time.Since(start); took > 2*time.Second { // each may wait for the initial backoff
			t.Errorf("leaving 12 sessions took %v, want at most 2s", took)
		}
	})
}

// Any failure of the connection ends the session. After the next Subscribe the task is
// still there.
func TestSessionEnds(t *testing.T) {
	runVirtual(t, func(t *testing.T, f *virtualFixture) {
		id, agent := f.launch()
		f.waitForStatus(id, fsm.TaskRunning)
		kill := func() { f.Kill(leader.Kill{Task: id, Agent: agent}, new(fsm.State)) }
		for _, c := range []struct {
			name string
			does func() (heal func())
			says string
		}{
			{"all connections are cut", func() func() { f.cluster.Net.Reset("client", "master"); return nil }, ""},
			{"a call is not answered", func() func() {
				defer kill()
				return f.cluster.Mesos.Calls.Add(faults.Rule{Message: "KILL", Count: 1, Fault: faults.Drop})
			}, "read the master's response to KILL"},
			{"a call is refused", func() func() {
				defer kill()
				return f.cluster.Mesos.Calls.Add(faults.Rule{Message: "KILL", Count: 1, Fault: faults.Reject, Status: 503})
			}, "returned 503 Service Unavailable for KILL"},
			{"the master dies", func() func() {
				f.cluster.StopMaster()
				return f.cluster.StartMaster
			}, ""},
		} {
			t.Log(c.name)
			heal := c.does()
			if e := f.waitForEnded(); e.FailedOver || e.Removed || !strings.Contains(e.Err.Error(), c.says) {
				t.Errorf("%s: got %+v, want an error with %q", c.name, e, c.says)
			}
			if heal != nil {
				heal()
			}
			f.subscribe()
			f.reconcileUntilRunning(id, agent)
		}
		f.waitForRunning(id)
	})
}

// A stream without heartbeats ends the session too.
func TestSilentStreamEndsSession(t *testing.T) {
	runVirtual(t, func(t *testing.T, f *virtualFixture) {
		id, agent := f.launch()
		f.waitForStatus(id, fsm.TaskRunning)
		heal := f.cluster.Mesos.Events.Add(faults.Rule{Fault: faults.Hold})
		if e := f.waitForEnded(); e.FailedOver || e.Removed || !strings.Contains(e.Err.Error(), "timeout") {
			t.Errorf("got %+v, want a timeout", e)
		}
		heal()
		f.subscribe()
		f.reconcileUntilRunning(id, agent)
		f.waitForRunning(id)
	})
}

// An update without an acknowledgement is repeated, even in the next session.
func TestUnacknowledged(t *testing.T) {
	runVirtual(t, func(t *testing.T, f *virtualFixture) {
		id, _ := f.launch()
		heal := f.cluster.Mesos.Calls.Add(faults.Rule{Message: "ACKNOWLEDGE", Fault: faults.Drop})
		f.waitForStatus(id, fsm.TaskStarting)
		f.waitForEnded()
		heal()
		f.subscribe()
		f.waitForStatus(id, fsm.TaskStarting)
		f.waitForStatus(id, fsm.TaskRunning)
	})
}

// If a second scheduler subscribes with the same id, the first one is told so. After
// Teardown, the id is rejected.
func TestFailedOverAndRemoved(t *testing.T) {
	runVirtual(t, func(t *testing.T, f *virtualFixture) {
		f.waitForCalls() // a rejected REVIVE would end the session for another reason
		second := open(t, f.config)
		second.Subscribe(f.framework)
		if e := f.waitForEnded(); !e.FailedOver || e.Removed {
			t.Errorf("got %+v, want a failover", e)
		}
		if n := <-second.Events(); n.Subscribed == nil || n.Subscribed.FrameworkID != f.framework {
			t.Errorf("got %+v, want a subscription", n)
		}
		second.Teardown()
		for n := range second.Events() {
			if n.Ended != nil {
				break
			}
		}
		f.Subscribe(f.framework)
		if e := f.waitForEnded(); !e.Removed {
			t.Errorf("got %+v, want a removed framework", e)
		}
		f.framework = ""
		f.subscribe()
	})
}

// The master keeps the filters of a session that seems alive, for example after a power loss.
// The next session still gets all offers.
func TestFiltersOfEarlierSession(t *testing.T) {
	runVirtual(t, func(t *testing.T, f *virtualFixture) {
		offered := f.waitForEvent("an offer", func(n master.Event) bool { return len(n.Offers) > 0 }).Offers[0].ID
		f.Decline([]string{offered}, time.Hour)
		f.waitForCalls()
		second := open(t, f.config)
		f.Conn = second
		f.subscribe()
		f.waitForEvent("the same offer", func(n master.Event) bool { return len(n.Offers) > 0 })
	})
}

// An agent is partitioned and then reconnects.
func TestUnreachable(t *testing.T) {
	runVirtual(t, func(t *testing.T, f *virtualFixture) {
		id, agent := f.launch()
		f.waitForStatus(id, fsm.TaskRunning)
		host := f.cluster.Hosts[0]
		host.Partition()
		if r := f.waitForStatus(id, fsm.TaskPartitioned); r.Agent != agent {
			t.Errorf("got %+v, want agent %s", r, agent)
		}
		f.waitForEvent("the loss of the agent", func(n master.Event) bool { return n.AgentLost == agent })
		host.Recover()
		f.waitForStatus(id, fsm.TaskRunning)
	})
}

// No event of an earlier session is delivered, and Close stops all attempts.
func TestLeave(t *testing.T) {
	runVirtual(t, func(t *testing.T, f *virtualFixture) {
		for range 20 {
			f.Subscribe(f.framework)
		}
		f.subscribe()
		offered := f.waitForEvent("an offer", func(n master.Event) bool { return len(n.Offers) > 0 }).Offers[0].ID
		f.Decline([]string{offered}, time.Millisecond)
		f.waitForEvent("the offer again", func(n master.Event) bool { return len(n.Offers) > 0 })
		f.Suppress()
		f.Revive()
		f.subscribe()
	})
}
