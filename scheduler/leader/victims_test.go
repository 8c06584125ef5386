package leader

import (
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// The search among many agents takes several decisions. It finds the best of all, for each job
// another one, and accounts for changes in between.
func TestIncrementalVictimSearch(t *testing.T) {
	c := newLargeCluster(t, 1100)
	for _, key := range []string{"ads/prod/a", "ads/prod/b", "ads/prod/c"} {
		c.apply(t, fsm.Event{Created: &fsm.Created{Job: jobOf(key, []string{"1", "service", "cpu=2", "tier=preferred"})}})
	}
	c.now = c.now.Add(2 * preemptionDelay)
	for _, agent := range []string{"agent-100", "agent-101", "agent-999"} { // there one victim is enough
		c.offer(agent)
	}
	if d := c.l.Decide(c.now); !d.Wake.Equal(c.now) {
		t.Fatal("a single decision searched all agents, want it to yield")
	}
	c.apply(t, fsm.Event{Killed: &fsm.Killed{Job: "ads/prod/a"}})
	c.apply(t, fsm.Event{Drained: &fsm.Drained{Hosts: []string{"agent-100"}}})
	c.now = c.now.Add(2 * place.DefaultHold)
	found, _ := c.search()
	var agents []string
	for _, p := range found {
		c.apply(t, fsm.Event{Preempted: p})
		if agents = append(agents, p.Agent); len(p.Victims) != 1 {
			t.Errorf("%d victims on %s", len(p.Victims), p.Agent)
		}
	}
	if !slices.Equal(agents, []string{"agent-101", "agent-999"}) {
		t.Errorf("preempted on %v, want agent-101 and agent-999", agents)
	}
}

// Among the tasks that a pending task outranks, those that an sla_policy requires count as
// protected.
func TestCountPreemptible(t *testing.T) {
	h := newHarness()
	for _, line := range []string{"create www/prod/web 3 service count=2", "running #1", "running #2", "running #3", "create ads/prod/web 1 service tier=preferred"} {
		h.command(line)
	}
	if preemptible, spared := CountPreemptible(&h.s, h.s.Tasks[h.taskID("#4")], h.now, nil); preemptible != 1 || spared != 2 {
		t.Errorf("CountPreemptible = %d, %d, want 1, 2", preemptible, spared)
	}
}

// During an update, each task has the rank of its own revision.
func TestCountPreemptibleByRevision(t *testing.T) {
	h := newHarness()
	for _, line := range []string{
		"create www/prod/web 3 service", "running #1", "running #2", "running #3",
		"create ads/prod/web 1 service tier=preferred",
		"update www/prod/web 3 service tier=preferred", "killed #1", "running #5",
	} {
		h.command(line)
	}
	if eligible, protected := CountPreemptible(&h.s, h.s.Tasks[h.taskID("#4")], h.now, nil); eligible+protected != 2 {
		t.Errorf("CountPreemptible = %d, %d, want the 2 tasks of the old revision in total", eligible, protected)
	}
}

// A preemption entitles one task of the job to the agent, and not its siblings to what a service has freed there.
func TestPreemptorsLeaveEarmarkOfService(t *testing.T) {
	c := newTestCluster(t, 1)
	c.run(t, "create ads/prod/victim 1 cpu=2\nassign #1 a1\nrunning #1\ncreate db/prod/db 1 service cpu=2 tier=preferred\nassign #2 a1\nfailed #2\nassign #3 a1\nrunning #3")
	c.run(t, "create www/prod/web 2 service cpu=2 tier=preferred")
	c.apply(fsm.Event{Preempted: &fsm.Preempted{Task: c.taskID("#4"), Agent: "a1", Victims: []string{c.taskID("#1")}}})
	c.run(t, "killed #1\nfailed #3") // its replacement is in a backoff
	c.cpus[0] = 4.1
	if launched := c.place(2 * time.Second); len(launched) != 1 || launched[0].Job != "www/prod/web" {
		t.Errorf("launched %d tasks, want only one of the job that preempted", len(launched))
	}
}

// A large batch job has a report in almost every Decision. That protects only the task that it is about.
func TestPreemptionDuringReport(t *testing.T) {
	c := newTestCluster(t, 0)
	c.run(t, "create ads/prod/etl 2 cpu=2\nassign #1 a1\nrunning #1\nassign #2 a1\nrunning #2")
	c.run(t, "create www/prod/web 1 service cpu=2 tier=preferred\ndecide\nwait 1m")
	c.l.HandleReport(c.now, fsm.Reported{Task: c.taskID("#2"), Status: fsm.TaskFinished})
	c.run(t, "decide")
	if first, second := c.s.Tasks[c.taskID("#1")], c.s.Tasks[c.taskID("#2")]; first.Status != fsm.TaskKilling || second.Status != fsm.TaskRunning {
		t.Errorf("the tasks are %s and %s, want only the first preempted", first.Status, second.Status)
	}
}

// The offers stay for a second after the revive of a search, and no longer.
func TestSearchHoldsOffersBriefly(t *testing.T) {
	c := newTestCluster(t, 0)
	c.run(t, "create ads/prod/etl 1 cpu=2\nassign #1 a1\nrunning #1\ncreate www/prod/web 1 service cpu=9 tier=preferred")
	c.run(t, "offer o1 a1 1\ndecide\nwait 20s\noffer o2 a2 1\ndecide\nwait 40s\ndecide\noffer o3 a3 1\nwait 20s")
	if d := c.l.Decide(c.now); !d.Revive {
		t.Fatal("the search has not revived the offers")
	}
	c.run(t, "offer o4 a1 1")
	d := c.l.Decide(c.now)
	if len(d.Declines) > 0 || d.Wake.Sub(c.now) != time.Second {
		t.Fatalf("the leader declines %v and wakes after %v, want nothing and 1s", d.Declines, d.Wake.Sub(c.now))
	}
	if d = c.l.Decide(d.Wake); len(d.Declines) != 1 {
		t.Errorf("the leader declines %v, want the expired offer", d.Declines)
	}
}

// Victims were stopped for one job, so not even a job that outranks it may use their resources.
func TestPreemptionEarmarkBindsHigherRank(t *testing.T) {
	c := newTestCluster(t, 1)
	c.run(t, "create ads/prod/victim 1 cpu=2\nassign #1 a1\nrunning #1\ncreate ads/prod/web 1 service cpu=2 priority=1")
	c.apply(fsm.Event{Preempted: &fsm.Preempted{Task: c.taskID("#2"), Agent: "a1", Victims: []string{c.taskID("#1")}}})
	c.run(t, "create www/prod/web 1 service cpu=2 tier=preferred\nkilled #1")
	c.cpus[0] = 2.1
	if launched := c.placeOne(2 * time.Second); launched.Job != "ads/prod/web" {
		t.Errorf("launched a task of %s, want one of the job that preempted", launched.Job)
	}
}

// A batch task exits just before a search, and its resources are offered just after it.
func TestSearchAwaitsFreedResources(t *testing.T) {
	for _, pending := range []string{"1m", "10m"} {
		c := newTestCluster(t, 0)
		c.run(t, "create www/prod/web 1 service cpu=2\nassign #1 a1\nrunning #1")
		c.run(t, "create ads/prod/first 1 cpu=2 tier=preferred\nassign #2 a1\nrunning #2")
		c.run(t, "create ads/prod/second 1 cpu=2 tier=preferred\ndecide\nwait "+pending)
		c.run(t, "finished #2\ndecide\nwait 4s\ndecide\noffer o1 a1 3\ndecide\nwait 2s\ndecide")
		web := c.s.Tasks[c.taskID("#1")]
		second := c.s.Tasks[c.taskID("#3")]
		if web.Status != fsm.TaskRunning || second.Status != fsm.TaskAssigned {
			t.Errorf("after %s, the service is %s and the preemptor %s, want RUNNING and ASSIGNED", pending, web.Status, second.Status)
		}
	}
}

// A launch returns the rest of its offer to the master. With that rest, one victim is enough.
func TestRepeatedSearchCountsRestOfOffer(t *testing.T) {
	c := newTestCluster(t, 0)
	c.run(t, "create ads/prod/minor 2 service cpu=4\nassign #1 a1\nrunning #1\nassign #2 a1\nrunning #2")
	c.run(t, "create www/prod/web 1 service cpu=5 tier=preferred\ndecide\nwait 1m")
	c.run(t, "create ads/prod/a 1 cpu=1\noffer o1 a1 4\ndecide\nwait 4s")
	c.run(t, "create ads/prod/b 1 cpu=1\noffer o2 a1 3\ndecide\nwait 1s\ndecide")
	first := c.s.Tasks[c.taskID("#1")]
	second := c.s.Tasks[c.taskID("#2")]
	if first.Status != fsm.TaskRunning || second.Status != fsm.TaskKilling {
		t.Errorf("the tasks are %s and %s, want only the second preempted", first.Status, second.Status)
	}
}
