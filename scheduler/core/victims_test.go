package core

import (
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
)

// The search among many agents takes several decisions. It finds the best of all, for each job
// another one, and accounts for changes in between.
func TestIncrementalVictimSearch(t *testing.T) {
	c := newLargeCluster(t, 1100)
	for _, key := range []string{"ads/prod/a", "ads/prod/b", "ads/prod/c"} {
		c.apply(t, Event{Created: &Created{Job: jobOf(key, []string{"1", "service", "cpu=2", "tier=preferred"})}})
	}
	c.now = c.now.Add(2 * preemptionDelay)
	for _, agent := range []string{"agent-100", "agent-101", "agent-999"} { // there one victim is enough
		c.offer(agent)
	}
	if d := c.l.Decide(c.now); !d.Wake.Equal(c.now) {
		t.Fatal("a single decision searched all agents, want it to yield")
	}
	c.apply(t, Event{Killed: &Killed{Job: "ads/prod/a"}})
	c.apply(t, Event{Drained: &Drained{Hosts: []string{"agent-100"}}})
	c.now = c.now.Add(2 * place.DefaultHold)
	found, _ := c.search()
	var agents []string
	for _, p := range found {
		c.apply(t, Event{Preempted: p})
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
	if preemptible, spared := h.s.CountPreemptible(h.s.Tasks[h.taskID("#4")], h.now, nil); preemptible != 1 || spared != 2 {
		t.Errorf("CountPreemptible = %d, %d, want 1, 2", preemptible, spared)
	}
}

// A preemption entitles one task of the job to the agent, and not its siblings to what a service has freed there.
func TestPreemptorsLeaveEarmarkOfService(t *testing.T) {
	c := newTestCluster(t, Format, 1)
	c.run(t, "create ads/prod/victim 1 cpu=2\nassign #1 a1\nrunning #1\ncreate db/prod/db 1 service cpu=2 tier=preferred\nassign #2 a1\nfailed #2\nassign #3 a1\nrunning #3")
	c.run(t, "create www/prod/web 2 service cpu=2 tier=preferred")
	c.apply(Event{Preempted: &Preempted{Task: c.taskID("#4"), Agent: "a1", Victims: []string{c.taskID("#1")}}})
	c.run(t, "killed #1\nfailed #3") // its replacement is in a backoff
	c.cpus[0] = 4.1
	if launched := c.place(2 * time.Second); len(launched) != 1 || launched[0].Job != "www/prod/web" {
		t.Errorf("launched %d tasks, want only one of the job that preempted", len(launched))
	}
}
