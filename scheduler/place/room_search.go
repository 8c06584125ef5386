package place

import (
	"cmp"
	"slices"
	"strings"
)

// Home is the agent of a task's predecessor, and what is reserved there for its instance. It may be zero.
type Home struct {
	Agent string
	Owned Claim
}

// RoomSearch looks for agents in a Forecast, for any number of tasks with the same Need. It remembers the agents that it
// has rejected, and reopens one only if its claims, a limit constraint or the quota may now have another result.
type RoomSearch struct {
	room     *Room
	forecast *Forecast
	need     Need
	want     amount
	limits   []Constraint // need's constraints that have a Limit

	home     Home   // of the current task
	released amount // Forecast.released for the current task

	// Each agent that may fit is in one of these. unseen is sorted by ID, and its IDs are higher than those in reopened.
	reopened, unseen []*roomAgent

	rejected map[*roomAgent]rejection
	reasons  map[rejection]int // the number of agents with each value of rejected

	// The agents to reopen if the quota changes, or if an attribute value reaches or leaves a limit.
	overQuota []*roomAgent
	limitedBy map[*attributeValue][]*roomAgent
}

// NewSearch returns a search for tasks with a Need. Its Agent, Avoid and Lost apply, but not the fields for earmarks and
// penalties.
func (f *Forecast) NewSearch(need Need) *RoomSearch {
	s := &RoomSearch{
		room:      f.room,
		forecast:  f,
		need:      need,
		want:      amountOf(need.Resources, need.numPorts()).plus(f.room.pool.overhead),
		unseen:    f.room.agents,
		rejected:  map[*roomAgent]rejection{},
		reasons:   map[rejection]int{},
		limitedBy: map[*attributeValue][]*roomAgent{},
	}
	for _, c := range need.Constraints {
		if c.Limit > 0 {
			s.limits = append(s.limits, c)
		}
	}
	if need.Agent != "" {
		s.unseen = nil
		if a := f.room.byID[need.Agent]; a != nil {
			s.unseen = []*roomAgent{a}
		}
	}
	f.searches = append(f.searches, s)
	return s
}

// Find returns an agent on which a task would fit: its home, or else the one with the lowest ID. If there is none,
// reason tells what is missing.
func (s *RoomSearch) Find(home Home) (agent, reason string) {
	s.beginTask(home)
	if a := s.room.byID[home.Agent]; a != nil && s.fits(a) {
		return a.ID, ""
	}
	slices.SortFunc(s.reopened, compareIDs)
	for ; len(s.reopened) > 0; s.reopened = s.reopened[1:] {
		if s.fits(s.reopened[0]) {
			return s.reopened[0].ID, ""
		}
	}
	for ; len(s.unseen) > 0; s.unseen = s.unseen[1:] {
		if s.fits(s.unseen[0]) {
			return s.unseen[0].ID, ""
		}
	}
	return "", s.reason()
}

// FindAll returns all agents on which a task would fit, sorted by ID.
func (s *RoomSearch) FindAll(home Home) (agents []string) {
	s.beginTask(home)
	for _, a := range s.room.agents {
		if (s.need.Agent == "" || s.need.Agent == a.ID) && s.fits(a) {
			agents = append(agents, a.ID)
		}
	}
	return agents
}

// IsQuotaScarce reports whether what the claims leave of each role's quota is too little for two such tasks.
func (s *RoomSearch) IsQuotaScarce() bool {
	return s.lackOfQuota(s.want.times(2), s.forecast.released, amount{}) != ""
}

// beginTask reopens the agents that may have another result for the next task than for the last.
func (s *RoomSearch) beginTask(home Home) {
	s.reopen(s.room.byID[s.home.Agent], s.room.byID[home.Agent])
	s.home = home
	if s.released != s.forecast.released {
		s.released = s.forecast.released
		s.reopen(s.overQuota...)
		s.overQuota = nil
	}
}

// fits reports whether the task fits on an agent, and records why not.
func (s *RoomSearch) fits(a *roomAgent) bool {
	if _, isRejected := s.rejected[a]; isRejected {
		return false
	}
	r := s.examine(a)
	if r.reason == "" {
		return true
	}
	s.rejected[a] = r
	s.reasons[r]++
	if r.isQuota {
		s.overQuota = append(s.overQuota, a)
	}
	for _, c := range s.limits {
		for v := range s.room.poolAgent(a).valuesOf(c.Attribute) {
			s.limitedBy[v] = append(s.limitedBy[v], a)
		}
	}
	return false
}

// reopen forgets the rejection of the agents that have one.
func (s *RoomSearch) reopen(agents ...*roomAgent) {
	for _, a := range agents {
		r, isRejected := s.rejected[a]
		if !isRejected {
			continue
		}
		delete(s.rejected, a)
		s.reasons[r]--
		if len(s.unseen) == 0 || a.ID < s.unseen[0].ID {
			s.reopened = append(s.reopened, a)
		}
	}
}

// reopenAtLimit reopens the agents with an attribute value if it reaches or leaves a limit with n more siblings.
func (s *RoomSearch) reopenAtLimit(v *attributeValue, n int) {
	for _, c := range s.limits {
		count := s.countSiblings(v)
		if c.Attribute == v.attribute && (count >= c.Limit) != (count+n >= c.Limit) {
			s.reopen(s.limitedBy[v]...)
			delete(s.limitedBy, v)
		}
	}
}

// reason returns the obstacles of the eligible agents or, if there are none, why the others are not eligible.
func (s *RoomSearch) reason() string {
	var shortages, mismatches []string
	for r, agents := range s.reasons {
		switch {
		case agents == 0:
		case r.isMismatch:
			mismatches = append(mismatches, r.reason)
		default:
			shortages = append(shortages, r.reason)
		}
	}
	slices.Sort(shortages)
	slices.Sort(mismatches)
	return cmp.Or(strings.Join(shortages, ", or "), strings.Join(mismatches, ", or "), "the Mesos master has no agents")
}
