package cgroup

import "time"

// unknownUsage is a Usage in which every value is unknown.
var unknownUsage = Usage{
	CPU: -1, User: -1, System: -1, Throttled: -1, Periods: -1, ThrottledPeriods: -1,
	Memory: -1, Unreclaimable: -1, MemoryPeak: -1, MemoryLimit: -1, Swap: -1, Pids: -1, PidsLimit: -1, IORead: -1, IOWrite: -1,
	PressureCPU: Pressure{-1, -1}, PressureMemory: Pressure{-1, -1}, PressureIO: Pressure{-1, -1},
}

// gauges lists the files from which Usage is read: the v1 file if the task has a cgroup in that
// hierarchy, otherwise the v2 file. CPU time comes first, because isIdle depends on it.
var gauges = []struct {
	controller string // v1 name
	v1, v2     string
	parse      func(*Meter, []byte)
	parseV1    func(*Meter, []byte) // set if the v1 file has a different format
	unchanged  func(*Meter) bool    // see gauge
}{
	// On v2, cpu.stat always has the times (since 4.15); the bandwidth fields require the cpu
	// controller. On v1 the total is exact, while its parts are counted in ticks.
	{"cpuacct", "cpuacct.usage", "cpu.stat", usageParser(parseCPUStat), usageParser(parseCPUTotal), isParentIdle},
	{"cpuacct", "cpuacct.usage_user", "", nil, usageParser(parseCPUUser), isIdle},  // since 4.6
	{"cpuacct", "cpuacct.usage_sys", "", nil, usageParser(parseCPUSystem), isIdle}, // since 4.6
	{"cpu", "cpu.stat", "", nil, usageParser(parseThrottling), hasNoQuota},         // since 3.2
	{"memory", "memory.usage_in_bytes", "memory.current", fieldParser(func(u *Usage) *int64 { return &u.Memory }), nil, nil},
	{"memory", "memory.stat", "memory.stat", usageParser(parseMemoryStat), usageParser(parseMemoryStatV1), isIdle},
	{"memory", "memory.max_usage_in_bytes", "memory.peak", fieldParser(func(u *Usage) *int64 { return &u.MemoryPeak }), nil, always}, // v2 since 5.19
	{"memory", "memory.limit_in_bytes", "memory.max", fieldParser(func(u *Usage) *int64 { return &u.MemoryLimit }), nil, always},
	{"memory", "memory.memsw.usage_in_bytes", "memory.swap.current", fieldParser(func(u *Usage) *int64 { return &u.Swap }), usageParser(parseSwapV1), hasNoSwap},
	{"pids", "pids.current", "pids.current", fieldParser(func(u *Usage) *int64 { return &u.Pids }), nil, isIdle},
	{"pids", "pids.max", "pids.max", fieldParser(func(u *Usage) *int64 { return &u.PidsLimit }), nil, always},
	{"blkio", "blkio.throttle.io_service_bytes_recursive", "io.stat", usageParser(parseIOStat), usageParser(parseBlkio), isIdle}, // v1 since 4.12
	{"", "", "cpu.pressure", pressureParser(0), nil, pressureStillZero(0)},                                                       // since 5.2, also the next two
	{"", "", "memory.pressure", pressureParser(1), nil, pressureStillZero(1)},
	{"", "", "io.pressure", pressureParser(2), nil, pressureStillZero(2)},
}

// numPressureKinds counts the kinds of pressure: CPU, memory and I/O.
const numPressureKinds = 3

func (m *Meter) pressure(kind int) *Pressure {
	return [numPressureKinds]*Pressure{&m.usage.PressureCPU, &m.usage.PressureMemory, &m.usage.PressureIO}[kind]
}

func always(*Meter) bool { return true }

// isIdle reports whether no process in the cgroup has run since the last reading, so that none
// can have forked, exited or done I/O. It misses two changes: v2 accounts writes only at
// writeback, and a process may be moved in from outside.
func isIdle(m *Meter) bool { return m.usage.CPU >= 0 && m.usage.CPU == m.prevCPU }

// isParentIdle reports whether the enclosing cgroup, and therefore this one, is idle.
func isParentIdle(m *Meter) bool { return m.parent != nil && isIdle(m.parent) }

// hasNoQuota reports whether there was no CPU quota at the last full reading. The kernel counts
// periods only under a quota.
func hasNoQuota(m *Meter) bool { return m.usage.Periods == 0 }

func hasNoSwap(m *Meter) bool { return m.noSwap && m.usage.Swap == 0 }

