//go:build linux

package pull

import (
	"fmt"
	"runtime/debug"
	"runtime/metrics"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

const (
	minAvailableMemory = 4 << 20
	minLargeAllocation = 8 << 20 // between two checks; it may have been a new window

	memoryRemedy = "raise resources.ram, or compress the archive with a smaller window, as gzip does"
)

// memoryGuard watches the worker's memory while it unpacks.
type memoryGuard struct {
	ceiling   cgroup.Ceiling // zero if there is none
	allocated uint64         // bytes since the process started, at the last check
}

func newMemoryGuard() *memoryGuard {
	ceiling, err := cgroup.OwnRAMCeiling()
	if err != nil {
		return &memoryGuard{}
	}
	return &memoryGuard{ceiling: ceiling}
}

// check frees the decompression windows that a new one has replaced, and fails if the worker is
// about to exceed its memory limit. A Mesos agent would then destroy the whole container, and
// nothing could report the cause.
func (g *memoryGuard) check() error {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	allocated := sample[0].Value.Uint64()
	if allocated-g.allocated >= minLargeAllocation {
		debug.FreeOSMemory()
	}
	g.allocated = allocated
	if g.ceiling.Dir == "" {
		return nil
	}
	available, err := g.ceiling.AvailableRAM()
	if err != nil || available >= minAvailableMemory || cgroup.OwnFreeSwap() >= minAvailableMemory-available {
		return nil
	}
	return fmt.Errorf("unpacking ran out of memory (limit %s); %s", task.Size(g.ceiling.Limit), memoryRemedy)
}
