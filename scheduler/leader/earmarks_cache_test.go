package leader

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// Each change must reach an instance that has had its earmarks since an earlier Decision.
func TestEarmarkCacheFollowsChanges(t *testing.T) {
	commands := func(lines string) func(*testCluster) {
		return func(c *testCluster) { c.run(c.T, lines) }
	}
	shutDown := func(c *testCluster) { c.l.HostShuttingDown(c.now, c.taskID("#2"), c.now) }
	for name, steps := range map[string][]func(*testCluster){
		"placement":   {commands("assign #3 a2"), commands("running #3\nabort www/prod/web")},
		"abort":       {commands("wait 40s"), commands("abort www/prod/web")},
		"drain":       {commands("drain host-a1"), commands("activate host-a1")},
		"lost agent":  {commands("agent-lost a1"), commands("offer o2 a1 0")},
		"return":      {commands("agent-lost a1"), commands("running #2")},
		"new session": {shutDown, func(c *testCluster) { c.l.Subscribed(c.now) }},
		"shutdown":    {shutDown, func(c *testCluster) { c.l.endShutdown(c.now, "a1") }},
		"clock":       {commands("wait 40s"), commands("wait -20s")},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestCluster(t, 0)
			c.run(t, "create www/prod/web 1 service cpu=2\ncreate ads/prod/other 1 service\noffer o1 a1 4\ndecide\nrunning #1")
			c.run(t, "update www/prod/web 1 cpu=1 watch=45s\nkilled #1\ndecide")
			for i, step := range steps {
				before := describeCachedEarmarks(c.l)
				step(c)
				c.l.Decide(c.now)
				if err := checkEarmarkCache(c.l, c.now); err != nil {
					t.Fatalf("step %d: %v", i, err)
				}
				if describeCachedEarmarks(c.l) == before {
					t.Fatalf("step %d has not changed the earmarks:\n%s", i, before)
				}
			}
		})
	}
}

// checkEarmarkCache checks that the earmarks of the last Decision are those of a computation from scratch.
func checkEarmarkCache(l *Leader, now time.Time) error {
	cached := describeCachedEarmarks(l)
	l.earmarks.invalidateAll()
	l.refreshEarmarks(now, &Decision{})
	if want := describeCachedEarmarks(l); cached != want {
		return fmt.Errorf("the cached earmarks are:\n%s\nwant:\n%s", cached, want)
	}
	return nil
}

// checkShortlists checks that the shortlists of the last Decision hide no placement.
func checkShortlists(l *Leader, now time.Time) error {
	for _, queues := range l.queues {
		for _, q := range queues {
			for _, id := range q.tasks {
				t := l.state.Tasks[id]
				if !t.IsPending() {
					continue
				}
				need := q.needOf(l.state, t)
				need.Earmarked = l.bindingOn(now, t.Slot(), q.config)
				fits := l.pool.Fits(now, need)
				l.addShortlist(now, &need, q, t)
				if fits && !l.pool.Fits(now, need) {
					return fmt.Errorf("task %s fits, but not on the shortlist of its queue", id)
				}
			}
		}
	}
	return nil
}

func describeCachedEarmarks(l *Leader) string {
	var lines []string
	for agent, list := range l.earmarks.byAgent {
		for _, e := range list {
			if !slices.Contains(l.earmarks.uncached, e) {
				lines = append(lines, fmt.Sprintf("%s has kind %d on %s until %s: %v", e.slot, e.kind, agent, e.until, e.need.Resources))
			}
		}
	}
	for _, tasks := range l.earmarks.firstInLine {
		for _, t := range tasks {
			lines = append(lines, t.ID+" is first in line")
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// disturbAgent sometimes tells the leader that an agent is lost or is shutting down.
func (h *history) disturbAgent() {
	t := h.task(func(t *fsm.Task) bool { return t.ActiveAgent() != "" })
	switch n := h.intN(40); {
	case n == 0:
		h.leader.AgentLost(h.now, oneOf(h.generator, generatedAgents...))
	case n == 1 && t != nil:
		h.leader.HostShuttingDown(h.now, t.ID, h.now)
	}
}

// No new offer makes the shortlist of the waiting job look at the agent again.
func TestShortlistFollowsEndOfEarmark(t *testing.T) {
	c := newTestCluster(t, 0)
	c.run(t, "create www/prod/web 2 service cpu=2\nstart\ncreate ads/prod/batch 1")
	c.run(t, "failed #1\nassign #4 a3\nfailed #2\nassign #5 a3") // their retry earmarks are on a1 and a2
	c.run(t, "offer o1 a1 3\ndecide\nwait 3s\ndecide")
	if batch := c.s.Tasks[c.taskID("#3")]; !batch.IsPending() {
		t.Fatalf("the batch task is %s, although the resources are earmarked", batch.Status)
	}
	c.run(t, "running #4\ndecide")
	if batch := c.s.Tasks[c.taskID("#3")]; batch.Agent != "a1" {
		t.Errorf("the batch task is %s on %q after the end of the earmark, want it on a1", batch.Status, batch.Agent)
	}
}
