package core

import (
	"container/heap"
	"time"
)

// timer is a deadline of the thing that its number and name identify:
//
//	deadline of          number        name
//	a task               Task.Number   Task.ID
//	an idempotency key   0             the key
//	a cron job           0             the job's key
//	an instance          its number    its job's key
//
// Outdated timers are not removed. The owner of a heap ignores a timer whose time is no longer
// the current deadline, which in State.timers is Task.Until.
type timer struct {
	at     time.Time
	number uint64
	name   string
}

type timers []timer

func (h timers) Len() int      { return len(h) }
func (h timers) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *timers) Push(x any)   { *h = append(*h, x.(timer)) }
func (h *timers) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// Less is a total order, so that all replicas handle timers of the same time in the same
// order.
func (h timers) Less(i, j int) bool {
	a, b := h[i], h[j]
	switch {
	case !a.at.Equal(b.at):
		return a.at.Before(b.at)
	case a.number != b.number:
		return a.number < b.number
	}
	return a.name < b.name
}

// forEachDue calls visit with the name of each due timer in the subtree at index.
func (h timers) forEachDue(now time.Time, index int, visit func(name string)) {
	if index < len(h) && !h[index].at.After(now) {
		visit(h[index].name)
		h.forEachDue(now, 2*index+1, visit)
		h.forEachDue(now, 2*index+2, visit)
	}
}

func (h *timers) add(t timer)  { heap.Push(h, t) }
func (h *timers) removeFirst() { heap.Pop(h) }
