package leader

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// A service with one instance on each agent grows from 1 CPU to 2, a tenth of it at a time. The decision that finds
// room for the first batch is measured. The agents have 16 CPUs, of which other jobs use 10.
func BenchmarkRoom(b *testing.B) {
	ample, exhausted := place.Quota{Limit: place.NoLimit, Left: place.NoLimit}, place.Quota{Limit: place.NoLimit}
	for _, tt := range []struct {
		name   string
		isFull func(agent, agents int) bool
		quotas []place.Quota
		isHeld bool
	}{
		{name: "in place"},
		{name: "elsewhere", isFull: func(agent, agents int) bool { return agent < agents/2 }},
		{name: "within a quota", quotas: []place.Quota{ample}},
		{name: "held by a quota", quotas: []place.Quota{exhausted}, isHeld: true},
		{name: "held on a full cluster", isFull: func(int, int) bool { return true }, isHeld: true},
	} {
		for _, size := range []int{300, 3000} {
			b.Run(fmt.Sprintf("%s/agents=%d", tt.name, size), func(b *testing.B) {
				c := newGrowingCluster(b, size)
				inventory := place.Inventory{Quotas: tt.quotas}
				for i := range size {
					all := place.Resources{CPU: 16, RAM: 64 << 30, Disk: 1 << 40}
					used := place.Resources{CPU: 12, RAM: 12 << 30, Disk: 12 << 30}
					if tt.isFull != nil && tt.isFull(i, size) {
						used.CPU = all.CPU
					}
					inventory.Agents = append(inventory.Agents, place.Supply{Agent: agentOf(i), Size: all, Free: all.Minus(used), QuotaUse: used})
				}
				c.l.HandleInventory(c.now, c.now, inventory, nil)
				step := c.planStep()
				if len(step.Start) != size/10 || step.Hold != tt.isHeld {
					b.Fatalf("the step starts on %d instances, and Hold is %t", len(step.Start), step.Hold)
				}
				if tt.isHeld {
					c.apply(b, fsm.Event{UpdateAdvanced: step})
				}
				for b.Loop() {
					c.planStep()
				}
			})
		}
	}
}

// newGrowingCluster returns a largeCluster in which the update of BenchmarkRoom has requested the inventory.
func newGrowingCluster(b *testing.B, size int) *largeCluster {
	c := newLargeCluster(b, size)
	for _, t := range c.apply(b, fsm.Event{Created: &fsm.Created{Job: jobOf("www/prod/web", []string{strconv.Itoa(size), "service"})}}) {
		on := agentOf(t.Instance)
		c.apply(b, fsm.Event{Assigned: &fsm.Assigned{Task: t.ID, Agent: on.ID, Host: on.Host, Attributes: on.Attributes}})
		c.apply(b, fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskRunning, Agent: on.ID}})
	}
	c.now = c.now.Add(minServingTime)
	next := updateOf("www/prod/web", []string{strconv.Itoa(size), "cpu=2", fmt.Sprintf("batch=%d", size/10)})
	c.apply(b, fsm.Event{Updated: &fsm.Updated{Job: next, Paced: true}})
	if !c.l.Decide(c.now).ReadInventory {
		b.Fatal("the update does not request the inventory")
	}
	return c
}

// planStep examines the updates anew, and returns the step that the leader proposes, or nil.
func (c *largeCluster) planStep() *fsm.UpdateAdvanced {
	c.l.reexamineRollouts()
	for _, e := range c.l.Decide(c.now).Events {
		if e.UpdateAdvanced != nil {
			return e.UpdateAdvanced
		}
	}
	return nil
}
