package place

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"
)

// A preemption should stop as few tasks as possible. Finding the smallest set of victims that frees
// enough of every resource is a knapsack problem, so the search is exact only within a limit on its
// steps. Beyond that limit, it settles for a set from which no victim can be omitted.

// Victim is a task that may be preempted to free resources for another.
type Victim struct {
	Task      string
	Rank      int64 // importance, as the caller defines it; lower ranks are preferred as victims
	Resources       // resources in use
	Ports     int
}

// Vacancy is a placement that becomes possible if its victims are preempted.
type Vacancy struct {
	Agent   string
	Victims []Victim

	penalty int // see Need.Penalty
}

// compare orders vacancies: first those with the fewest victims, and of these those whose highest
// rank is lowest. A penalty only breaks ties, so it never costs another victim.
func (v *Vacancy) compare(w *Vacancy) int {
	return cmp.Or(len(v.Victims)-len(w.Victims), cmp.Compare(v.highestRank(), w.highestRank()), v.penalty-w.penalty, cmp.Compare(v.Agent, w.Agent))
}

func (v *Vacancy) highestRank() int64 { return v.Victims[len(v.Victims)-1].Rank }

// Step limits for the search for the smallest victim set, per agent and in total. The former
// suffices for any agent whose tasks have few distinct sizes.
const (
	maxStepsPerAgent = 10000
	maxTotalSteps    = 100 * maxStepsPerAgent
)

// Vacate finds agents on which a task with need n would fit if other tasks were preempted.
// victimsOn returns the preemptible tasks of an agent, the lowest rank first. The result holds the
// best vacancies on distinct agents, one for each of up to maxResults siblings; maxResults must be
// positive. It is empty if there is no vacancy, or if the free resources of an eligible agent
// already cover n. No task is preempted for the sake of a fixed port or a limit.
//
// Apart from Need.JustUsed, only held offers count as free, less the earmarks, so the caller must
// first get back the declined ones. Need.Agent and Need.Reserve are ignored. Agents are visited in
// map order, which affects the result only if maxTotalSteps runs out.
func (p *OfferPool) Vacate(now time.Time, n Need, maxResults int, victimsOn func(agent string) []Victim) []Vacancy {
	return p.VacateAmong(now, n, maxResults, maps.Keys(p.agents), victimsOn)
}

// VacateAmong is like Vacate for the given agent IDs. Unknown IDs are skipped.
//
// Earmarks that exceed the free resources of an agent are not deducted from what the victims free, so
// the caller must let the preemptor ignore them afterward.
func (p *OfferPool) VacateAmong(now time.Time, n Need, maxResults int, agents iter.Seq[string], victimsOn func(agent string) []Victim) []Vacancy {
	want := amountOf(n.Resources, n.numPorts()).plus(p.overhead)
	steps := maxTotalSteps
	var best []Vacancy
	for id := range agents {
		a := p.agents[id]
		if a == nil {
			continue
		}
		free, open := a.free(now)
		if !open || len(p.constraintObstacles(&n, a)) > 0 || !a.hasFixedPorts(&n) {
			continue
		}
		if !a.hasOffer() && n.JustUsed != nil && n.JustUsed(id) {
			free = a.lastFree()
		}
		free = p.withoutEarmarked(free, &n, id)
		if free.covers(&want) {
			return nil
		}
		victims := victimsOn(id)
		limit := len(victims)
		if len(best) == maxResults {
			limit = min(limit, len(best[maxResults-1].Victims))
		}
		if set := p.smallestVictimSet(free, want, victims, limit, &steps); set != nil {
			v := Vacancy{Agent: id, Victims: set}
			if n.Penalty != nil {
				v.penalty = n.Penalty(id)
			}
			index, _ := slices.BinarySearchFunc(best, v, func(a, p Vacancy) int { return a.compare(&p) })
			best = slices.Insert(best, index, v)
			best = best[:min(len(best), maxResults)]
		}
	}
	return p.compatibleVacancies(&n, best)
}

