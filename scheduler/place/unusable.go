package place

import (
	"fmt"
	"slices"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// "Not enough disk" is misleading if the operator can see free disk on the agent. This file finds
// resources that an agent offers but that a task cannot use, so that Explain can name them: static
// reservations, special disks, and the reservations of other instances. It reads capacity.recent,
// because the offers themselves have usually been declined by then.

// RecentReservations returns the reservations in the latest offers of an agent, however old and
// even if they were declined. The caller uses them to explain why a task with storage is waiting.
func (p *OfferPool) RecentReservations(agent string) (reservations []Reservation) {
	if a := p.agents[agent]; a != nil {
		for _, c := range a.capacities {
			for _, o := range c.recent {
				reservations = append(reservations, o.Reservations...)
			}
		}
	}
	return reservations
}

// recentStatic returns the statically reserved part of the latest offers.
func (c *capacity) recentStatic() (sum amount) {
	for _, o := range c.recent {
		sum = sum.plus(amountOf(o.Static, 0))
	}
	return sum
}

// reservationsOfOthers returns what the latest offers hold for instances other than n.Owner.
func (c *capacity) reservationsOfOthers(n *Need) (others []Reservation) {
	for _, o := range c.recent {
		for _, r := range o.Reservations {
			if r.Job != n.Owner.Job || r.Instance != n.Owner.Instance {
				others = append(others, r)
			}
		}
	}
	return others
}

// explainShortage returns a code and a clause if the agent offers the missing amount of a resource,
// but n cannot use it. It names the first cause that accounts for the whole amount, and does not
// add causes up. part selects the resource.
func (c *capacity) explainShortage(n *Need, missing int64, part func(amount) int64) (code, clause string) {
	if n.Reserve && part(c.recentStatic()) >= missing {
		return v1.VetoStaticReservation, "storage cannot use resources that are reserved statically"
	}
	var otherDisks amount
	for _, o := range c.recent {
		otherDisks.disk += int64(o.OtherDisks)
	}
	if part(otherDisks) >= missing {
		return v1.VetoDiskType, "MOUNT and PATH disks are not used"
	}
	var total, largest int64
	var holder Owner
	for _, r := range c.reservationsOfOthers(n) {
		held := part(amountOf(r.Resources, len(r.Ports)))
		total += held
		if held > largest {
			largest = held
			holder = r.Owner
		}
	}
	if total >= missing {
		return v1.VetoReservation, "more is " + reservedFor(holder)
	}
	return "", ""
}

// portHolder returns the instance other than n.Owner for which a port is reserved.
func (c *capacity) portHolder(n *Need, port int) (_ Owner, found bool) {
	for _, r := range c.reservationsOfOthers(n) {
		if slices.Contains(r.Ports, port) {
			return r.Owner, true
		}
	}
	return Owner{}, false
}

func reservedFor(o Owner) string {
	return fmt.Sprintf("reserved for %s/%d, which has storage", o.Job, o.Instance)
}
