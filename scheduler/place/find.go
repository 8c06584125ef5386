package place

import "time"

// Find looks for a place for one task, takes the task's resources out of the pool, and
// counts it as Placed. The slices and maps of n must not be changed afterwards.
func (b *OfferPool) Find(now time.Time, n Need) (Fit, bool) {
	h := &search{pool: b, now: now, request: b.request(now, &n), avoid: n.Avoid}
	if h.request.checkClasses(b); h.request.hosts != nil {
		h.named()
	} else if !h.search(h.request.classes[0]) {
		h.search(h.request.classes[1])
	}
	if h.room == nil {
		return Fit{}, false
	}
	return b.take(h.room, h.request, n.Ports), true
}

// take places a task into a room.
func (b *OfferPool) take(r *capacity, w *request, names []string) Fit {
	fit := Fit{Agent: r.agent.Agent, Offers: r.offers}
	if len(names) > 0 {
		from := b.random(int(r.free.ports) - len(names) + 1)
		fit.Ports, r.ports = takePorts(r.ports, names, from)
	}
	r.free = r.free.minus(w.want)
	r.renew()
	if r.spent == nil {
		r.spent = r.offers
		b.used = append(b.used, r)
	}
	b.count(w.group, r.agent, 1)
	return fit
}

// Spend removes the offers of all fits since the last Spend.
func (b *OfferPool) Spend() {
	for _, r := range b.used {
		left := r.free
		for _, id := range r.spent {
			b.forget(id)
		}
		r.last, r.spent = left, nil
		if len(r.offers) > 0 { // offers that have arrived since
			b.refill(r)
		}
	}
	b.used = b.used[:0]
}
