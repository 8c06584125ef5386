package place

import "slices"

// The index (bucket.go) leads a search to the agents with enough free resources, but knows nothing of earmarks,
// because those depend on the task. While many services of a full cluster are updated, most free resources are
// earmarked. Each attempt to place a waiting task would then visit hundreds of agents in vain, and both the attempts
// and the agents grow in number with the cluster.
//
// So after such a search, the task's queue gets a shortlist of the agents on which it might fit despite the earmarks.
// Later searches add the agents that have changed since, and fail at once if the task fits on none of the list.
// Otherwise they proceed as usual, so a shortlist never changes which placements are possible or preferred.

// Shortlist speeds up repeated searches for the tasks of one job and configuration. Its zero value is ready for use.
// Call OfferPool.EarmarksChanged whenever the result of Need.AlwaysEarmarked changes for an agent.
type Shortlist struct {
	// request is what the list was made for, or nil if there is no list.
	request *request

	// agents has every agent that mayHaveRoom, as of OfferPool.changeCount == seen. It may have others too.
	agents map[*agent]bool
	seen   uint64

	// maxLength is the number of visits that the list saves. It is given up if it becomes longer.
	maxLength int
}

// EarmarksChanged tells the shortlists that an agent's earmarks have changed.
func (p *OfferPool) EarmarksChanged(agent string) {
	if a := p.agents[agent]; a != nil {
		p.recordChange(a)
	}
}

// recordChange makes the shortlists examine an agent again.
func (p *OfferPool) recordChange(a *agent) {
	p.changeCount++
	a.lastChange = p.changeCount
	p.byChange.MoveToFront(a.inByChange)
}

// runWithShortlist is like run, but uses and maintains the Shortlist of the Need, if it has one.
func (s *search) runWithShortlist(n *Need) {
	list := n.Shortlist
	if usesIndex := s.agent == "" && s.request.hosts == nil; list == nil || !usesIndex {
		s.run()
		return
	}
	if list.request == s.request {
		s.refreshShortlist(n)
	}
	if list.request != s.request {
		s.run()
		// A search that has found a placement has usually stopped early, so that a list would save little.
		failedForEarmarks := s.capacity == nil && s.earmarkedVisits > 0
		if failedForEarmarks || s.earmarkedVisits >= s.pool.bucketSize {
			s.makeShortlist(n)
		}
		return
	}
	if s.fitsOnShortlist(n) {
		s.shortlist = list.agents
		s.run()
	}
}

// makeShortlist lists the agents after a search has met earmarks.
func (s *search) makeShortlist(n *Need) {
	list := n.Shortlist
	*list = Shortlist{request: s.request, agents: map[*agent]bool{}, seen: s.pool.changeCount, maxLength: s.earmarkedVisits}
	add := func(c *capacity) (isTooLong bool) {
		if s.mayHaveRoom(n, c) {
			list.agents[c.agent] = true
		}
		return len(list.agents) > list.maxLength
	}
	// Limits do not count here, because they change without a change of the agent.
	for _, c := range slices.Concat(s.request.classes[:]...) {
		c.buckets.walk(&s.request.want, inOrder, func(b *bucket) bool {
			b.capacities.walk(&s.request.want, inOrder, add)
			return len(list.agents) > list.maxLength
		})
	}
	list.dropIfTooLong()
}

// refreshShortlist adds the agents that have gained room since the last search.
func (s *search) refreshShortlist(n *Need) {
	list := n.Shortlist
	for e := s.pool.byChange.Front(); e != nil; e = e.Next() {
		a := e.Value.(*agent)
		if a.lastChange <= list.seen {
			break
		}
		if slices.ContainsFunc(a.capacities, func(c *capacity) bool { return s.mayHaveRoom(n, c) }) {
			list.agents[a] = true
		}
	}
	list.seen = s.pool.changeCount
	list.dropIfTooLong()
}

func (list *Shortlist) dropIfTooLong() {
	if len(list.agents) > list.maxLength {
		*list = Shortlist{}
	}
}

// fitsOnShortlist reports whether the task fits on a listed agent, regardless of penalties. It removes the agents
// that have lost their room.
func (s *search) fitsOnShortlist(n *Need) (fits bool) {
	for a := range n.Shortlist.agents {
		hasRoom := false
		for _, c := range a.capacities {
			if s.mayHaveRoom(n, c) {
				hasRoom = true
				fits = fits || (s.mayUseAgent(a) && s.mayUse(c))
			}
		}
		if !hasRoom {
			delete(n.Shortlist.agents, a)
		}
	}
	return fits
}

// mayHaveRoom reports whether a capacity is in a class that the task may use, and has enough resources for it
// beyond Need.AlwaysEarmarked.
func (s *search) mayHaveRoom(n *Need, c *capacity) bool {
	req := s.request
	if !c.free.covers(&req.want) || c.bucket == nil {
		return false
	}
	if !slices.Contains(req.classes[0], c.bucket.class) && !slices.Contains(req.classes[1], c.bucket.class) {
		return false
	}
	always := Need{Earmarked: n.AlwaysEarmarked, FixedPorts: n.FixedPorts}
	return !s.pool.takesEarmarked(c.free, req.want, &always, c.agent.ID)
}
