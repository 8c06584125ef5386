package place

import (
	"maps"
	"slices"
	"time"
)

// request is a cache entry for the work that is the same for all equivalent Needs of a group: the
// total amount, the constraints sorted by the level at which they are checked, and the classes that
// satisfy them. need is the first such Need, so read only the fields that equivalent compares; a
// search has those that differ between tasks.
type request struct {
	group       *group
	need        Need
	want        amount // including the executor's resources
	estimator   fitEstimator
	lastUsed    time.Time              // time of the last search
	constraints [numKinds][]Constraint // constraints by kind
	hosts       []*attributeValue      // the hosts that constraints name; nil means any host

	// checkedClasses is the length of the prefix of OfferPool.classes that checkClasses has
	// examined. That slice only grows, except in indexAttributes, which discards all requests.
	checkedClasses int

	// classes are the classes that satisfy the constraints, apart from limits, which change with
	// every placement. classes[1] has those that are a last resort, and classes[0] the others.
	classes [2][]*class

	awaitedRound    uint64 // the round in which awaitedSiblings was computed
	awaitedSiblings int    // see fewestAwaitedSiblings
}

// Kinds of constraints, by the level at which they are checked.
const (
	onClass = iota
	onRack
	onHost
	numKinds
)

func kindOf(attribute string) int {
	switch attribute {
	case hostAttribute:
		return onHost
	case rackAttribute:
		return onRack
	}
	return onClass
}

// requestFor returns the request for a need, creating it if necessary. A group usually has one for
// each configuration of its job that is in use. Only the four that were created last are cached.
func (p *OfferPool) requestFor(now time.Time, n *Need) *request {
	g := p.groupFor(n.Group)
	for _, req := range g.requests {
		if req.need.equivalent(n) {
			req.lastUsed = now
			return req
		}
	}
	p.indexAttributes(n.Constraints)
	req := &request{group: g, need: *n, lastUsed: now}
	req.need.Avoid = nil
	req.need.Penalty = nil
	req.need.Awaited = nil
	req.need.Earmarked = nil
	req.need.AlwaysEarmarked = nil
	req.need.Shortlist = nil
	req.want = amountOf(n.Resources, n.numPorts()).plus(p.overhead)
	req.estimator = newFitEstimator(req.want)
	for _, c := range n.Constraints {
		kind := kindOf(c.Attribute)
		req.constraints[kind] = append(req.constraints[kind], c)
		for _, v := range c.Values {
			if kind == onHost && !c.Not {
				req.hosts = append(req.hosts, p.internValue(hostAttribute, v))
			}
		}
	}
	g.requests = append([]*request{req}, g.requests[:min(len(g.requests), 3)]...)
	return req
}

func (n *Need) equivalent(m *Need) bool {
	return n.Resources == m.Resources &&
		len(n.Ports) == len(m.Ports) &&
		maps.Equal(n.FixedPorts, m.FixedPorts) &&
		n.Pack == m.Pack &&
		n.Reserve == m.Reserve &&
		n.Role == m.Role &&
		slices.EqualFunc(n.Constraints, m.Constraints, func(a, b Constraint) bool {
			return a.Attribute == b.Attribute && a.Limit == b.Limit && a.Not == b.Not && slices.Equal(a.Values, b.Values)
		})
}

// checkClasses checks the classes that are new since the last search.
func (r *request) checkClasses(p *OfferPool) {
	for _, c := range p.classes[r.checkedClasses:] {
		onlyForGPUTasks := c.gpu && p.reservesGPUsFrom(&r.need)
		isViolated := func(d Constraint) bool { return !d.matches(c.attributes) }
		if r.need.excluded(c.attributes) || onlyForGPUTasks || slices.ContainsFunc(r.constraints[onClass], isViolated) {
			continue
		}
		last := 0
		if r.isLastResort(c) {
			last = 1
		}
		r.classes[last] = append(r.classes[last], c)
	}
	r.checkedClasses = len(p.classes)
}

// reservesGPUsFrom reports whether GPU agents are off limits to n because it requests no GPUs. No
// Mesos reservation is involved.
func (p *OfferPool) reservesGPUsFrom(n *Need) bool { return n.GPU == 0 && !p.config.ShareGPUs }

// isLastResort reports whether a class should be used only if the task fits nowhere else.
func (r *request) isLastResort(c *class) bool {
	wastesGPUs := c.gpu && r.need.GPU == 0
	return c.closing || wastesGPUs
}

// rejects reports whether a constraint of the given kind excludes agents with these attributes,
// or its sibling limit is reached there.
func (r *request) rejects(kind int, attributes []*attributeValue) bool {
	for i := range r.constraints[kind] {
		c := &r.constraints[kind][i]
		if !c.matches(attributes) {
			return true
		}
		if c.Limit > 0 && r.group.maxTasks(attributes, c.Attribute) >= c.Limit {
			return true
		}
	}
	return false
}
