package place

import (
	"cmp"
	"slices"
	"time"
)

// search is the search for a place for one task.
type search struct {
	pool    *OfferPool
	now     time.Time
	request *request
	avoid   map[string]string
	choice
}

// choice is a room with the reasons against it.
type choice struct {
	room  *capacity // nil if none was found yet
	last  bool      // to be used only if there is no other
	racks int       // number of siblings in the same rack
	hosts int       // number of siblings on the host
}

func (c *choice) before(d *choice) bool {
	switch {
	case d.room == nil:
		return true
	case c.last != d.last:
		return d.last
	case c.racks != d.racks:
		return c.racks < d.racks
	}
	return c.hosts < d.hosts
}

// search looks for a room in some classes. It takes the best one of a sample of buckets.
// If the sample has none, it takes the first one that it finds anywhere.
func (h *search) search(classes []*class) bool {
	turn := h.pool.atRandom
	if h.request.need.Pack {
		turn = inOrder
	} else if all := h.best(classes); all || h.room != nil {
		return h.room != nil
	}
	for _, c := range classes {
		h.walk(c, turn, func(s *bucket) bool {
			h.look(s, 0)
			return h.room != nil
		})
		if h.room != nil {
			return true
		}
	}
	return false
}

// A sample consists of this many random positions, with this many adjacent buckets at
// each.
const (
	draws    = 4
	adjacent = 4
)

// candidate is a bucket that seems to have enough room.
type candidate struct {
	*bucket
	siblings  int // number of siblings in the same rack
	roominess float32
}

// best finds the best room in a sample of buckets. It returns true if the sample had all
// of them.
func (h *search) best(classes []*class) (all bool) {
	buckets := 0
	for _, c := range classes {
		buckets += c.buckets.count
	}
	candidates := h.pool.drawn[:0]
	draw := func(c *class, most int) {
		most += len(candidates)
		h.walk(c, h.pool.atRandom, func(s *bucket) bool {
			candidates = append(candidates, candidate{s, h.request.group.most(s.racks, rack), h.request.share.of(s.rooms.root())})
			return len(candidates) == most
		})
	}
	if all = buckets <= h.pool.few; all {
		for _, c := range classes {
			draw(c, buckets)
		}
	} else {
		for range draws {
			draw(pick(classes, h.pool.random(buckets)), adjacent)
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int {
		return cmp.Or(a.siblings-b.siblings, cmp.Compare(b.roominess, a.roominess))
	})
	for _, c := range candidates {
		if h.room != nil && (h.racks < c.siblings || h.hosts == 0) {
			break
		}
		h.look(c.bucket, c.siblings)
	}
	h.pool.drawn = candidates
	return all
}

// pick returns the class of the nth bucket.
func pick(classes []*class, n int) *class {
	for _, c := range classes {
		if n -= c.buckets.count; n < 0 {
			return c
		}
	}
	return nil
}

// walk calls visit for the buckets of a class that may have a room for the task.
func (h *search) walk(c *class, turn turn, visit func(*bucket) (enough bool)) {
	if h.request.refuses(onClass, c.attributes) {
		return
	}
	c.buckets.walk(&h.request.want, turn, func(s *bucket) bool {
		return !h.request.refuses(onRack, s.racks) && visit(s)
	})
}

// look searches a bucket for a better room, roughly in the order of free resources.
func (h *search) look(s *bucket, siblings int) {
	turn := h.request.share.roomier
	if h.request.need.Pack {
		turn = inOrder
	}
	s.rooms.walk(&h.request.want, turn, func(r *capacity) bool { return h.visit(r, siblings) })
}

// visit takes a room if it is better than the current choice. It returns true if no room
// in its bucket can be better still.
func (h *search) visit(r *capacity, racks int) (enough bool) {
	if len(r.offers) == 0 || !r.open(h.now) || h.request.refuses(onHost, r.agent.hosts) {
		return false
	}
	if _, avoid := h.avoid[r.agent.ID]; avoid {
		return false
	}
	c := choice{room: r, last: h.request.lastResort(r.bucket.class), racks: racks}
	if !h.request.need.Pack {
		c.hosts = h.request.group.most(r.agent.hosts, host)
	}
	if c.before(&h.choice) {
		h.choice = c
	}
	return c.hosts == 0
}

// named searches only the hosts that a constraint names.
func (h *search) named() {
	w := h.request
	for _, t := range w.hosts {
		for _, a := range t.agents {
			if w.need.excluded(a.attributes) || w.refuses(onClass, a.attributes) || w.refuses(onRack, a.attributes) {
				continue
			}
			racks := 0
			if !w.need.Pack {
				racks = w.group.most(a.attributes, rack)
			}
			for _, r := range a.rooms {
				if r.free.holds(&w.want) {
					h.visit(r, racks)
				}
			}
		}
	}
}