// compatibleVacancies returns the vacancies that can be used together without exceeding sibling
// limits.
func (p *OfferPool) compatibleVacancies(n *Need, vacancies []Vacancy) (usable []Vacancy) {
	g := p.groupFor(n.Group)
	for _, v := range vacancies {
		if a := p.agents[v.Agent]; len(p.constraintObstacles(n, a)) == 0 {
			p.adjustCount(g, a, 1)
			usable = append(usable, v)
		}
	}
	for _, v := range usable {
		p.adjustCount(g, p.agents[v.Agent], -1)
	}
	return usable
}

// free returns the free resources of an agent's largest capacity; if neither of two covers the
// other, the first wins. open is false if any of its capacities is closed.
func (a *agent) free(now time.Time) (largest amount, open bool) {
	for _, r := range a.capacities {
		if !r.isOpen(now) {
			return amount{}, false
		}
		if r.free.covers(&largest) {
			largest = r.free
		}
	}
	return largest, true
}

// lastFree is like free for what was left of an agent's last offers.
func (a *agent) lastFree() (largest amount) {
	for _, r := range a.capacities {
		if r.lastFree.covers(&largest) {
			largest = r.lastFree
		}
	}
	return largest
}

// smallestVictimSet returns the smallest set of at most limit victims whose preemption frees
// enough, or nil. It tries all sets of one victim, then of two, and so on. Ties go to the first set
// in lexicographic order: ranks 1 and 4 win over 2 and 3. It deducts its steps from stepsLeft, and
// falls back to minimalVictimSet when they run out.
func (p *OfferPool) smallestVictimSet(free, want amount, victims []Victim, limit int, stepsLeft *int) []Victim {
	sizes := make([]amount, len(victims))
	largest := make([]amount, len(victims)+1) // largest[i] is the maximum of sizes[i:]
	sum := free
	for i := len(victims) - 1; i >= 0; i-- {
		sizes[i] = amountOf(victims[i].Resources, victims[i].Ports).plus(p.overhead)
		largest[i] = maxAmount(&sizes[i], &largest[i+1])
		sum = sum.plus(sizes[i])
	}
	if !sum.covers(&want) {
		return nil
	}
	steps := min(maxStepsPerAgent, *stepsLeft)
	defer func(before int) { *stepsLeft -= before - steps }(steps)
	var chosen []int
	var choose func(from, n int, free amount) bool
	// choose reports whether n more of victims[from:] can make free cover want, and if so appends
	// them to chosen. It gives up as soon as n times the largest remaining size is too little.
	choose = func(from, n int, free amount) bool {
		if n == 0 {
			return free.covers(&want)
		}
		for i := from; i+n <= len(victims) && steps > 0; i++ {
			steps--
			if bound := free.plus(largest[i].times(n)); !bound.covers(&want) {
				return false
			}
			// A victim of the same size has just failed in this position.
			if i > from && sizes[i] == sizes[i-1] {
				continue
			}
			chosen = append(chosen, i)
			if choose(i+1, n-1, free.plus(sizes[i])) {
				return true
			}
			chosen = chosen[:len(chosen)-1]
		}
		return false
	}
	for n := 1; n <= limit && steps > 0; n++ {
		if choose(0, n, free) {
			set := make([]Victim, n)
			for i, index := range chosen {
				set[i] = victims[index]
			}
			return set
		}
	}
	if steps > 0 {
		return nil
	}
	return minimalVictimSet(sum, want, victims, sizes, limit)
}

// minimalVictimSet returns a set from which no victim can be omitted, although a smaller set
// may exist. free is what would be free if all victims were preempted.
func minimalVictimSet(free, want amount, victims []Victim, sizes []amount, limit int) []Victim {
	var set []Victim
	for i, v := range slices.Backward(victims) { // spare the highest ranks first
		if less := free.minus(sizes[i]); less.covers(&want) {
			free = less
		} else {
			set = append(set, v)
		}
	}
	slices.Reverse(set)
	if len(set) > limit {
		return nil
	}
	return set
}
