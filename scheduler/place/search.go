package place

import (
	"cmp"
	"slices"
	"time"
)

// The best agent for a task is in the rack, and on the host, with the fewest siblings. Those
// numbers differ for each job, so the index (bucket.go) cannot be sorted by them, and comparing all
// racks for each task is too slow on a large cluster. A search therefore has two phases:
//
//  1. searchSample compares up to 16 buckets with enough free resources, and picks the best
//     capacity in them. If the classes have no more buckets than that, counting empty ones, no
//     agent has fewer siblings. Each rack needs at least one bucket per class.
//  2. If nothing in the sample fits, searchClasses walks all buckets and takes the first that has a
//     fit. So the sample can cost a better spread, but never a placement.
//
// A Need that names its agent or its hosts bypasses the index.

// search is the state of a placement search for one task.
type search struct {
	pool    *OfferPool
	now     time.Time
	request *request
	agent   string // see Need.Agent
	avoid   map[string]string

	// earmarks is the task's own Need, reduced to the Earmarked and FixedPorts that takesEarmarked
	// reads. It is nil if Earmarked is.
	earmarks *Need

	earmarkedVisits int             // how often earmarks have kept the task from a capacity
	shortlist       map[*agent]bool // if not nil, the task fits on no other agent

	// choice is the best capacity so far.
	choice

	penalty     func(agent string) int
	maxPenalty  int // agents with a higher penalty are skipped
	nextPenalty int // the lowest penalty of a skipped agent that fits; 0 if there was none

	// exhausted lists the buckets of the sample in which this run has found nothing. Draws overlap, and
	// the second phase would search them once more.
	exhausted []*bucket
}

// run searches for a capacity. If it finds none, it has examined every capacity that fits.
func (s *search) run() {
	s.exhausted = nil
	if s.agent != "" {
		if a := s.pool.agents[s.agent]; a != nil {
			s.searchAgent(a)
		}
	} else if s.request.hosts != nil {
		s.searchNamedHosts()
	} else if !s.searchClasses(s.request.classes[0]) {
		s.searchClasses(s.request.classes[1])
	}
}

// skips reports whether the penalty of an agent is too high for this run, and if so updates
// nextPenalty. Call it only for an agent on which the task fits.
func (s *search) skips(agent string) bool {
	if s.penalty == nil {
		return false
	}
	penalty := s.penalty(agent)
	if penalty <= s.maxPenalty {
		return false
	}
	if s.nextPenalty == 0 || penalty < s.nextPenalty {
		s.nextPenalty = penalty
	}
	return true
}

// choice is a capacity with the criteria that rank it.
type choice struct {
	capacity     *capacity // nil if none was found yet
	lastResort   bool      // use only as a last resort
	rackSiblings int       // number of siblings in the same rack; 0 if the agent has no rack, or racks are not compared
	hostSiblings int       // number of siblings on the host
}

func (c *choice) betterThan(d *choice) bool {
	switch {
	case d.capacity == nil:
		return true
	case c.lastResort != d.lastResort:
		return d.lastResort
	case c.rackSiblings != d.rackSiblings:
		return c.rackSiblings < d.rackSiblings
	}
	return c.hostSiblings < d.hostSiblings
}

// searchClasses picks the best capacity from a sample of the classes' buckets, and reports whether
// it has found one. If nothing in the sample fits, or with Need.Pack, it picks from the first
// bucket that has a fit.
func (s *search) searchClasses(classes []*class) bool {
	order := s.pool.randomOrder
	if s.request.need.Pack {
		order = inOrder
	} else if exhaustive := s.searchSample(classes); exhaustive || s.capacity != nil {
		return s.capacity != nil
	}
	for _, c := range classes {
		s.walk(c, order, func(b *bucket) bool {
			s.searchBucket(b, 0)
			return s.capacity != nil
		})
		if s.capacity != nil {
			return true
		}
	}
	return false
}

// A sample consists of sampleDraws random positions in the trees of the classes, with up to
// bucketsPerDraw neighboring buckets at each that may have a fit. Draws may overlap.
const (
	sampleDraws    = 4
	bucketsPerDraw = 4
)

// candidate is a bucket that may have enough free resources.
type candidate struct {
	*bucket
	siblings int // number of siblings in the same rack

	// headroom estimates how many such tasks fit into the bucket's maximum of each resource. The
	// maxima may come from different agents.
	headroom float32
}

