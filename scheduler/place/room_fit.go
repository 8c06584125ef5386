package place

import (
	"fmt"
	"maps"
	"slices"
)

const reasonAway = "the hosts that may fit are drained or lost"

// rejection is why a task does not fit on an agent.
type rejection struct {
	reason     string // "" if it fits
	isMismatch bool   // no exit of a task would change that
	isQuota    bool   // it depends on Forecast.released
}

// examine returns why the task does not fit on an agent.
func (s *RoomSearch) examine(a *roomAgent) rejection {
	need := s.need
	need.Avoid = nil
	need.Group = "" // the Forecast has other counts for limit constraints than the pool
	known := s.room.poolAgent(a)
	obstacles := s.room.pool.constraintObstacles(&need, known)
	if reason := findMismatch(obstacles); reason != "" {
		return rejection{reason: reason, isMismatch: true}
	}
	if reason := s.lackOnEmptyAgent(a); reason != "" {
		return rejection{reason: reason}
	}
	_, isAvoided := s.need.Avoid[a.ID]
	switch {
	case isAvoided || a.Inactive || (need.Lost != nil && need.Lost(a.ID)):
		return rejection{reason: reasonAway}
	case len(obstacles) > 0:
		return rejection{reason: obstacles[0].reason}
	case s.forecast.claims == nil:
		return rejection{}
	}
	for _, c := range s.limits {
		for v := range known.valuesOf(c.Attribute) {
			if s.countSiblings(v) >= c.Limit {
				return rejection{reason: c.limitReason()}
			}
		}
	}
	return s.lackBesideClaims(a)
}

// countSiblings returns how many tasks of the group the agents with an attribute value will have.
func (s *RoomSearch) countSiblings(v *attributeValue) int {
	n := s.forecast.siblings[v]
	if g := s.room.pool.groups[s.need.Group]; g != nil {
		n += g.tasksByValue[v]
	}
	return n
}

// lackOnEmptyAgent returns why an agent could never run the task, or "".
func (s *RoomSearch) lackOnEmptyAgent(a *roomAgent) string {
	for _, port := range slices.Sorted(maps.Values(s.need.FixedPorts)) {
		if indexOfPort(a.Ports, port) < 0 {
			return fmt.Sprintf("port %d is not in the agent's port range", port)
		}
	}
	return describeShortage(s.want, amountOf(a.Size, countPorts(a.Ports)))
}

// lackBesideClaims returns what the claims, other frameworks or the quota leave too little of.
func (s *RoomSearch) lackBesideClaims(a *roomAgent) rejection {
	f := s.forecast
	claims := f.claims(a.ID)
	var owned Claim
	if a.ID == s.home.Agent {
		owned = s.home.Owned
	}
	for _, port := range slices.Sorted(maps.Values(s.need.FixedPorts)) {
		keeps := func(c Claim) bool { return !c.Preemptible && slices.Contains(c.Ports, port) }
		isOurs := indexOfPort(a.FreePorts, port) >= 0 || slices.Contains(a.ownPorts, port) || slices.Contains(owned.Ports, port)
		if !isOurs || slices.ContainsFunc(claims, keeps) {
			return rejection{reason: fmt.Sprintf("port %d is in use", port)}
		}
	}

	free := amountOf(a.Free, countPorts(a.FreePorts))
	prepaid := amountOf(a.Reserved, 0) // it requires no further quota
	if s.need.Reserve {
		free = free.minus(prepaid)
		prepaid = amount{}
	}
	if owned.Resources != (Resources{}) {
		free = free.plus(s.room.pool.amountOfClaim(owned))
		prepaid = prepaid.plus(s.room.pool.amountOfClaim(owned))
	}
	available := minAmount(free.plus(a.own), amountOf(a.Size, countPorts(a.Ports)))
	kept := f.sum(claims, func(c Claim) bool { return !c.Preemptible })
	if reason := describeShortage(s.want, available.minus(kept)); reason != "" {
		return rejection{reason: reason}
	}

	// What is freed on this agent is usable whether it is reserved or not.
	freed := a.own.minus(f.sum(claims, func(c Claim) bool { return !c.Preemptible && !c.Earmark }))
	elsewhere := f.released.minus(f.releasedOn[a])
	freedUnreserved := maxAmount(new(minAmount(freed, amountOf(a.QuotaUse, 0))), &amount{})
	reserved := prepaid.plus(freed).minus(freedUnreserved)
	return rejection{reason: s.lackOfQuota(s.want, elsewhere.plus(freed).plus(prepaid), reserved), isQuota: true}
}

// lackOfQuota returns "" if some role may use want, given that much in addition to what was left of its quota.
// Mesos offers what is reserved even to a role that exceeds its limit.
func (s *RoomSearch) lackOfQuota(want, additional, reserved amount) (reason string) {
	want.ports = 0
	additional.ports = 0
	for _, quota := range s.room.quotas {
		allowed := minAmount(amountOf(quota.Left, 0).plus(additional), amountOf(quota.Limit, 0))
		shortage := describeShortage(want, maxAmount(&allowed, &reserved))
		if shortage == "" {
			return ""
		}
		reason = fmt.Sprintf("%s within the Mesos quota of role %s", shortage, quota.Role)
	}
	return reason
}
