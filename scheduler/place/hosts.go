package place

import "time"

// Hosts returns the names of the hosts whose agents satisfy n, regardless of free resources and
// excluding n.Avoid. It considers agents that run tasks or have made an offer within the last
// 10 minutes.
func (p *OfferPool) Hosts(now time.Time, n Need) map[string]bool {
	hosts := map[string]bool{}
	for _, a := range p.agents {
		if _, avoid := n.Avoid[a.ID]; avoid || !a.isPresent(now) {
			continue
		}
		if findMismatch(p.constraintObstacles(&n, a)) == "" {
			hosts[a.Host] = true
		}
	}
	return hosts
}

// IsEligible reports whether a task may use an agent if that has enough free resources.
func (p *OfferPool) IsEligible(n Need, agent string) bool {
	a := p.agents[agent]
	return a != nil && len(p.constraintObstacles(&n, a)) == 0
}

// IsEligibleInstead is IsEligible for a task that takes the place of one of its group on that agent. isCounted tells
// whether the pool still has that task.
func (p *OfferPool) IsEligibleInstead(n Need, agent string, isCounted bool) bool {
	if a := p.agents[agent]; a != nil && isCounted {
		p.adjustCount(p.groupFor(n.Group), a, -1)
		defer p.adjustCount(p.groupFor(n.Group), a, 1)
	}
	return p.IsEligible(n, agent)
}

// MayFit reports whether a task fits on any agent, judging by its current offers or, if it has
// none, by what was left of its last offer within 10 minutes.
func (p *OfferPool) MayFit(now time.Time, n Need) bool {
	for _, a := range p.agents {
		if n.Lost != nil && n.Lost(a.ID) {
			continue
		}
		found, known := p.obstacles(now, &n, a)
		lacksOnlyOffer := len(found) == 1 && found[0].reason == reasonNoOffer
		if known && (len(found) == 0 || lacksOnlyOffer) {
			return true
		}
	}
	return false
}