// searchSample finds the best capacity in a sample of buckets, and reports whether the sample
// covered all buckets.
func (s *search) searchSample(classes []*class) (exhaustive bool) {
	buckets := 0
	for _, c := range classes {
		buckets += c.buckets.count
	}
	candidates := s.pool.sampleBuf[:0]
	draw := func(c *class, limit int) {
		limit += len(candidates)
		s.walk(c, s.pool.randomOrder, func(b *bucket) bool {
			candidates = append(candidates, candidate{b, s.request.group.maxTasks(b.racks, rackAttribute), s.request.estimator.estimate(b.capacities.root())})
			return len(candidates) == limit
		})
	}
	exhaustive = buckets <= s.pool.exhaustiveLimit
	if exhaustive {
		for _, c := range classes {
			draw(c, buckets)
		}
	} else {
		for range sampleDraws {
			draw(classOfBucket(classes, s.pool.random(buckets)), bucketsPerDraw)
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int {
		return cmp.Or(a.siblings-b.siblings, cmp.Compare(b.headroom, a.headroom))
	})
	for _, c := range candidates {
		// The candidates are sorted, so a later one can be better only if its rack has as few
		// siblings as the choice, and the chosen host has some.
		if s.capacity != nil && (s.rackSiblings < c.siblings || s.hostSiblings == 0) {
			break
		}
		s.searchBucket(c.bucket, c.siblings)
		if s.capacity == nil {
			s.exhausted = append(s.exhausted, c.bucket)
		}
	}
	s.pool.sampleBuf = candidates
	return exhaustive
}

// classOfBucket returns the class of the nth bucket.
func classOfBucket(classes []*class, n int) *class {
	for _, c := range classes {
		n -= c.buckets.count
		if n < 0 {
			return c
		}
	}
	return nil
}

// walk calls visit for the buckets of a class in which the task may fit.
func (s *search) walk(c *class, order branchOrder, visit func(*bucket) (done bool)) {
	if s.request.rejects(onClass, c.attributes) {
		return
	}
	c.buckets.walk(&s.request.want, order, func(b *bucket) bool {
		return !s.request.rejects(onRack, b.racks) && visit(b)
	})
}

// searchBucket searches a bucket for a better capacity, roughly in order of free resources.
func (s *search) searchBucket(b *bucket, siblings int) {
	if slices.Contains(s.exhausted, b) {
		return
	}
	order := s.request.estimator.preferLarger
	if s.request.need.Pack {
		order = inOrder
	}
	b.capacities.walk(&s.request.want, order, func(r *capacity) bool { return s.visit(r, siblings) })
}

// visit selects a capacity with enough free resources if the task may use it and it is better than
// the current choice. racks is the number of siblings in its rack. visit returns true if nothing
// else in the bucket can be better.
func (s *search) visit(r *capacity, racks int) (done bool) {
	isOmitted := s.shortlist != nil && !s.shortlist[r.agent]
	if isOmitted || !s.mayUse(r) || s.skips(r.agent.ID) {
		return false
	}
	c := choice{capacity: r, lastResort: s.request.isLastResort(r.bucket.class), rackSiblings: racks}
	if !s.request.need.Pack {
		c.hostSiblings = s.request.group.maxTasks(r.agent.hosts, hostAttribute)
	}
	if c.betterThan(&s.choice) {
		s.choice = c
	}
	return c.hostSiblings == 0
}

// mayUse reports whether the task may use a capacity with enough free resources, apart from the constraints on its
// class and rack.
func (s *search) mayUse(r *capacity) bool {
	if len(r.offers) == 0 || !r.isOpen(s.now) || s.request.rejects(onHost, r.agent.hosts) {
		return false
	}
	if !hasPorts(r.ports, s.request.need.FixedPorts) {
		return false
	}
	if s.request.need.Reserve && !r.canReserve(&s.request.want) {
		return false
	}
	if s.earmarks != nil && s.pool.takesEarmarked(r.free, s.request.want, s.earmarks, r.agent.ID) {
		s.earmarkedVisits++
		return false
	}
	_, avoid := s.avoid[r.agent.ID]
	return !avoid
}

// mayUseAgent reports whether the constraints on classes and racks admit an agent.
func (s *search) mayUseAgent(a *agent) bool {
	req := s.request
	return !req.need.excluded(a.attributes) && !req.rejects(onClass, a.attributes) && !req.rejects(onRack, a.attributes)
}

// searchNamedHosts searches only the hosts that a constraint names.
func (s *search) searchNamedHosts() {
	for _, v := range s.request.hosts {
		for _, a := range v.agents {
			s.searchAgent(a)
		}
	}
}

// searchAgent searches the capacities of one agent.
func (s *search) searchAgent(a *agent) {
	req := s.request
	if !s.mayUseAgent(a) {
		return
	}
	racks := 0
	if !req.need.Pack {
		racks = req.group.maxTasks(a.attributes, rackAttribute)
	}
	for _, r := range a.capacities {
		if r.free.covers(&req.want) {
			s.visit(r, racks)
		}
	}
}
