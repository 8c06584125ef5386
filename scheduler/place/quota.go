package place

import "strings"

// WithOverhead returns what a task with the given resources uses together with its executor.
func (p *OfferPool) WithOverhead(r Resources) Resources { return r.Plus(p.config.Overhead) }

// Allows reports whether what is left of the quota suffices for r.
func (q Quota) Allows(r Resources) bool {
	return describeShortage(amountOf(r, 0), amountOf(q.Left, 0)) == ""
}

// ReturnQuotaPieces removes and returns the offers that keep the master from offering r on one agent. Offers count
// toward the quota of their role, so these are the offers that contain a resource of which the quota has too little
// left in addition to them. They get no filter, because their agent may be the one that suits the task.
//
// It returns none until the offers together have r. The rest may yet arrive on the same agent, whereas another
// framework could take what is returned.
func (p *OfferPool) ReturnQuotaPieces(quota Quota, r Resources) (pieces []Return) {
	var limited []*offer
	var offered amount
	for _, o := range p.expiries {
		if o.Role == quota.Role || strings.HasPrefix(o.Role, quota.Role+"/") {
			limited = append(limited, o)
			offered = offered.plus(amountOf(o.Resources, 0))
		}
	}
	want := amountOf(r, 0)
	if !offered.covers(&want) {
		return nil
	}
	unoffered := amountOf(quota.Left, 0).minus(offered)
	for _, o := range limited {
		for _, kind := range resourceKinds {
			isScarce := kind.part(want) > max(0, kind.part(unoffered))
			if isScarce && kind.part(amountOf(o.Resources, 0)) > 0 {
				pieces = append(pieces, Return{Offer: o.ID})
				p.removeOffer(o.ID)
				break
			}
		}
	}
	return pieces
}
