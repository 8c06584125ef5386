package place

// Forecast is a Room at the time when a task is to be placed. An update examines a whole batch of instances, and each
// changes the forecast on only a few agents. So the caller reports those with Update, and the others are not examined
// again. A Forecast is valid only until its OfferPool changes.
type Forecast struct {
	room   *Room
	claims func(agent string) []Claim

	// siblings has how many more tasks of the group there will be than now. It may be negative.
	siblings map[*attributeValue]int

	// released is what the framework will use less of its quota than at the time of the Inventory, and releasedOn has
	// each agent's part. They are empty without a quota.
	released   amount
	releasedOn map[*roomAgent]amount

	searches []*RoomSearch
}

// NewForecast returns a Forecast in which claims returns what the framework will still occupy on an agent. If claims is
// nil, the Forecast is about empty agents, and ignores limit constraints and what is used of a quota.
func (r *Room) NewForecast(claims func(agent string) []Claim) *Forecast {
	f := &Forecast{room: r, claims: claims, siblings: map[*attributeValue]int{}, releasedOn: map[*roomAgent]amount{}}
	if f.hasQuota() {
		for _, a := range r.agents {
			f.countReleased(a)
		}
	}
	return f
}

// Update records that the claims on an agent have changed, and that it will have that many more siblings of the task,
// or fewer.
func (f *Forecast) Update(agent string, siblings int) {
	a := f.room.byID[agent]
	if a == nil {
		return
	}
	if f.hasQuota() {
		f.countReleased(a)
	}
	for _, s := range f.searches {
		s.reopen(a)
	}
	if siblings == 0 {
		return
	}
	for _, v := range f.room.poolAgent(a).attributes {
		for _, s := range f.searches {
			s.reopenAtLimit(v, siblings)
		}
		f.siblings[v] += siblings
	}
}

func (f *Forecast) hasQuota() bool { return len(f.room.quotas) > 0 && f.claims != nil }

// countReleased brings an agent's part of f.released up to date.
func (f *Forecast) countReleased(a *roomAgent) {
	used := f.sum(f.claims(a.ID), func(c Claim) bool { return !c.Earmark })
	released := minAmount(a.own.minus(used), amountOf(a.QuotaUse, 0))
	f.released = f.released.minus(f.releasedOn[a]).plus(released)
	f.releasedOn[a] = released
}

// sum returns the total of the selected claims.
func (f *Forecast) sum(claims []Claim, selects func(Claim) bool) (total amount) {
	for _, c := range claims {
		if selects(c) {
			total = total.plus(f.room.pool.amountOfClaim(c))
		}
	}
	return total
}
