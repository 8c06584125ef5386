package place

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// capacity is what one agent offers to one Mesos role: the sum of all such offers.
type capacity struct {
	agent      *agent
	role       string
	offers     []string // never changed, only replaced, because fits share it
	free       amount
	reservable amount // how much of free may be reserved, at most
	ports      []Range
	closesAt   time.Time // when the agent stops accepting tasks; zero means never
	spent      []string  // offers that fits have used since the last Commit
	lastFree   amount    // what was free when the last offer went away
	lastPorts  []Range   // the ports of lastFree
	recent     []*offer  // the offers that were held when the last one arrived
	bucket     *bucket
	leaf       int
}

// isOpen reports whether tasks may still be placed on c.
func (c *capacity) isOpen(now time.Time) bool { return c.closesAt.IsZero() || now.Before(c.closesAt) }

// class holds the capacities of agents that are indistinguishable by all constraints seen so
// far, other than rack and host. A constraint therefore needs to be checked only once per
// class.
type class struct {
	classLabel
	attributes []*attributeValue // of any one agent; the indexed attributes are the same for all
	buckets    tree[bucket]
	nonFull    map[string][]*bucket // by rack, the buckets that are not full
}

type classLabel struct {
	attributes string // the indexed attributes, encoded
	gpu        bool
	closing    bool // whether maintenance is announced
}

// bucket holds up to OfferPool.bucketSize capacities of one class and rack. It is kept when it
// becomes empty, because offers change much more often than agents.
type bucket struct {
	class      *class
	leaf       int
	rack       string
	racks      []*attributeValue // usually one
	capacities tree[capacity]
}

// enterBucket moves a capacity to the bucket it belongs in and updates the trees.
func (p *OfferPool) enterBucket(r *capacity) {
	l := classLabel{r.agent.classKey, r.agent.hasGPUs, !r.closesAt.IsZero()}
	if r.bucket == nil || r.bucket.class.classLabel != l || r.bucket.rack != r.agent.rack {
		p.leaveBucket(r)
		r.bucket = p.bucketFor(p.classFor(l, r.agent), r.agent)
		r.leaf = r.bucket.capacities.add(r)
	}
	r.updateTrees()
}

// updateTrees propagates a change in free resources to the bucket and class trees.
func (c *capacity) updateTrees() {
	b := c.bucket
	b.capacities.set(c.leaf, c.free)
	b.class.buckets.set(b.leaf, *b.capacities.root())
}

func (p *OfferPool) classFor(l classLabel, sample *agent) *class {
	c := p.classByLabel[l]
	if c == nil {
		c = &class{classLabel: l, attributes: sample.attributes, nonFull: map[string][]*bucket{}}
		p.classByLabel[l], p.classes = c, append(p.classes, c)
	}
	return c
}

// bucketFor returns a bucket that is not full, creating one if necessary.
func (p *OfferPool) bucketFor(c *class, sample *agent) *bucket {
	spare := c.nonFull[sample.rack]
	for len(spare) > 0 && spare[len(spare)-1].capacities.count >= p.bucketSize {
		spare = spare[:len(spare)-1]
	}
	if len(spare) == 0 {
		b := &bucket{class: c, rack: sample.rack, racks: slices.Collect(sample.valuesOf(rackAttribute))}
		b.leaf = c.buckets.add(b)
		spare = append(spare, b)
	}
	c.nonFull[sample.rack] = spare
	return spare[len(spare)-1]
}

func (p *OfferPool) leaveBucket(r *capacity) {
	b := r.bucket
	if b == nil {
		return
	}
	if b.capacities.count == p.bucketSize {
		b.class.nonFull[b.rack] = append(b.class.nonFull[b.rack], b)
	}
	b.capacities.remove(r.leaf)
	b.class.buckets.set(b.leaf, *b.capacities.root())
	r.bucket = nil
}

// classify computes an agent's class key and rack.
func (p *OfferPool) classify(a *agent) {
	var key, racks strings.Builder
	for _, v := range a.attributes {
		switch {
		case v.attribute == rackAttribute:
			racks.WriteString(v.value + "\x00")
		case slices.Contains(p.indexed, v.attribute):
			key.WriteString(v.attribute + "\x00" + v.value + "\x00")
		}
	}
	a.classKey, a.rack = key.String(), racks.String()
}

// indexAttributes adds the attributes used by constraints to the index. If any is new, it
// rebuilds all classes.
func (p *OfferPool) indexAttributes(constraints []Constraint) {
	known := len(p.indexed)
	for _, c := range constraints {
		if c.Attribute != hostAttribute && c.Attribute != rackAttribute && !slices.Contains(p.indexed, c.Attribute) {
			p.indexed = append(p.indexed, c.Attribute)
		}
	}
	if len(p.indexed) == known {
		return
	}
	p.classes, p.classByLabel = nil, map[classLabel]*class{}
	for _, g := range p.groups {
		g.requests = nil
	}
	for _, id := range slices.Sorted(maps.Keys(p.agents)) {
		a := p.agents[id]
		p.classify(a)
		for _, r := range a.capacities {
			r.bucket = nil
			p.enterBucket(r)
		}
	}
}
