package place

import (
	"cmp"
	"slices"
	"time"
)

// search is the search for a place for one task.
type search struct {
	book  *OfferPool
	now   time.Time
	wish  *request
	avoid map[string]string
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

// search looks for a room in some classes. It takes the best one of a sample of shelves.
// If the sample has none, it takes the first one that it finds anywhere.
func (h *search) search(classes []*class) bool {
	turn := h.book.toss
	if h.wish.need.Pack {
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

// A sample consists of this many random positions, with this many adjacent shelves at
// each.
const (
	draws   = 4
	abreast = 4
)

// candidate is a shelf that seems to have enough room.
type candidate struct {
	*bucket
	siblings  int // number of siblings in the same rack
	roominess float32
}

// best finds the best room in a sample of shelves. It returns true if the sample had all
// of them.
func (h *search) best(classes []*class) (all bool) {
	shelves := 0
	for _, c := range classes {
		shelves += c.shelves.count
	}
	candidates := h.book.drawn[:0]
	draw := func(c *class, most int) {
		most += len(candidates)
		h.walk(c, h.book.toss, func(s *bucket) bool {
			candidates = append(candidates, candidate{s, h.wish.group.most(s.racks, rack), h.wish.share.of(s.rooms.root())})
			return len(candidates) == most
		})
	}
	if all = shelves <= h.book.few; all {
		for _, c := range classes {
			draw(c, shelves)
		}
	} else {
		for range draws {
			draw(pick(classes, h.book.random(shelves)), abreast)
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
	h.book.drawn = candidates
	return all
}

// pick returns the class of the nth shelf.
func pick(classes []*class, n int) *class {
	for _, c := range classes {
		if n -= c.shelves.count; n < 0 {
			return c
		}
	}
	return nil
}

// walk calls visit for the shelves of a class that may have a room for the task.
func (h *search) walk(c *class, turn turn, visit func(*bucket) (enough bool)) {
	if h.wish.refuses(onClass, c.traits) {
		return
	}
	c.shelves.walk(&h.wish.want, turn, func(s *bucket) bool {
		return !h.wish.refuses(onRack, s.racks) && visit(s)
	})
}

// look searches a shelf for a better room, roughly in the order of free resources.
func (h *search) look(s *bucket, siblings int) {
	turn := h.wish.share.roomier
	if h.wish.need.Pack {
		turn = inOrder
	}
	s.rooms.walk(&h.wish.want, turn, func(r *capacity) bool { return h.visit(r, siblings) })
}

// visit takes a room if it is better than the current choice. It returns true if no room
// on its shelf can be better still.
func (h *search) visit(r *capacity, racks int) (enough bool) {
	if len(r.offers) == 0 || !r.open(h.now) || h.wish.refuses(onHost, r.agent.hosts) {
		return false
	}
	if _, avoid := h.avoid[r.agent.ID]; avoid {
		return false
	}
	c := choice{room: r, last: h.wish.lastResort(r.shelf.class), racks: racks}
	if !h.wish.need.Pack {
		c.hosts = h.wish.group.most(r.agent.hosts, host)
	}
	if c.before(&h.choice) {
		h.choice = c
	}
	return c.hosts == 0
}

// named searches only the hosts that a constraint names.
func (h *search) named() {
	w := h.wish
	for _, t := range w.hosts {
		for _, a := range t.agents {
			if w.need.excluded(a.traits) || w.refuses(onClass, a.traits) || w.refuses(onRack, a.traits) {
				continue
			}
			racks := 0
			if !w.need.Pack {
				racks = w.group.most(a.traits, rack)
			}
			for _, r := range a.rooms {
				if r.free.holds(&w.want) {
					h.visit(r, racks)
				}
			}
		}
	}
}
