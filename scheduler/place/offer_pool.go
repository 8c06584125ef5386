package place

import (
	"cmp"
	"container/heap"
	"container/list"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Config configures an OfferPool.
type Config struct {
	Seed     uint64        // for the random numbers
	Overhead Resources     // additional resources for each task's executor; default DefaultOverhead
	Hold     time.Duration // how long an unused offer is held, plus up to 20% jitter; default DefaultHold
	Filter   time.Duration // how long the master should not repeat a declined offer; default DefaultFilter

	// ShareGPUs allows tasks without GPUs on GPU agents as a last resort. Otherwise such tasks run
	// there only if their constraints name the host, or Need.Agent the agent.
	ShareGPUs bool
}

// Defaults of Config.Hold and Config.Filter. Resources that we hold are not available to
// other frameworks.
const (
	DefaultHold   = 10 * time.Second
	DefaultFilter = 5 * time.Minute
)

// DefaultOverhead is what a task needs for its executor and its shim, the process that is the
// parent of its workload.
var DefaultOverhead = Resources{CPU: 0.01, RAM: 32 << 20}

const (
	maintenanceLeadTime = 6 * time.Minute  // an agent gets no more tasks this long before announced maintenance
	recentOfferAge      = 10 * time.Minute // Explain considers agents that have made an offer within this time
)

// OfferPool holds the offers and tasks of a cluster. It is not safe for concurrent use.
type OfferPool struct {
	config   Config
	overhead amount

	// rngState is the state of random. The result of a call therefore depends on all earlier calls.
	rngState uint64

	agents     map[string]*agent
	groups     map[string]*group
	attributes map[[2]string]*attributeValue
	offers     map[string]*offer
	expiries   offerHeap   // the same offers, as a heap
	used       []*capacity // capacities allocated from since the last Commit
	round      uint64      // counts the calls of Commit, from 1
	lastSweep  time.Time

	// For shortlists: the number of changes that may have made room on an agent, and the agents in the order of their
	// last such change, the latest first.
	changeCount uint64
	byChange    list.List

	indexed         []string // attributes that constraints have used, except host and rack
	classes         []*class
	classByLabel    map[classLabel]*class // the same classes
	sampleBuf       []candidate           // a buffer that searches reuse
	bucketSize      int                   // maximum capacities per bucket; bounds the wasted work in a search
	exhaustiveLimit int                   // up to this number of buckets, all are examined instead of a random sample
}

// offer is an offer that the pool holds.
type offer struct {
	Offer
	capacity *capacity
	expiry   time.Time // when it is to be declined
	index    int       // index in OfferPool.expiries
}

// New returns an empty pool.
func New(c Config) *OfferPool {
	if c.Overhead == (Resources{}) {
		c.Overhead = DefaultOverhead
	}
	if c.Hold == 0 {
		c.Hold = DefaultHold
	}
	if c.Filter == 0 {
		c.Filter = DefaultFilter
	}
	return &OfferPool{
		config: c, overhead: amountOf(c.Overhead, 0), rngState: c.Seed, round: 1,
		agents: map[string]*agent{}, groups: map[string]*group{}, attributes: map[[2]string]*attributeValue{}, offers: map[string]*offer{},
		indexed: []string{task.Dedicated}, classByLabel: map[classLabel]*class{}, bucketSize: 64, exhaustiveLimit: sampleDraws * bucketsPerDraw,
	}
}

// Add adds an offer. Duplicates are ignored.
func (p *OfferPool) Add(now time.Time, in Offer) {
	if p.offers[in.ID] != nil {
		return
	}
	p.sweep(now)
	a := p.upsertAgent(in.Agent)
	a.lastOffer = now
	p.observeGPUs(a, in.GPU)
	o := &offer{Offer: in, capacity: p.capacityFor(a, in.Role), expiry: now.Add(p.config.Hold + time.Duration(p.random(int(p.config.Hold/5))))}
	if c := in.Unavailable; !c.IsZero() && c.Add(-maintenanceLeadTime).Before(o.expiry) {
		o.expiry = c.Add(-maintenanceLeadTime)
	}
	p.offers[in.ID] = o
	heap.Push(&p.expiries, o)
	o.capacity.offers = append(slices.Clip(o.capacity.offers), in.ID)
	o.capacity.recent = o.capacity.recent[:0]
	for _, id := range o.capacity.offers {
		o.capacity.recent = append(o.capacity.recent, p.offers[id])
	}
	p.recomputeFree(o.capacity)
}

func (p *OfferPool) capacityFor(a *agent, role string) *capacity {
	for _, r := range a.capacities {
		if r.role == role {
			return r
		}
	}
	r := &capacity{agent: a, role: role}
	a.capacities = append(a.capacities, r)
	return r
}

// recomputeFree recomputes a capacity's free resources from its offers. If the capacity has a fit
// in the current round, its offers are about to be accepted as they were then, so a change of its
// offers leaves it with no free resources until the next Commit.
func (p *OfferPool) recomputeFree(r *capacity) {
	r.free = amount{}
	r.closesAt = time.Time{}
	r.ports = nil
	r.reservable = amount{}
	for _, id := range r.offers {
		o := p.offers[id]
		if c := o.Unavailable; !c.IsZero() && (r.closesAt.IsZero() || c.Add(-maintenanceLeadTime).Before(r.closesAt)) {
			r.closesAt = c.Add(-maintenanceLeadTime)
		}
		if r.spent == nil {
			r.free = r.free.plus(amountOf(o.Resources, 0))
			r.reservable = r.reservable.plus(amountOf(o.Resources, 0)).minus(amountOf(o.Static, 0))
			r.ports = append(r.ports, o.Ports...)
		}
	}
	r.ports = mergeRanges(r.ports)
	r.free.ports = int64(countPorts(r.ports))
	p.enterBucket(r)
}

// Rescind removes an offer that the master has rescinded. Unknown offers are ignored.
func (p *OfferPool) Rescind(offer string) { p.removeOffer(offer) }

func (p *OfferPool) removeOffer(id string) {
	o := p.offers[id]
	if o == nil {
		return
	}
	delete(p.offers, id)
	heap.Remove(&p.expiries, o.index)
	r := o.capacity
	r.offers = slices.DeleteFunc(slices.Clone(r.offers), func(other string) bool { return other == id })
	if len(r.offers) > 0 {
		p.recomputeFree(r)
		return
	}
	r.lastFree, r.lastPorts = r.free, r.ports
	r.free, r.ports = amount{}, nil
	r.updateTrees()
}

// Return ends the round with a Commit. It then removes and returns the offers to decline: those
// held unused for too long, and those of agents with imminent maintenance, whose filter is at least
// maintenanceLeadTime. To get declined offers back before their filter ends, the caller must
// revive.
func (p *OfferPool) Return(now time.Time) []Return { return p.popDeclined(now, false) }

// ReturnAll is like Return, but returns all offers.
func (p *OfferPool) ReturnAll(now time.Time) []Return { return p.popDeclined(now, true) }

// remainder is what a capacity had free.
type remainder struct {
	free  amount
	ports []Range
}

func (p *OfferPool) popDeclined(now time.Time, all bool) []Return {
	var declined []Return
	p.Commit()
	offered := map[*capacity]remainder{} // the sum of the offers that are declined together
	for len(p.expiries) > 0 && (all || !now.Before(p.expiries[0].expiry)) {
		o, filter := p.expiries[0], p.config.Filter
		if !o.capacity.isOpen(now) {
			filter = max(filter, maintenanceLeadTime)
		}
		declined = append(declined, Return{o.ID, filter})
		r := o.capacity
		if _, seen := offered[r]; !seen {
			offered[r] = remainder{r.free, r.ports}
		}
		p.removeOffer(o.ID)
		r.lastFree, r.lastPorts = offered[r].free, offered[r].ports
	}
	return declined
}

// Offers returns all offers in the pool, sorted by host.
func (p *OfferPool) Offers() []Offer {
	offers := make([]Offer, len(p.expiries))
	for i, o := range p.expiries {
		offers[i] = o.Offer
	}
	slices.SortFunc(offers, func(a, p Offer) int { return cmp.Or(cmp.Compare(a.Agent.Host, p.Agent.Host), cmp.Compare(a.ID, p.ID)) })
	return offers
}

// HasOffer reports whether the pool holds an offer of the agent.
func (p *OfferPool) HasOffer(agent string) bool {
	a := p.agents[agent]
	return a != nil && a.hasOffer()
}

func (a *agent) hasOffer() bool {
	return slices.ContainsFunc(a.capacities, func(r *capacity) bool { return len(r.offers) > 0 })
}

// isPresent reports whether an agent has tasks, or a current or recent offer.
func (a *agent) isPresent(now time.Time) bool {
	return len(a.tasks) > 0 || now.Sub(a.lastOffer) < recentOfferAge || a.hasOffer()
}

// NextExpiry returns when Return will next have an offer to decline; zero if there are no
// offers.
func (p *OfferPool) NextExpiry() time.Time {
	if len(p.expiries) > 0 {
		return p.expiries[0].expiry
	}
	return time.Time{}
}

// sweep deletes agents without tasks and recent offers, and requests that were not used
// recently.
func (p *OfferPool) sweep(now time.Time) {
	if now.Sub(p.lastSweep) < recentOfferAge {
		return
	}
	p.lastSweep = now
	for _, id := range slices.Sorted(maps.Keys(p.agents)) {
		a := p.agents[id]
		if a.isPresent(now) {
			continue
		}
		p.unindexHosts(a)
		for _, r := range a.capacities {
			p.leaveBucket(r)
		}
		p.byChange.Remove(a.inByChange)
		delete(p.agents, id)
	}
	for name, g := range p.groups {
		g.requests = slices.DeleteFunc(g.requests, func(req *request) bool { return now.Sub(req.lastUsed) >= recentOfferAge })
		if len(g.requests) == 0 && g.tasks == 0 {
			delete(p.groups, name)
		}
	}
}

// random returns a number from 0 to n-1 (SplitMix64).
func (p *OfferPool) random(n int) int {
	p.rngState += 0x9e3779b97f4a7c15
	z := p.rngState
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return int((z ^ z>>31) % uint64(max(n, 1)))
}

// randomOrder is a branchOrder that chooses at random.
func (p *OfferPool) randomOrder(_, _ *amount) bool { return p.random(2) == 1 }

// offerHeap is a min-heap of offers, ordered by expiry.
type offerHeap []*offer

func (h offerHeap) Len() int           { return len(h) }
func (h offerHeap) Less(i, j int) bool { return h[i].expiry.Before(h[j].expiry) }
func (h offerHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *offerHeap) Push(o any) {
	o.(*offer).index = len(*h)
	*h = append(*h, o.(*offer))
}

func (h *offerHeap) Pop() any {
	last := len(*h) - 1
	o := (*h)[last]
	*h = (*h)[:last]
	return o
}
