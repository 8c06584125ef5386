package place

import (
	"maps"
	"math"
	"time"
)

// Find finds a placement for one task, deducts its resources from the pool, and counts it as
// running. It returns false if the task fits nowhere, or should wait for another offer
// (Fit.Postponed). The slices and maps of n must not be modified afterward.
func (p *OfferPool) Find(now time.Time, n Need) (Fit, bool) {
	s := p.newSearch(now, &n)
	s.penalty = n.Penalty
	s.runWithShortlist(&n)
	// The first run accepted only agents without a penalty. It has seen every agent that fits, so
	// one more run with the lowest penalty among them succeeds.
	if s.capacity == nil && s.nextPenalty > 0 && !n.SkipPenalized {
		s.maxPenalty = s.nextPenalty
		s.run()
	}
	if s.capacity == nil {
		return Fit{}, false
	}
	if n.Awaited != nil && s.hostSiblings > 0 && p.fewestAwaitedSiblings(s.request, &n) < s.hostSiblings {
		return Fit{Postponed: true}, false
	}
	fit := p.deduct(s.capacity, &n, s.request.want)
	p.adjustCount(s.request.group, s.capacity.agent, 1)
	fit.Penalty = s.maxPenalty
	return fit, true
}

// Fits reports whether a task fits on the current offers, regardless of n.Penalty and
// n.Awaited. It deducts nothing, but uses random numbers and may rebuild the index, so it can
// change later placements.
func (p *OfferPool) Fits(now time.Time, n Need) bool {
	s := p.newSearch(now, &n)
	s.runWithShortlist(&n)
	return s.capacity != nil
}

// newSearch returns a search that ignores penalties.
func (p *OfferPool) newSearch(now time.Time, n *Need) search {
	s := search{pool: p, now: now, request: p.requestFor(now, n), agent: n.Agent, avoid: n.Avoid}
	if n.Earmarked != nil {
		s.earmarks = &Need{Earmarked: n.Earmarked, FixedPorts: n.FixedPorts}
	}
	s.request.checkClasses(p)
	return s
}

// fewestAwaitedSiblings returns the lowest number of siblings on an eligible host whose offer is
// awaited, or math.MaxInt. It scans the agents once per request and round, so the Avoid and Awaited
// of the first Need also decide for the equivalent Needs that follow.
func (p *OfferPool) fewestAwaitedSiblings(req *request, n *Need) int {
	if req.awaitedRound == p.round {
		return req.awaitedSiblings
	}
	fewest := math.MaxInt
	for _, a := range p.agents {
		if a.hasOffer() {
			continue
		}
		if siblings := req.group.maxTasks(a.hosts, hostAttribute); siblings < fewest && n.Awaited(a.ID) && p.IsEligible(*n, a.ID) {
			fewest = siblings
		}
	}
	req.awaitedRound = p.round
	req.awaitedSiblings = fewest
	return fewest
}

// deduct removes want and the ports of n from a capacity, and returns the Fit. Named ports are
// neighbors in the list of free ports, from a random position, at or above firstDynamicPort if
// there are enough.
func (p *OfferPool) deduct(r *capacity, n *Need, want amount) Fit {
	fit := Fit{Agent: r.agent.Agent, Role: r.role, Offers: r.offers}
	for _, port := range n.FixedPorts {
		r.ports = withoutPort(r.ports, port)
	}
	fit.Ports = maps.Clone(n.FixedPorts)
	if names := n.Ports; len(names) > 0 {
		choices := countPorts(r.ports) - len(names) + 1
		skipped := countPortsBelow(r.ports, firstDynamicPort)
		if skipped >= choices {
			skipped = 0
		}
		fit.Ports, r.ports = allocatePorts(r.ports, names, skipped+p.random(choices-skipped))
		maps.Copy(fit.Ports, n.FixedPorts)
	}
	r.free = r.free.minus(want)
	if n.Reserve {
		r.reservable = r.reservable.minus(want)
	}
	r.updateTrees()
	if r.spent == nil {
		r.spent = r.offers
		p.used = append(p.used, r)
	}
	return fit
}

// Commit ends a round. It removes the offers of all fits since the last Commit, including their
// unused resources, which Mesos will offer again.
func (p *OfferPool) Commit() {
	for _, r := range p.used {
		left := remainder{r.free, r.ports}
		for _, id := range r.spent {
			p.removeOffer(id)
		}
		r.lastFree, r.lastPorts = left.free, left.ports
		r.spent = nil
		if len(r.offers) > 0 { // offers that have arrived since
			p.recomputeFree(r)
		}
	}
	p.used = p.used[:0]
	p.round++
}
