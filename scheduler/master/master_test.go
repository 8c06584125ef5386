package master_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/internal/minimesos/faults"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/test/needs"
)

// A task is launched, runs, is reconciled, and is killed.
func TestLifeOfATask(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	w := newWorld(t, "")
	id, agent := w.launch()
	w.reported(id, core.TaskStarting)
	if r := w.reported(id, core.TaskRunning); r.Agent != agent {
		t.Errorf("it runs on %q, not on %q", r.Agent, agent)
	}
	w.living(id)
	w.Reconcile([]*core.Task{{ID: id, Agent: agent}, {ID: "stranger"}})
	if r := w.reported(id, core.TaskRunning); r.Reason != "REASON_RECONCILIATION" {
		t.Errorf("%+v", r)
	}
	w.reported("stranger", core.TaskPartitioned)
	w.Reconcile(nil)
	w.reported(id, core.TaskRunning)
	w.Kill(id, agent)
	w.reported(id, core.TaskKilled)
	w.living()
}

// A task that cannot be launched is reported as lost, with the reason.
func TestNotLaunched(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	w := newWorld(t, "")
	for name, c := range map[string]struct {
		change func(*core.Launch)
		why    string
		reason string
	}{
		// decline it for some time, because await would skip an offer that comes before
		// the report
		"an old offer": {func(l *core.Launch) { w.Decline(l.Offers, 3*time.Second) }, "it was not launched: the master had taken back what it had offered", "REASON_INVALID_OFFERS"},
		"too much":     {func(l *core.Launch) { l.Tasks[0].Config.Job.Task.Resources.CPU = 1000 }, "cpus are missing of 1000", ""},
		"a port":       {func(l *core.Launch) { l.Tasks[0].Task.Ports["http"] = 1 }, "port 1 is not in them", ""},
	} {
		id, _ := w.launch(c.change)
		if r := w.reported(id, core.TaskLost); !strings.Contains(r.Message, c.why) || r.Reason != c.reason || r.Machine != (c.reason != "") {
			t.Errorf("%s: %+v", name, r)
		}
	}
	id, _ := w.launch() // the remaining resources were offered again
	w.reported(id, core.TaskRunning)
}

// A session that was left does not count as a failure, so there is no back-off.
func TestLeavingIsNoFailure(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "")
	begun := time.Now()
	for range 12 {
		w.Leave()
		w.subscribe()
	}
	if took := time.Since(begun); took > 20*time.Second { // if each counted, it would take at least 26 s
		t.Errorf("12 sessions that were left took %v", took)
	}
}

// Any failure of the connection ends the session. After the next Subscribe the task is
// still there.
func TestSessionEnds(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	w := newWorld(t, "")
	id, agent := w.launch()
	w.reported(id, core.TaskRunning)
	kill := func() { w.Kill(id, agent) }
	for _, c := range []struct {
		name string
		does func() (heal func())
		says string
	}{
		{"all connections are cut", func() func() { w.CutSchedulers(); return nil }, ""},
		{"the stream says nothing", func() func() { return w.Inject(minimesos.ToSchedulers(), faults.Rule{Do: faults.Hold}) }, "timeout"},
		{"a call is not answered", func() func() {
			defer kill()
			return w.Inject(minimesos.FromSchedulers(), faults.Rule{Message: "KILL", Next: 1, Do: faults.Drop})
		}, "read the master's answer to KILL"},
		{"a call is refused", func() func() {
			defer kill()
			return w.Inject(minimesos.FromSchedulers(), faults.Rule{Message: "KILL", Next: 1, Do: faults.Answer, Status: 503})
		}, "answered 503 Service Unavailable to KILL"},
		{"the master dies", func() func() {
			if err := w.StopMaster(); err != nil {
				t.Error(err)
			}
			return func() {
				if err := w.StartMaster(); err != nil {
					t.Error(err)
				}
			}
		}, ""},
	} {
		t.Log(c.name)
		heal := c.does()
		if e := w.ended(); e.FailedOver || e.Removed || !strings.Contains(e.Err.Error(), c.says) {
			t.Errorf("%s: %+v", c.name, e)
		}
		if heal != nil {
			heal()
		}
		w.subscribe()
		w.Reconcile([]*core.Task{{ID: id, Agent: agent}})
		w.reported(id, core.TaskRunning)
	}
	w.living(id)
}

// An update without an acknowledgement is repeated, even in the next session.
func TestUnacknowledged(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "")
	id, _ := w.launch()
	heal := w.Inject(minimesos.FromSchedulers(), faults.Rule{Message: "ACKNOWLEDGE", Do: faults.Drop})
	w.reported(id, core.TaskStarting)
	w.ended()
	heal()
	w.subscribe()
	w.reported(id, core.TaskStarting)
	w.reported(id, core.TaskRunning)
}

// If a second scheduler subscribes with the same id, the first one is told so. After
// Teardown, the id is rejected.
func TestFailedOverAndRemoved(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "")
	second, err := master.Open(master.Config{Masters: w.Master(), Log: t.Logf})
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	second.Subscribe(w.framework)
	if e := w.ended(); !e.FailedOver || e.Removed {
		t.Errorf("%+v", e)
	}
	if n := <-second.News(); n.Subscribed == nil || n.Subscribed.FrameworkID != w.framework {
		t.Errorf("%+v", n)
	}
	second.Teardown()
	for n := range second.News() {
		if n.Ended != nil {
			break
		}
	}
	w.Subscribe(w.framework)
	if e := w.ended(); !e.Removed {
		t.Errorf("%+v", e)
	}
	w.framework = ""
	w.subscribe()
}

// While a session seems to go on, as that of a machine without power, the master keeps
// its filters. The next session gets all offers nevertheless.
func TestFiltersOfAnEarlierSession(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "")
	offered := w.await("an offer", func(n master.News) bool { return len(n.Offers) > 0 }).Offers[0].ID
	w.Decline([]string{offered}, time.Hour)
	w.Reconcile([]*core.Task{{ID: "unknown"}})
	w.await("an answer to what came after the decline", func(n master.News) bool { return n.Reported != nil })
	second, err := master.Open(master.Config{Masters: w.Master(), Log: t.Logf})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Conn.Close()
	w.Conn = second
	w.subscribe()
	w.await("the same offer", func(n master.News) bool { return len(n.Offers) > 0 })
}

// An agent is cut off, and comes back.
func TestUnreachable(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "")
	id, agent := w.launch()
	w.reported(id, core.TaskRunning)
	heal := w.Part(0)
	if r := w.reported(id, core.TaskPartitioned); r.Agent != agent {
		t.Errorf("%+v", r)
	}
	w.await("the loss of the agent", func(n master.News) bool { return n.AgentLost == agent })
	heal()
	w.reported(id, core.TaskRunning)
}

// No News of an earlier session is delivered, and Close ends all attempts.
func TestLeave(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "")
	for range 20 {
		w.Subscribe(w.framework)
	}
	w.subscribe()
	offered := w.await("an offer", func(n master.News) bool { return len(n.Offers) > 0 }).Offers[0].ID
	w.Decline([]string{offered}, time.Millisecond)
	w.await("the offer again", func(n master.News) bool { return len(n.Offers) > 0 })
	w.Suppress()
	w.Revive()
	w.subscribe()
}
