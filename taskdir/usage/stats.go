package usage

import (
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// MinGrowthInterval is the shortest time over which the growth of memory is reported.
const MinGrowthInterval = 30 * time.Second

// Stats holds display values in percent, bytes, or bytes per second. A value of -1 means
// unknown or, for a limit, unlimited.
type Stats struct {
	CPU         float64 // percent of one CPU
	Throttled   float64 // percent of quota periods that were throttled; -1 without a quota
	Memory      int64
	MemoryLimit int64
	MemoryPeak  int64
	Swap        int64
	Pids        int64 // processes and threads
	PidsLimit   int64
	Read        float64 // bytes per second
	Write       float64

	Unreclaimable int64          // Memory without reclaimable cache
	Growth        float64        // of Unreclaimable; 0 if it did not grow, or over less than MinGrowthInterval
	Files         proc.OpenFiles // see Reading

	PressureCPU    float64 // percent of the last 10s in which some process was stalled
	PressureMemory float64
	PressureIO     float64
}

// ComputeStats returns the stats for now, with rates over the elapsed time since before. If
// elapsed is 0, all rates are unknown.
func ComputeStats(before, now Reading, elapsed time.Duration) Stats {
	s := Stats{
		CPU: -1, Throttled: -1, Read: -1, Write: -1,
		Memory: now.Memory, MemoryLimit: now.MemoryLimit, MemoryPeak: now.MemoryPeak, Swap: now.Swap,
		Pids: now.Pids, PidsLimit: now.PidsLimit, Unreclaimable: now.Unreclaimable, Files: now.Files,
		PressureCPU: now.PressureCPU.Some, PressureMemory: now.PressureMemory.Some, PressureIO: now.PressureIO.Some,
	}
	if elapsed <= 0 {
		return s
	}
	if elapsed >= MinGrowthInterval && before.Unreclaimable > 0 {
		s.Growth = max(0, rate(now.Unreclaimable-before.Unreclaimable, elapsed))
	}
	delta := now.since(before)
	if delta.CPU >= 0 {
		s.CPU = 100 * float64(delta.CPU) / float64(elapsed)
	}
	s.Read, s.Write = rate(delta.IORead, elapsed), rate(delta.IOWrite, elapsed)
	switch {
	case delta.Periods > 0:
		s.Throttled = min(100, 100*float64(delta.ThrottledPeriods)/float64(delta.Periods))
	case now.Periods > 0:
		s.Throttled = 0
	}
	return s
}

func rate(bytes int64, elapsed time.Duration) float64 {
	if bytes < 0 {
		return -1
	}
	return float64(bytes) / elapsed.Seconds()
}

// since returns the increase in the counters since before.
func (r Reading) since(before Reading) cgroup.Usage {
	if r.perProcess == nil {
		return usageDelta(before.Usage, r.Usage)
	}
	delta := unknownUsage()
	for id, now := range r.perProcess {
		// For a new process, all of its usage counts as increase.
		g := usageDelta(before.perProcess[id], now)
		delta.CPU += g.CPU
		addKnown(&delta.IORead, g.IORead)
		addKnown(&delta.IOWrite, g.IOWrite)
	}
	return delta
}

// usageDelta returns the increase in the counters of one cgroup or process. A counter that
// decreased is assumed to have been reset.
func usageDelta(before, now cgroup.Usage) cgroup.Usage {
	return cgroup.Usage{
		CPU:              counterDelta(before.CPU, now.CPU),
		Periods:          counterDelta(before.Periods, now.Periods),
		ThrottledPeriods: counterDelta(before.ThrottledPeriods, now.ThrottledPeriods),
		IORead:           counterDelta(before.IORead, now.IORead),
		IOWrite:          counterDelta(before.IOWrite, now.IOWrite),
	}
}

func counterDelta[T ~int64](before, now T) T {
	switch {
	case now < 0:
		return -1
	case before < 0 || now < before:
		return now
	}
	return now - before
}
