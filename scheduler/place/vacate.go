package place

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"
)

// Victim is a task that may be ended to make room for another one.
type Victim struct {
	Task  string
	Rank  int64 // those of a lower rank are ended first
	Room        // that it uses
	Ports int
}

// Vacancy is a place that a task would have if some others ended.
type Vacancy struct {
	Agent   string
	Victims []Victim
}

// compare orders vacancies: first those with the fewest victims, and of these those whose
// victims have the lowest ranks.
func (v *Vacancy) compare(w *Vacancy) int {
	return cmp.Or(len(v.Victims)-len(w.Victims), cmp.Compare(v.highest(), w.highest()), cmp.Compare(v.Agent, w.Agent))
}

func (v *Vacancy) highest() int64 { return v.Victims[len(v.Victims)-1].Rank }

// Limits for the search for the smallest set of victims: on one agent, and on all. The first is
// enough for any agent whose tasks have few different sizes.
const (
	mostSteps = 10000
	allSteps  = 100 * mostSteps
)

// Vacate looks for agents on which tasks with the same need would fit if some others ended.
// may returns those that may be ended on an agent, in the order of their ranks. The result has
// the best vacancies, at most so many, on different agents. Each has the smallest set of victims
// for its agent, and none of them could be left out. It is empty if there is none, or if such a
// task fits as it is.
func (b *OfferPool) Vacate(now time.Time, n Need, number int, may func(agent string) []Victim) []Vacancy {
	return b.VacateAmong(now, n, number, maps.Keys(b.agents), may)
}

// VacateAmong is Vacate for the agents with these ids. Unknown ones are skipped.
func (b *OfferPool) VacateAmong(now time.Time, n Need, number int, agents iter.Seq[string], may func(agent string) []Victim) []Vacancy {
	want, steps := amountOf(n.Room, len(n.Ports)).plus(b.overhead), allSteps
	var best []Vacancy
	for id := range agents {
		a := b.agents[id]
		if a == nil {
			continue
		}
		free, open := a.free(now)
		if !open || len(b.opposed(&n, a)) > 0 {
			continue
		}
		if free.holds(&want) {
			return nil
		}
		all := may(id)
		most := len(all)
		if len(best) == number {
			most = min(most, len(best[number-1].Victims))
		}
		if set := b.fewest(free, want, all, most, &steps); set != nil {
			v := Vacancy{id, set}
			at, _ := slices.BinarySearchFunc(best, v, func(a, b Vacancy) int { return a.compare(&b) })
			best = slices.Insert(best, at, v)
			best = best[:min(len(best), number)]
		}
	}
	return b.together(&n, best)
}

// together returns those of the vacancies that can be used at the same time, as far as the
// limits for siblings allow.
func (b *OfferPool) together(n *Need, all []Vacancy) (some []Vacancy) {
	g := b.group(n.Group)
	for _, v := range all {
		if a := b.agents[v.Agent]; len(b.opposed(n, a)) == 0 {
			b.count(g, a, 1)
			some = append(some, v)
		}
	}
	for _, v := range some {
		b.count(g, b.agents[v.Agent], -1)
	}
	return some
}

// free returns what an agent offers now to the Mesos role to which it offers most. open is
// false if it takes no tasks.
func (a *agent) free(now time.Time) (most amount, open bool) {
	for _, r := range a.rooms {
		if !r.open(now) {
			return amount{}, false
		}
		if r.free.holds(&most) {
			most = r.free
		}
	}
	return most, true
}

// fewest returns the smallest set of victims, at most so many, whose ends leave enough free.
// Of several it is the first one in their order.
func (b *OfferPool) fewest(free, want amount, all []Victim, limit int, left *int) []Victim {
	sizes, largest := make([]amount, len(all)), make([]amount, len(all)+1) // largest[i] is the maximum of sizes[i:]
	sum := free
	for i := len(all) - 1; i >= 0; i-- {
		sizes[i] = amountOf(all[i].Room, all[i].Ports).plus(b.overhead)
		largest[i] = most(&sizes[i], &largest[i+1])
		sum = sum.plus(sizes[i])
	}
	if !sum.holds(&want) {
		return nil
	}
	steps := min(mostSteps, *left)
	defer func(before int) { *left -= before - steps }(steps)
	var chosen []int
	var choose func(from, n int, free amount) bool
	choose = func(from, n int, free amount) bool {
		if n == 0 {
			return free.holds(&want)
		}
		for i := from; i+n <= len(all) && steps > 0; i++ {
			steps--
			if bound := free.plus(largest[i].times(n)); !bound.holds(&want) {
				return false
			}
			if i > from && sizes[i] == sizes[i-1] { // that has been tried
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
			for i, at := range chosen {
				set[i] = all[at]
			}
			return set
		}
	}
	if steps > 0 {
		return nil
	}
	return enough(sum, want, all, sizes, limit)
}

// enough returns a set of which no victim can be left out, but there may be smaller ones. free
// is what all of them leave.
func enough(free, want amount, all []Victim, sizes []amount, limit int) []Victim {
	var set []Victim
	for i, v := range slices.Backward(all) { // spare those of the highest rank first
		if less := free.minus(sizes[i]); less.holds(&want) {
			free = less
		} else {
			set = append(set, v)
		}
	}
	if slices.Reverse(set); len(set) > limit {
		return nil
	}
	return set
}
