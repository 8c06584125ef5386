package cgroup

import "time"

// unknownUsage is a Usage without any value from the kernel.
var unknownUsage = Usage{
	CPU: -1, User: -1, System: -1, Throttled: -1, Periods: -1, Hits: -1,
	Memory: -1, MemoryPeak: -1, MemoryLimit: -1, Swap: -1, Pids: -1, PidsLimit: -1, IORead: -1, IOWrite: -1,
	PressureCPU: Pressure{-1, -1}, PressureMemory: Pressure{-1, -1}, PressureIO: Pressure{-1, -1},
}

// gauges are the files from which Usage is read: those of v1 where the task has groups in that
// hierarchy, else those of v2. The files of CPU time come first, because idle depends on them.
var gauges = []struct {
	controller string // of v1
	v1, v2     string
	learn      func(*Meter, []byte)
	learnV1    func(*Meter, []byte) // if the file of v1 has another format
	rests      func(*Meter) bool    // see gauge
}{
	// On v2 cpu.stat exists without a controller (only the times, since 4.15); bandwidth needs the
	// cpu controller. On v1 the total is exact, its parts are counted in ticks.
	{"cpuacct", "cpuacct.usage", "cpu.stat", in(learnCPU), in(learnTotal), allIdle},
	{"cpuacct", "cpuacct.usage_user", "", nil, in(learnUser), idle},  // since 4.6
	{"cpuacct", "cpuacct.usage_sys", "", nil, in(learnSystem), idle}, // since 4.6
	{"cpu", "cpu.stat", "", nil, in(learnThrottle), unlimited},       // since 3.2
	{"memory", "memory.usage_in_bytes", "memory.current", set(func(u *Usage) *int64 { return &u.Memory }), nil, nil},
	{"memory", "memory.max_usage_in_bytes", "memory.peak", set(func(u *Usage) *int64 { return &u.MemoryPeak }), nil, always}, // v2 since 5.19
	{"memory", "memory.limit_in_bytes", "memory.max", set(func(u *Usage) *int64 { return &u.MemoryLimit }), nil, always},
	{"memory", "memory.memsw.usage_in_bytes", "memory.swap.current", set(func(u *Usage) *int64 { return &u.Swap }), in(learnSwapV1), swapless},
	{"pids", "pids.current", "pids.current", set(func(u *Usage) *int64 { return &u.Pids }), nil, idle},
	{"pids", "pids.max", "pids.max", set(func(u *Usage) *int64 { return &u.PidsLimit }), nil, always},
	{"blkio", "blkio.throttle.io_service_bytes_recursive", "io.stat", in(learnIO), in(learnBlkio), idle}, // v1 since 4.12
	{"", "", "cpu.pressure", press(0), nil, pressureStillZero(0)},                                        // since 5.2, also the next two
	{"", "", "memory.pressure", press(1), nil, pressureStillZero(1)},
	{"", "", "io.pressure", press(2), nil, pressureStillZero(2)},
}

// stalls is how many kinds of pressure there are.
const stalls = 3

func (m *Meter) pressure(kind int) *Pressure {
	return [stalls]*Pressure{&m.usage.PressureCPU, &m.usage.PressureMemory, &m.usage.PressureIO}[kind]
}

func always(*Meter) bool { return true }

// idle says that no process in the group has run since the last reading, so none has forked, ended,
// read or written. Two changes are missed: v2 counts earlier writes only when the kernel writes
// them to the disk, and a process may be moved in from outside.
func idle(m *Meter) bool { return m.usage.CPU >= 0 && m.usage.CPU == m.ran }

// allIdle says that no process has run in the group above either, which contains this one.
func allIdle(m *Meter) bool { return m.within != nil && idle(m.within) }

// unlimited says that there was no CPU quota at the last full reading: the kernel counts periods
// only where there is one.
func unlimited(m *Meter) bool { return m.usage.Periods == 0 }

func swapless(m *Meter) bool { return m.swapless && m.usage.Swap == 0 }

// settled is the time after which a wait is visible in the averages of all groups that contain the
// waiting process: the kernel updates each every 2 s.
const settled = 5 * time.Second

// pressureStillZero says that a pressure is still 0: it was read as 0 when no process in the group above had
// waited for a while, and none has waited since.
func pressureStillZero(kind int) func(*Meter) bool {
	return func(m *Meter) bool {
		w := m.within
		return w != nil && *m.pressure(kind) == Pressure{} && !w.lastStall[kind].IsZero() && m.asked[kind].Sub(w.lastStall[kind]) > settled
	}
}

func press(kind int) func(*Meter, []byte) {
	return func(m *Meter, text []byte) {
		*m.pressure(kind) = pressure(text)
		m.asked[kind] = m.now
		if waited := waited(text); waited != m.waited[kind] || m.lastStall[kind].IsZero() {
			m.waited[kind], m.lastStall[kind] = waited, m.now
		}
	}
}

func in(learn func(*Usage, []byte)) func(*Meter, []byte) {
	return func(m *Meter, text []byte) { learn(&m.usage, text) }
}

func set(field func(*Usage) *int64) func(*Meter, []byte) {
	return func(m *Meter, text []byte) {
		if n, ok := number(text); ok {
			*field(&m.usage) = n
		}
	}
}

func learnCPU(u *Usage, text []byte) {
	u.CPU = micro(flat(text, "usage_usec"))
	u.User = micro(flat(text, "user_usec"))
	u.System = micro(flat(text, "system_usec"))
	if n := flat(text, "nr_periods"); n >= 0 { // without these fields the cpu controller is on v1, or there is none
		u.Periods = n
		u.Hits = flat(text, "nr_throttled")
		u.Throttled = micro(flat(text, "throttled_usec"))
	}
}

func micro(n int64) time.Duration {
	if n < 0 {
		return -1
	}
	return time.Duration(n) * time.Microsecond
}

func learnTotal(u *Usage, text []byte) {
	if n, ok := number(text); ok {
		u.CPU = time.Duration(n)
	}
}

func learnUser(u *Usage, text []byte) {
	if n, ok := number(text); ok {
		u.User = time.Duration(n)
	}
}

func learnSystem(u *Usage, text []byte) {
	if n, ok := number(text); ok {
		u.System = time.Duration(n)
	}
}

func learnThrottle(u *Usage, text []byte) {
	u.Periods = flat(text, "nr_periods")
	u.Hits = flat(text, "nr_throttled")
	if n := flat(text, "throttled_time"); n >= 0 {
		u.Throttled = time.Duration(n)
	}
}

// learnSwapV1 subtracts memory from swap, because v1 counts both together. The two are read one
// after the other, so the result can be slightly off.
func learnSwapV1(u *Usage, text []byte) {
	if n, ok := number(text); ok && u.Memory >= 0 {
		u.Swap = max(n-u.Memory, 0)
	}
}

func learnIO(u *Usage, text []byte) {
	u.IORead, u.IOWrite = nested(text, "rbytes"), nested(text, "wbytes")
}

func learnBlkio(u *Usage, text []byte) {
	u.IORead, u.IOWrite = blkio(text, "Read"), blkio(text, "Write")
}
