package place

// Resources that are free may be meant for a task that cannot be placed yet, such as the
// replacement of a task that is still stopping. The caller lists such tasks in Need.Earmarked. An
// earmark is only an amount and a set of fixed ports, so other tasks can still use the rest of the
// agent.

// reasonEarmarked is the reason of the veto for resources that are free, but earmarked.
const reasonEarmarked = "its free resources are kept for a service, or for a task that preempted others"

// withoutEarmarked returns the part of an agent's free resources that n may use, which is free less
// the earmarks, but not less than zero. If an earmark includes a fixed port that n requires too,
// the result is zero, so Find does not use the agent.
func (p *OfferPool) withoutEarmarked(free amount, n *Need, agent string) amount {
	if n.Earmarked == nil {
		return free
	}
	for _, other := range n.Earmarked(agent) {
		if n.sharesFixedPort(other) {
			return amount{}
		}
		free = free.minus(amountOf(other.Resources, other.numPorts()).plus(p.overhead))
	}
	return maxAmount(&free, &amount{})
}

// takesEarmarked reports whether earmarks are the only reason why want does not fit into free.
func (p *OfferPool) takesEarmarked(free, want amount, n *Need, agent string) bool {
	usable := p.withoutEarmarked(free, n, agent)
	return !usable.covers(&want) && free.covers(&want)
}

func (n *Need) sharesFixedPort(other *Need) bool {
	for _, port := range n.FixedPorts {
		for _, otherPort := range other.FixedPorts {
			if port == otherPort {
				return true
			}
		}
	}
	return false
}

// Covers reports whether r has at least as much of every resource as other.
func (r Resources) Covers(other Resources) bool {
	return r.CPU >= other.CPU && r.RAM >= other.RAM && r.Disk >= other.Disk && r.GPU >= other.GPU
}