// pressureSettleTime is how long it takes for a stall to show in the averages of all cgroups
// that contain the stalled process. The kernel updates them every 2 s.
const pressureSettleTime = 5 * time.Second

// pressureStillZero returns a predicate that reports whether a pressure must still be 0: it was
// read as 0 after the enclosing cgroup had settled, and nothing there has stalled since.
func pressureStillZero(kind int) func(*Meter) bool {
	return func(m *Meter) bool {
		parent := m.parent
		return parent != nil && *m.pressure(kind) == Pressure{} && !parent.lastStall[kind].IsZero() && m.lastRead[kind].Sub(parent.lastStall[kind]) > pressureSettleTime
	}
}

func pressureParser(kind int) func(*Meter, []byte) {
	return func(m *Meter, text []byte) {
		*m.pressure(kind) = parsePressure(text)
		m.lastRead[kind] = m.now
		if total := parseSomeStall(text); total != m.stallTotal[kind] || m.lastStall[kind].IsZero() {
			m.stallTotal[kind], m.lastStall[kind] = total, m.now
		}
	}
}

func usageParser(parse func(*Usage, []byte)) func(*Meter, []byte) {
	return func(m *Meter, text []byte) { parse(&m.usage, text) }
}

func fieldParser(field func(*Usage) *int64) func(*Meter, []byte) {
	return func(m *Meter, text []byte) {
		if n, ok := parseNumber(text); ok {
			*field(&m.usage) = n
		}
	}
}

func parseCPUStat(u *Usage, text []byte) {
	u.CPU = microseconds(flatValue(text, "usage_usec"))
	u.User = microseconds(flatValue(text, "user_usec"))
	u.System = microseconds(flatValue(text, "system_usec"))
	if n := flatValue(text, "nr_periods"); n >= 0 { // absent if the cpu controller is on v1 or missing
		u.Periods = n
		u.ThrottledPeriods = flatValue(text, "nr_throttled")
		u.Throttled = microseconds(flatValue(text, "throttled_usec"))
	}
}

func microseconds(n int64) time.Duration {
	if n < 0 {
		return -1
	}
	return time.Duration(n) * time.Microsecond
}

func parseCPUTotal(u *Usage, text []byte) {
	if n, ok := parseNumber(text); ok {
		u.CPU = time.Duration(n)
	}
}

func parseCPUUser(u *Usage, text []byte) {
	if n, ok := parseNumber(text); ok {
		u.User = time.Duration(n)
	}
}

func parseCPUSystem(u *Usage, text []byte) {
	if n, ok := parseNumber(text); ok {
		u.System = time.Duration(n)
	}
}

func parseThrottling(u *Usage, text []byte) {
	u.Periods = flatValue(text, "nr_periods")
	u.ThrottledPeriods = flatValue(text, "nr_throttled")
	if n := flatValue(text, "throttled_time"); n >= 0 {
		u.Throttled = time.Duration(n)
	}
}

// parseMemoryStatV1 adds up the kernel's lists of anonymous, shared and locked pages. It omits kernel
// memory, because v1 does not report how much of that is cached directories and inodes.
func parseMemoryStatV1(u *Usage, text []byte) {
	u.Unreclaimable = 0
	for _, list := range []string{"total_active_anon", "total_inactive_anon", "total_unevictable"} {
		u.Unreclaimable += max(0, flatValue(text, list))
	}
}

// parseMemoryStat subtracts the reclaimable cache from memory usage. The kernel's file lists exclude
// tmpfs, shared memory and locked pages.
func parseMemoryStat(u *Usage, text []byte) {
	var cache int64
	for _, counter := range []string{"active_file", "inactive_file", "slab_reclaimable"} {
		cache += max(0, flatValue(text, counter))
	}
	u.Unreclaimable = max(0, u.Memory-cache)
}

// parseSwapV1 subtracts memory usage, because v1 reports the sum of memory and swap. The two
// files are read at different moments, so the result can be slightly off.
func parseSwapV1(u *Usage, text []byte) {
	if n, ok := parseNumber(text); ok && u.Memory >= 0 {
		u.Swap = max(n-u.Memory, 0)
	}
}

func parseIOStat(u *Usage, text []byte) {
	u.IORead, u.IOWrite = sumNested(text, "rbytes"), sumNested(text, "wbytes")
}

func parseBlkio(u *Usage, text []byte) {
	u.IORead, u.IOWrite = sumBlkio(text, "Read"), sumBlkio(text, "Write")
}
