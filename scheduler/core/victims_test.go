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
	c.now = c.now.Add(2 * c.l.book.Hold())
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
