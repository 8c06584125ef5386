package place

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// Find places a task on what is offered now. A Room decides whether a task could be placed after others have
// stopped, which offers cannot show.
//
// An Inventory is a few seconds old, and the caller's own tasks come and go meanwhile. So NewRoom adds the tasks
// that the Inventory includes back to what is free, and a Forecast subtracts those that exist by then. Only the
// use by other frameworks is as old as the Inventory.

// Claim is what a task occupies on an agent, apart from its executor.
type Claim struct {
	Resources
	NumPorts int
	Ports    []int // those whose numbers are known

	Earmark     bool // no task uses it, so it does not count toward a quota
	Preemptible bool // it is freed if the new task is to run on its agent
}

// Room is the resources that the framework would have without its own tasks. It shares the state of its OfferPool.
type Room struct {
	pool   *OfferPool
	agents []*roomAgent // sorted by ID
	byID   map[string]*roomAgent
	quotas []Quota
}

// roomAgent is an agent of a Room.
type roomAgent struct {
	Supply
	own      amount // what the framework's tasks used at the time of the Inventory
	ownPorts []int
}

// NewRoom returns the Room of an Inventory. tasksOn returns the caller's tasks that it includes for an agent.
func (p *OfferPool) NewRoom(inventory Inventory, tasksOn func(agent string) []Claim) *Room {
	r := &Room{pool: p, byID: map[string]*roomAgent{}, quotas: inventory.Quotas}
	for _, supply := range inventory.Agents {
		a := &roomAgent{Supply: supply}
		for _, c := range tasksOn(a.ID) {
			a.own = a.own.plus(p.amountOfClaim(c))
			a.ownPorts = append(a.ownPorts, c.Ports...)
		}
		r.agents = append(r.agents, a)
		r.byID[a.ID] = a
	}
	slices.SortFunc(r.agents, compareIDs)
	return r
}

func compareIDs(a, b *roomAgent) int { return cmp.Compare(a.ID, b.ID) }

func (p *OfferPool) amountOfClaim(c Claim) amount {
	return amountOf(c.Resources, c.NumPorts).plus(p.overhead)
}

// poolAgent returns the pool's record of an agent, and creates it if the agent has made no offer.
func (r *Room) poolAgent(a *roomAgent) *agent {
	known := r.pool.agents[a.ID]
	if known == nil {
		known = r.pool.upsertAgent(a.Agent)
	}
	r.pool.observeGPUs(known, a.Size.GPU)
	return known
}

// findMismatch returns the reason of the first obstacle that no exit of a task would remove, or "".
func findMismatch(obstacles []obstacle) string {
	for _, o := range obstacles {
		if o.weight >= weightMismatch {
			return o.reason
		}
	}
	return ""
}

// describeShortage names the first resource of which size has less than want, or returns "".
func describeShortage(want, size amount) string {
	for _, res := range resourceKinds {
		if needed := res.part(want); needed > 0 && needed > res.part(size) {
			return fmt.Sprintf(reasonShortage, res.name, res.text(needed, math.Ceil))
		}
	}
	return ""
}
