package place

import (
	"slices"
	"time"
)

// request is the common need of similar tasks of a group, with the results of earlier
// checks.
type request struct {
	group   *group
	need    Need
	want    amount // including the executor's resources
	share   share
	used    time.Time           // time of the last search
	demands [kinds][]Constraint // constraints by kind
	hosts   []*attributeValue   // the hosts that constraints name; nil means any host
	known   int                 // number of the OfferPool's classes that were checked
	classes [2][]*class         // that satisfy the constraints; [1] is used only if [0] has no place
}

// Kinds of constraints, by the level at which they are checked.
const (
	onClass = iota
	onRack
	onHost
	kinds
)

func kindOf(attribute string) int {
	switch attribute {
	case host:
		return onHost
	case rack:
		return onRack
	}
	return onClass
}

// request returns the request for a need, and makes it if necessary. A group has few different
// ones: one for each revision of its configuration.
func (b *OfferPool) request(now time.Time, n *Need) *request {
	g := b.group(n.Group)
	for _, w := range g.requests {
		if w.need.like(n) {
			w.used = now
			return w
		}
	}
	b.indexAttributes(n.Constraints)
	w := &request{group: g, need: *n, used: now}
	w.need.Avoid = nil
	w.want = amountOf(n.Room, len(n.Ports)).plus(b.overhead)
	w.share = shareOf(w.want)
	for _, c := range n.Constraints {
		kind := kindOf(c.Attribute)
		w.demands[kind] = append(w.demands[kind], c)
		for _, v := range c.Values {
			if kind == onHost && !c.Not {
				w.hosts = append(w.hosts, b.attributeValue(host, v))
			}
		}
	}
	g.requests = append([]*request{w}, g.requests[:min(len(g.requests), 3)]...)
	return w
}

func (n *Need) like(m *Need) bool {
	return n.Room == m.Room && len(n.Ports) == len(m.Ports) && n.Pack == m.Pack && n.Role == m.Role &&
		slices.EqualFunc(n.Constraints, m.Constraints, func(a, b Constraint) bool {
			return a.Attribute == b.Attribute && a.Limit == b.Limit && a.Not == b.Not && slices.Equal(a.Values, b.Values)
		})
}

// checkClasses checks the classes that are new since the last search.
func (w *request) checkClasses(b *OfferPool) {
	for _, c := range b.classes[w.known:] {
		if w.need.excluded(c.attributes) || c.gpu && b.keepsGPUs(&w.need) || slices.ContainsFunc(w.demands[onClass], func(d Constraint) bool { return !d.met(c.attributes) }) {
			continue
		}
		last := 0
		if w.lastResort(c) {
			last = 1
		}
		w.classes[last] = append(w.classes[last], c)
	}
	w.known = len(b.classes)
}

// keepsGPUs reports whether agents with GPUs are reserved for tasks that need GPUs, and
// this one does not.
func (b *OfferPool) keepsGPUs(n *Need) bool { return n.GPU == 0 && !b.config.ShareGPUs }

// lastResort reports whether a class is to be used only if there is no other place.
func (w *request) lastResort(c *class) bool { return c.closing || c.gpu && w.need.GPU == 0 }

// refuses reports whether a constraint of this kind excludes agents with these attributes, or
// its limit of siblings is reached there.
func (w *request) refuses(kind int, attributes []*attributeValue) bool {
	for i := range w.demands[kind] {
		c := &w.demands[kind][i]
		if !c.met(attributes) || c.Limit > 0 && w.group.most(attributes, c.Attribute) >= c.Limit {
			return true
		}
	}
	return false
}
