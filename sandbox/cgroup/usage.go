package cgroup

import (
	"cmp"
	"errors"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
)

// Usage is the resource usage of a cgroup and its descendants. -1 means unknown or, for a
// limit, unlimited.
type Usage struct {
	CPU              time.Duration `json:"cpu"` // user and system
	User             time.Duration `json:"user"`
	System           time.Duration `json:"system"`
	Throttled        time.Duration `json:"throttled"` // by CPUHard
	Periods          int64         `json:"periods"`   // periods of CPUHard, 100 ms each
	ThrottledPeriods int64         `json:"hits"`      // periods that were throttled

	Memory      int64 `json:"memory"` // bytes
	MemoryPeak  int64 `json:"memory_peak"`
	MemoryLimit int64 `json:"memory_limit"`
	Swap        int64 `json:"swap"`
	Pids        int64 `json:"pids"`
	PidsLimit   int64 `json:"pids_limit"`
	IORead      int64 `json:"io_read"` // bytes
	IOWrite     int64 `json:"io_write"`

	Unreclaimable int64 `json:"unreclaimable"` // Memory without the cache that the kernel can reclaim

	PressureCPU    Pressure `json:"pressure_cpu"`
	PressureMemory Pressure `json:"pressure_memory"`
	PressureIO     Pressure `json:"pressure_io"`
}

// Pressure is the percentage of the last 10 s in which some, or all, processes of the cgroup
// were stalled; -1 if unknown.
type Pressure struct {
	Some float64 `json:"some"`
	Full float64 `json:"full"`
}

// Usage reads the cgroup's usage. A missing controller is not an error, but a missing cgroup is
// (fs.ErrNotExist). Use a Meter for frequent readings.
func (g Group) Usage() (Usage, error) { return g.readOnce(nil) }

// BasicUsage is Usage with only CPU, Memory, MemoryLimit and the pressures. It costs half as much.
func (g Group) BasicUsage() (Usage, error) {
	return g.readOnce([]string{"cpu.stat", "memory.current", "memory.max", "cpu.pressure", "memory.pressure", "io.pressure"})
}

// UsageAndLimits is Usage with only CPU and its throttling, and Memory and Pids with
// their limits. It opens half as many files.
func (g Group) UsageAndLimits() (Usage, error) {
	return g.readOnce([]string{"cpu.stat", "cpu", "memory.current", "memory.max", "pids.current", "pids.max"})
}

// Unreclaimable returns that field of Usage, or -1 if it cannot be read.
func (g Group) Unreclaimable() int64 {
	u, err := g.readOnce([]string{"memory.current", "memory.stat"})
	if err != nil {
		return -1
	}
	return u.Unreclaimable
}

func (g Group) readOnce(only []string) (Usage, error) {
	m, err := g.newMeter(nil, only)
	if err != nil {
		return Usage{}, err
	}
	u, err := m.Read()
	return u, errors.Join(err, m.Close())
}

// OpenFiles returns the descriptor usage of the process in the cgroup that is closest to its limit.
// Unlike Procs it reads one hierarchy, and it omits what it cannot read.
func (g Group) OpenFiles() (fullest proc.OpenFiles) {
	pids, _ := appendProcs(nil, cmp.Or(g.unified(), g.v1("pids"), g.v1("memory")))
	for _, pid := range pids {
		fullest = fullest.Fuller(proc.ReadOpenFiles(pid))
	}
	return fullest
}
