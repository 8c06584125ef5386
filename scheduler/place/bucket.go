package place

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// capacity is what one agent offers to one Mesos role: the sum of all such offers.
type capacity struct {
	agent  *agent
	role   string
	offers []string // never changed, only replaced, because fits share it
	free   amount
	ports  []Range
	closes time.Time // when the agent stops taking tasks; zero means never
	spent  []string  // offers that fits have used since the last Spend
	last   amount    // what was free when the last offer went away
	bucket *bucket
	leaf   int
}

// open reports whether tasks may still be placed there.
func (r *capacity) open(now time.Time) bool { return r.closes.IsZero() || now.Before(r.closes) }

// class contains the rooms of agents that are equal for all constraints so far, except
// those on racks and hosts. So one check of a constraint is valid for the whole class.
type class struct {
	label
	attributes []*attributeValue // of any of its agents; the relevant ones are the same for all
	buckets    tree[bucket]
	spare      map[string][]*bucket // by rack, the buckets that are not full
}

type label struct {
	attributes string // the relevant ones, as text
	gpu        bool
	closing    bool // whether maintenance is announced
}

// bucket contains up to OfferPool.capacity rooms of a class in one rack. It is kept when it
// becomes empty, because offers come and go much more often than agents change.
type bucket struct {
	class *class
	leaf  int
	rack  string
	racks []*attributeValue // usually one
	rooms tree[capacity]
}

// enterBucket moves a room to the right bucket and updates what is free there.
func (b *OfferPool) enterBucket(r *capacity) {
	l := label{r.agent.alike, r.agent.gpus, !r.closes.IsZero()}
	if r.bucket == nil || r.bucket.class.label != l || r.bucket.rack != r.agent.rack {
		b.leaveBucket(r)
		r.bucket = b.bucket(b.class(l, r.agent), r.agent)
		r.leaf = r.bucket.rooms.add(r)
	}
	r.renew()
}

// renew updates the trees after a change of what is free in a room.
func (r *capacity) renew() {
	s := r.bucket
	s.rooms.set(r.leaf, r.free)
	s.class.buckets.set(s.leaf, *s.rooms.root())
}

func (b *OfferPool) class(l label, like *agent) *class {
	c := b.labels[l]
	if c == nil {
		c = &class{label: l, attributes: like.attributes, spare: map[string][]*bucket{}}
		b.labels[l], b.classes = c, append(b.classes, c)
	}
	return c
}

// bucket returns a bucket with space for another room, and makes one if necessary.
func (b *OfferPool) bucket(c *class, like *agent) *bucket {
	spare := c.spare[like.rack]
	for len(spare) > 0 && spare[len(spare)-1].rooms.count >= b.capacity {
		spare = spare[:len(spare)-1]
	}
	if len(spare) == 0 {
		s := &bucket{class: c, rack: like.rack, racks: slices.Collect(like.of(rack))}
		s.leaf = c.buckets.add(s)
		spare = append(spare, s)
	}
	c.spare[like.rack] = spare
	return spare[len(spare)-1]
}

func (b *OfferPool) leaveBucket(r *capacity) {
	s := r.bucket
	if s == nil {
		return
	}
	if s.rooms.count == b.capacity {
		s.class.spare[s.rack] = append(s.class.spare[s.rack], s)
	}
	s.rooms.remove(r.leaf)
	s.class.buckets.set(s.leaf, *s.rooms.root())
	r.bucket = nil
}

// describe computes an agent's relevant attributes and its rack.
func (b *OfferPool) describe(a *agent) {
	var alike, racks strings.Builder
	for _, t := range a.attributes {
		switch {
		case t.attribute == rack:
			racks.WriteString(t.value + "\x00")
		case slices.Contains(b.relevant, t.attribute):
			alike.WriteString(t.attribute + "\x00" + t.value + "\x00")
		}
	}
	a.alike, a.rack = alike.String(), racks.String()
}

// indexAttributes adds the attributes of constraints to the relevant ones. If there is a new one, it
// rebuilds all classes.
func (b *OfferPool) indexAttributes(constraints []Constraint) {
	known := len(b.relevant)
	for _, c := range constraints {
		if c.Attribute != host && c.Attribute != rack && !slices.Contains(b.relevant, c.Attribute) {
			b.relevant = append(b.relevant, c.Attribute)
		}
	}
	if len(b.relevant) == known {
		return
	}
	b.classes, b.labels = nil, map[label]*class{}
	for _, g := range b.groups {
		g.requests = nil
	}
	for _, id := range slices.Sorted(maps.Keys(b.agents)) {
		a := b.agents[id]
		b.describe(a)
		for _, r := range a.rooms {
			r.bucket = nil
			b.enterBucket(r)
		}
	}
}
