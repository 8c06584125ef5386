package machine

import (
	"math/bits"
	"slices"
)

// bitSet is a set of process indexes. Iteration is in file order.
type bitSet []uint64

func newBitSet(n int) bitSet { return make(bitSet, (n+63)/64) }

func (s bitSet) put(i int, in bool) {
	if in {
		s[i/64] |= 1 << (i % 64)
	} else {
		s[i/64] &^= 1 << (i % 64)
	}
}

func (s bitSet) has(i int) bool { return s[i/64]&(1<<(i%64)) != 0 }

// next returns the first member that is not below i, -1 if there is none.
func (s bitSet) next(i int) int {
	w := i / 64
	if w >= len(s) {
		return -1
	}
	word := s[w] &^ (1<<(i%64) - 1)
	for word == 0 {
		w++
		if w == len(s) {
			return -1
		}
		word = s[w]
	}
	return w*64 + bits.TrailingZeros64(word)
}

// timers holds at most one boot time for each process, in a binary min-heap. positions lets set
// change or remove a process's time in O(log n).
type timers struct {
	heap      []timer
	positions []int // the position of each process in the heap, plus 1; 0: it has no time
}

type timer struct {
	boot int64
	i    int // index of the process
}

func newTimers(n int) timers { return timers{positions: make([]int, n)} }

// set sets the time of process i; 0 removes it.
func (t *timers) set(i int, boot int64) {
	pos := t.positions[i] - 1
	switch {
	case pos < 0 && boot == 0:
	case pos < 0:
		t.heap = append(t.heap, timer{boot, i})
		t.positions[i] = len(t.heap)
		t.up(len(t.heap) - 1)
	case boot == 0:
		last := len(t.heap) - 1
		t.swap(pos, last)
		t.heap = t.heap[:last]
		t.positions[i] = 0
		if pos < last {
			t.down(t.up(pos))
		}
	case t.heap[pos].boot != boot:
		t.heap[pos].boot = boot
		t.down(t.up(pos))
	}
}

// first returns the earliest time, 0 if there is none.
func (t *timers) first() int64 {
	if len(t.heap) == 0 {
		return 0
	}
	return t.heap[0].boot
}

// due returns the processes whose time is not after now, in file order.
func (t *timers) due(now int64) []int {
	var found []int
	var visit func(pos int)
	visit = func(pos int) {
		if pos < len(t.heap) && t.heap[pos].boot <= now {
			found = append(found, t.heap[pos].i)
			visit(2*pos + 1)
			visit(2*pos + 2)
		}
	}
	visit(0)
	slices.Sort(found)
	return found
}

func (t *timers) swap(a, b int) {
	t.heap[a], t.heap[b] = t.heap[b], t.heap[a]
	t.positions[t.heap[a].i], t.positions[t.heap[b].i] = a+1, b+1
}

func (t *timers) up(pos int) int {
	for pos > 0 && t.heap[pos].boot < t.heap[(pos-1)/2].boot {
		t.swap(pos, (pos-1)/2)
		pos = (pos - 1) / 2
	}
	return pos
}

func (t *timers) down(pos int) {
	for {
		smallest := pos
		for _, child := range [2]int{2*pos + 1, 2*pos + 2} {
			if child < len(t.heap) && t.heap[child].boot < t.heap[smallest].boot {
				smallest = child
			}
		}
		if smallest == pos {
			return
		}
		t.swap(pos, smallest)
		pos = smallest
	}
}
