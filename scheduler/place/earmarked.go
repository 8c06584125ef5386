package place

// reasonEarmarked is the reason of the veto for resources that are free, but kept; see Need.Earmarked.
const reasonEarmarked = "its free resources are kept for a service, or for a task that preempted others"

// withoutEarmarked returns what n may use of an agent's free resources. It is nothing if a fixed port of n is kept.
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

// takesEarmarked reports whether want fits into the free resources of an agent only with those that are kept.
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
