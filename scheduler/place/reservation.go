package place

import (
	"slices"
	"time"
)

// An instance with storage runs on resources that Mesos has reserved for it, so that no other task
// can fill the host of its volumes. Reservations arrive as part of ordinary offers, but are not
// part of a capacity's free resources. The caller reads them with OffersByRole, and calls Allocate
// for the unreserved resources that it needs in addition.

// defaultRole is the Mesos role for which nothing can be reserved.
const defaultRole = "*"

// Owner identifies what resources are reserved for: the tasks of an instance or, if Volume is
// set, one of its volumes.
type Owner struct {
	Job      string
	Instance int
	Storage  string // name of the entry in the task's storage list that the volume is for
	Volume   string // persistence ID
}

// Reservation is resources that are reserved for one Owner. Find never uses them. Reservations of
// other frameworks are not included.
type Reservation struct {
	Owner
	Resources
	Ports      []int
	Persistent bool   // the disk is a persistent volume, not just reserved for one
	Role       string // only if Persistent: the Mesos role of the volume, which may be a parent, as "a" of the offer's "a/b"
}

// RoleOffers describes the held offers of one agent to one Mesos role.
type RoleOffers struct {
	Agent        Agent
	Role         string
	Reservations []Reservation // an Owner may have several
}

// OffersByRole returns the held offers of an agent, combined by role.
func (p *OfferPool) OffersByRole(agent string) []RoleOffers {
	a := p.agents[agent]
	if a == nil {
		return nil
	}
	var byRole []RoleOffers
	for _, c := range a.capacities {
		if len(c.offers) == 0 {
			continue
		}
		h := RoleOffers{Agent: a.Agent, Role: c.role}
		for _, id := range c.offers {
			h.Reservations = append(h.Reservations, p.offers[id].Reservations...)
		}
		byRole = append(byRole, h)
	}
	return byRole
}

// Allocate is like Find, but uses the offers of h, which OffersByRole must have returned in this
// round. It deducts n.Resources and n.FixedPorts, which the caller will reserve, and allocates
// n.Ports. It respects earmarks and maintenance, but ignores constraints and adds no overhead. It
// counts a task only if n.Group is set, which is for a launch. If n does not fit, Allocate deducts
// nothing and returns a description of each obstacle.
//
// A Need without resources, ports and Group always fits. It obtains the offers for operations that
// only release or destroy, and Commit consumes them as usual.
func (p *OfferPool) Allocate(now time.Time, h *RoleOffers, n Need) (fit Fit, lacks []string) {
	capacities := p.agents[h.Agent.ID].capacities
	c := capacities[slices.IndexFunc(capacities, func(c *capacity) bool { return c.role == h.Role })]
	n.Reserve = true
	want := amountOf(n.Resources, n.numPorts())
	if want != (amount{}) || n.Group != "" {
		if found := p.resourceObstacles(now, c, &n, want); len(found) > 0 {
			return Fit{}, details(found)
		}
	}
	if n.Group != "" {
		p.adjustCount(p.groupFor(n.Group), c.agent, 1)
	}
	return p.deduct(c, &n, want), nil
}

// limitToReservable returns the part of available that can be reserved on c.
func (c *capacity) limitToReservable(available amount) amount {
	r := &c.reservable
	return amount{min(available.cpu, r.cpu), min(available.ram, r.ram), min(available.disk, r.disk), min(available.gpu, r.gpu), available.ports}
}

// canReserve reports whether want can be reserved on c.
func (c *capacity) canReserve(want *amount) bool {
	available := c.limitToReservable(c.free)
	return c.role != defaultRole && available.covers(want)
}
