package timing

import (
	"container/heap"
	"iter"
	"time"
)

// Timer is a deadline of the thing that its number and name identify:
//
//	deadline of          number        name
//	a task               Task.Number   Task.ID
//	an idempotency key   0             the key
//	a cron job           0             the job's key
//	an instance          its number    its job's key
//
// Outdated timers are not removed. The owner of a heap ignores a timer whose time is no longer
// the current deadline, which in State.timers is Task.Until.
type Timer struct {
	At     time.Time
	Number uint64
	Name   string
}

// Heap is a priority queue of timers, with the earliest at index 0.
type Heap []Timer

func (h Heap) Len() int { return len(h) }

func (h Heap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

func (h *Heap) Push(x any) { *h = append(*h, x.(Timer)) }

func (h *Heap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// Less is a total order, so that all replicas handle timers of the same time in the same
// order.
func (h Heap) Less(i, j int) bool {
	a, b := h[i], h[j]
	switch {
	case !a.At.Equal(b.At):
		return a.At.Before(b.At)
	case a.Number != b.Number:
		return a.Number < b.Number
	}
	return a.Name < b.Name
}

// Due returns the timers that are not after now, in unspecified order.
func (h Heap) Due(now time.Time) iter.Seq[Timer] {
	return func(yield func(Timer) bool) { h.visitDue(now, 0, yield) }
}

// visitDue passes the due timers in the subtree at index to yield, and reports whether that wants more.
func (h Heap) visitDue(now time.Time, index int, yield func(Timer) bool) bool {
	if index >= len(h) || h[index].At.After(now) {
		return true
	}
	return yield(h[index]) && h.visitDue(now, 2*index+1, yield) && h.visitDue(now, 2*index+2, yield)
}

// Add adds a timer.
func (h *Heap) Add(t Timer) { heap.Push(h, t) }

// RemoveFirst removes the earliest timer.
func (h *Heap) RemoveFirst() { heap.Pop(h) }
