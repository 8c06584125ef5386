package place

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// Checking every agent for every pending task is too slow on a large cluster. The pool therefore
// indexes its capacities in three levels, so that a search can discard many at once:
//
//	class      equal in classLabel: the attributes that constraints use, except rack and host,
//	           and whether there are GPUs or announced maintenance
//	└ bucket     up to 64 capacities of that class, all in one rack
//	  └ capacity   the offers of one agent to one Mesos role
//
// A constraint on the rack is checked once per bucket, one on the host once per capacity, and any
// other once per class. A class has a tree of its buckets, and a bucket a tree of its capacities;
// the trees lead to those with enough free resources (tree.go).

// capacity is the sum of one agent's offers to one Mesos role. It remains when the last offer is
// gone, so that Explain and Free can report what was free then.
type capacity struct {
	agent *agent
	role  string

	// offers are the IDs of the held offers. Fits share the slice, so replace it instead of
	// modifying it.
	offers []string

	// free is the sum of the offers, less the fits of the current round. It is zero without offers,
	// and from a change of offers after a fit until Commit (recomputeFree).
	free amount

	// reservable limits how much of free may be reserved. It excludes resources that are reserved
	// statically. Only fits that reserve are deducted, so it may exceed free; see
	// limitToReservable.
	reservable amount

	// ports are the free ports, sorted and merged. free.ports is their number.
	ports []Range

	// closesAt is maintenanceLeadTime before the earliest maintenance in the offers, or zero. It
	// outlasts the last offer. From then on, Find skips this capacity, and Vacate and the Gatherer
	// the whole agent.
	closesAt time.Time

	// spent has the IDs in offers at the first fit of the current round, or is nil if there was
	// none. Commit removes these offers.
	spent []string

	lastFree  amount  // the value of free when the last offer went away
	lastPorts []Range // the ports of lastFree

	// recent are the offers that were held when the latest one arrived, including that one. They
	// stay here after they are used or declined, however old they are.
	recent []*offer

	bucket *bucket

	// leaf is the position of the capacity in bucket.capacities.
	leaf int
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
	nonFull    map[string][]*bucket // by rack, a stack with all buckets that are not full; it may also have full ones and duplicates
}

// classLabel is the key of a class. Besides attributes, it has the two properties that can make an
// agent a last resort.
type classLabel struct {
	attributes string // the indexed attributes, encoded
	gpu        bool
	closing    bool // whether maintenance is announced
}

// bucket holds up to OfferPool.bucketSize capacities of one class and rack. It is kept when it
// becomes empty, because offers change much more often than agents.
type bucket struct {
	class *class

	// leaf is the position of the bucket in class.buckets.
	leaf int

	rack       string            // the key: the values of racks, encoded in order
	racks      []*attributeValue // usually one
	capacities tree[capacity]
}

// enterBucket moves a capacity to the bucket it belongs in, and updates the trees and the shortlists.
func (p *OfferPool) enterBucket(r *capacity) {
	l := classLabel{r.agent.classKey, r.agent.hasGPUs, !r.closesAt.IsZero()}
	if r.bucket == nil || r.bucket.class.classLabel != l || r.bucket.rack != r.agent.rack {
		p.leaveBucket(r)
		r.bucket = p.bucketFor(p.classFor(l, r.agent), r.agent)
		r.leaf = r.bucket.capacities.add(r)
	}
	r.updateTrees()
	p.recordChange(r.agent)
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
		p.classByLabel[l] = c
		p.classes = append(p.classes, c)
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

// classify computes an agent's class key and rack. Only indexed attributes are part of the key, so
// an attribute that is unique to each agent creates no classes until a constraint uses it.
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
	a.classKey = key.String()
	a.rack = racks.String()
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
	p.classes = nil
	p.classByLabel = map[classLabel]*class{}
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
