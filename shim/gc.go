package shim

import (
	"runtime/debug"
	"runtime/metrics"
)

const (
	// gcThreshold is the number of allocated bytes that triggers a collection. Collections are
	// kept rare, because about ten of them permanently grow the runtime's own tables by 1 MB.
	gcThreshold = 600 << 10

	// heapCheckInterval is the number of iterations of the loop between two reads of the heap's
	// statistics. It keeps their cost out of the forwarding of logs.
	heapCheckInterval = 32
)

// collector decides when to collect garbage. The runtime's own pacing is switched off, because
// its timer would wake an idle shim.
//
// The decision rests on what the runtime has really allocated, so no other code has to account
// for its garbage. The heap holds at most gcThreshold bytes of new garbage, plus what
// heapCheckInterval iterations allocate.
type collector struct {
	iterations  int               // since the last read
	collectedAt uint64            // totalAllocated at the last collection
	samples     [1]metrics.Sample // reused, so that a read leaves no garbage
}

// collectIfDue must be called in every iteration of the loop.
func (c *collector) collectIfDue() {
	c.iterations++
	if c.iterations < heapCheckInterval {
		return
	}
	c.iterations = 0
	if c.totalAllocated()-c.collectedAt >= gcThreshold {
		collectGarbage()
		c.collectedAt = c.totalAllocated()
	}
}

// totalAllocated returns the number of bytes that the shim has ever allocated.
// runtime.ReadMemStats would flush the allocator's caches, which permanently costs 240 kB.
func (c *collector) totalAllocated() uint64 {
	c.samples[0].Name = "/gc/heap/allocs:bytes"
	metrics.Read(c.samples[:])
	return c.samples[0].Value.Uint64()
}

// collectGarbage runs the garbage collector, and returns the freed pages to the kernel.
//
// The collector is enabled only during the call. If it were disabled during a collection, the
// runtime would have no heap goal and would treat the heap as huge. It would then request huge
// pages for its metadata, which costs 8 MB.
func collectGarbage() {
	const defaultPercent, off = 100, -1
	debug.SetGCPercent(defaultPercent)
	debug.FreeOSMemory()
	debug.SetGCPercent(off)
}
