package place

import (
	"cmp"
	"container/heap"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Config configures an OfferPool.
type Config struct {
	Seed     uint64        // for the random numbers
	Overhead Room          // resources that the executor of each task needs in addition; default DefaultOverhead
	Hold     time.Duration // how long an offer is held without use, plus up to a fifth at random; default DefaultHold
	Filter   time.Duration // how long the master shall not repeat a declined offer; default DefaultFilter

	// ShareGPUs allows tasks without GPUs on agents that have some, if there is no other
	// place. Otherwise only tasks whose constraints name the host are allowed there.
	ShareGPUs bool
}

// Defaults of Config.Hold and Config.Filter. Resources that we hold are not available to
// other frameworks.
const (
	DefaultHold   = 10 * time.Second
	DefaultFilter = 5 * time.Minute
)

// DefaultOverhead is what the shim and the executor of a task need.
var DefaultOverhead = Room{CPU: 0.01, RAM: 32 << 20}

const (
	closing = 6 * time.Minute  // an agent gets no more tasks this long before announced maintenance
	recent  = 10 * time.Minute // Why considers agents that have made an offer within this time
)

// OfferPool holds the offers and the tasks of a cluster. Use it from one goroutine at a time.
type OfferPool struct {
	config   Config
	overhead amount
	chance   uint64

	agents     map[string]*agent
	groups     map[string]*group
	attributes map[[2]string]*attributeValue
	offers     map[string]*offer
	due        queue       // the same offers, as a heap
	used       []*capacity // rooms from which fits have taken since the last Spend
	swept      time.Time

	relevant []string // attributes that constraints have used, except host and rack
	classes  []*class
	labels   map[label]*class // the same classes
	drawn    []candidate      // a buffer that searches reuse
	capacity int              // maximum number of rooms in a bucket; limits how many a search examines in vain
	few      int              // up to this number of buckets, all are examined instead of a random sample
}

// offer is an offer that the pool holds.
type offer struct {
	Offer
	room *capacity
	due  time.Time // when it is to be declined
	at   int       // its index in OfferPool.due
}

// New returns an empty pool.
func New(c Config) *OfferPool {
	if c.Overhead == (Room{}) {
		c.Overhead = DefaultOverhead
	}
	if c.Hold == 0 {
		c.Hold = DefaultHold
	}
	if c.Filter == 0 {
		c.Filter = DefaultFilter
	}
	return &OfferPool{
		config: c, overhead: amountOf(c.Overhead, 0), chance: c.Seed,
		agents: map[string]*agent{}, groups: map[string]*group{}, attributes: map[[2]string]*attributeValue{}, offers: map[string]*offer{},
		relevant: []string{task.Dedicated}, labels: map[label]*class{}, capacity: 64, few: draws * adjacent,
	}
}

// Add adds an offer. It ignores one that is in the pool already.
func (b *OfferPool) Add(now time.Time, is Offer) {
	if b.offers[is.ID] != nil {
		return
	}
	b.sweep(now)
	a := b.agent(is.Agent)
	a.seen = now
	b.showGPUs(a, is.GPU)
	o := &offer{Offer: is, room: b.room(a, is.Role), due: now.Add(b.config.Hold + time.Duration(b.random(int(b.config.Hold/5))))}
	if c := is.Unavailable; !c.IsZero() && c.Add(-closing).Before(o.due) {
		o.due = c.Add(-closing)
	}
	b.offers[is.ID] = o
	heap.Push(&b.due, o)
	o.room.offers = append(slices.Clip(o.room.offers), is.ID)
	b.refill(o.room)
}

func (b *OfferPool) room(a *agent, role string) *capacity {
	for _, r := range a.rooms {
		if r.role == role {
			return r
		}
	}
	r := &capacity{agent: a, role: role}
	a.rooms = append(a.rooms, r)
	return r
}

// refill recomputes what is free in a room from its offers. If fits have taken from them,
// new offers count only after the next Spend.
func (b *OfferPool) refill(r *capacity) {
	r.free, r.closes, r.ports = amount{}, time.Time{}, nil
	for _, id := range r.offers {
		o := b.offers[id]
		if c := o.Unavailable; !c.IsZero() && (r.closes.IsZero() || c.Add(-closing).Before(r.closes)) {
			r.closes = c.Add(-closing)
		}
		if r.spent == nil {
			r.free = r.free.plus(amountOf(o.Room, 0))
			r.ports = append(r.ports, o.Ports...)
		}
	}
	r.ports = union(r.ports)
	r.free.ports = int64(count(r.ports))
	b.enterBucket(r)
}

// Rescind removes an offer that the master has taken back. It ignores an unknown one.
func (b *OfferPool) Rescind(offer string) { b.forget(offer) }

func (b *OfferPool) forget(id string) {
	o := b.offers[id]
	if o == nil {
		return
	}
	delete(b.offers, id)
	heap.Remove(&b.due, o.at)
	r := o.room
	if r.offers = slices.DeleteFunc(slices.Clone(r.offers), func(is string) bool { return is == id }); len(r.offers) > 0 {
		b.refill(r)
		return
	}
	r.last, r.free, r.ports = r.free, amount{}, nil
	r.renew()
}

// Hold returns Config.Hold.
func (b *OfferPool) Hold() time.Duration { return b.config.Hold }

// Return removes and returns the offers that are to be declined: those that were held too
// long without use, and those of agents whose maintenance is near, which get a longer
// filter. Like Spend, it ends a round.
func (b *OfferPool) Return(now time.Time) []Return { return b.giveBack(now, false) }

// ReturnAll does the same with all offers.
func (b *OfferPool) ReturnAll(now time.Time) []Return { return b.giveBack(now, true) }

func (b *OfferPool) giveBack(now time.Time, all bool) []Return {
	var back []Return
	b.Spend()
	for len(b.due) > 0 && (all || !now.Before(b.due[0].due)) {
		o, filter := b.due[0], b.config.Filter
		if !o.room.open(now) {
			filter = max(filter, closing)
		}
		back = append(back, Return{o.ID, filter})
		b.forget(o.ID)
	}
	return back
}

// Offers returns all offers in the pool, sorted by host.
func (b *OfferPool) Offers() []Offer {
	all := make([]Offer, len(b.due))
	for i, o := range b.due {
		all[i] = o.Offer
	}
	slices.SortFunc(all, func(a, b Offer) int { return cmp.Or(cmp.Compare(a.Agent.Host, b.Agent.Host), cmp.Compare(a.ID, b.ID)) })
	return all
}

// Wake returns when Return will next have an offer to decline; zero if there are no
// offers.
func (b *OfferPool) Wake() time.Time {
	if len(b.due) > 0 {
		return b.due[0].due
	}
	return time.Time{}
}

// sweep deletes agents without tasks and recent offers, and requests that were not used
// recently.
func (b *OfferPool) sweep(now time.Time) {
	if now.Sub(b.swept) < recent {
		return
	}
	b.swept = now
	for _, id := range slices.Sorted(maps.Keys(b.agents)) {
		a := b.agents[id]
		if len(a.tasks) > 0 || now.Sub(a.seen) < recent || slices.ContainsFunc(a.rooms, func(r *capacity) bool { return len(r.offers) > 0 }) {
			continue
		}
		b.forgetHosts(a)
		for _, r := range a.rooms {
			b.leaveBucket(r)
		}
		delete(b.agents, id)
	}
	for name, g := range b.groups {
		g.requests = slices.DeleteFunc(g.requests, func(w *request) bool { return now.Sub(w.used) >= recent })
		if len(g.requests) == 0 && g.tasks == 0 {
			delete(b.groups, name)
		}
	}
}

// random returns a number from 0 to n-1 (SplitMix64).
func (b *OfferPool) random(n int) int {
	b.chance += 0x9e3779b97f4a7c15
	z := b.chance
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return int((z ^ z>>31) % uint64(max(n, 1)))
}

// atRandom is a turn that chooses at random.
func (b *OfferPool) atRandom(_, _ *amount) bool { return b.random(2) == 1 }

// queue is a heap of offers, ordered by due.
type queue []*offer

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].due.Before(q[j].due) }
func (q queue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].at, q[j].at = i, j
}

func (q *queue) Push(o any) {
	o.(*offer).at = len(*q)
	*q = append(*q, o.(*offer))
}

func (q *queue) Pop() any {
	last := len(*q) - 1
	o := (*q)[last]
	*q = (*q)[:last]
	return o
}
