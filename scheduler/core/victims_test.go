package core

import (
	"slices"
	"testing"
)

// The search among many agents takes several decisions. It finds the best of all, for each job
// another one, and heeds what happens meanwhile.
func TestSearchInSteps(t *testing.T) {
	c := newCrowd(t, 1100)
	for _, key := range []string{"ads/prod/a", "ads/prod/b", "ads/prod/c"} {
		c.apply(t, Event{Created: &Created{Job: jobOf(key, []string{"1", "service", "cpu=2", "tier=preferred"})}})
	}
	c.now = c.now.Add(2 * preemptAfter)
	for _, agent := range []string{"agent-100", "agent-101", "agent-999"} { // there one victim is enough
		c.offer(agent)
	}
	if d := c.l.Decide(c.now); !d.Wake.Equal(c.now) {
		t.Fatal("one decision has searched all agents")
	}
	c.apply(t, Event{Killed: &Killed{Job: "ads/prod/a"}})
	c.apply(t, Event{Drained: &Drained{Hosts: []string{"agent-100"}}})
	c.now = c.now.Add(2 * c.l.pool.Hold())
	found, _ := c.search()
	var agents []string
	for _, p := range found {
		c.apply(t, Event{Preempted: p})
		if agents = append(agents, p.Agent); len(p.Victims) != 1 {
			t.Errorf("%d victims on %s", len(p.Victims), p.Agent)
		}
	}
	if !slices.Equal(agents, []string{"agent-101", "agent-999"}) {
		t.Errorf("room is made on %v", agents)
	}
}

// Of the tasks that a pending one precedes, those count as spared that their sla_policy needs.
func TestYielding(t *testing.T) {
	g := newStage()
	for _, line := range []string{"create www/prod/web 3 service count=2", "running #1", "running #2", "running #3", "create ads/prod/web 1 service tier=preferred"} {
		g.command(line)
	}
	if may, spared := g.s.Yielding(g.s.Tasks[g.id("#4")], g.now); may != 1 || spared != 2 {
		t.Errorf("%d tasks may be ended, and %d are spared", may, spared)
	}
}
