// Package usage measures the current resource usage of a task and its processes. It reads
// kernel counters and does not need the task's supervisor.
//
// Its input is a taskdir.View. Its output is a Sample of counters and gauges per process.
// Rates are computed from two samples:
//
//	groups file ── cgroup.Open ──▶ Usage of task/ and of each leaf ─┐
//	                                                                ├─▶ Sample ─┐
//	no cgroups ─── the runs' process trees, via gopsutil ───────────┘           ├─ ComputeStats ──▶ Stats
//	                                                           previous Sample ─┘
//
// Unavailable values are -1 and are omitted from JSON. Rates are never negative, even when a
// recreated cgroup resets its counters or processes start and exit.
//
// A Sampler samples tasks repeatedly. It keeps their cgroup files open, which costs a fifth as
// much as reopening them.
//
// Without cgroups, the values for a process are sums over its live process tree. Memory is then
// RSS, so shared memory is counted more than once, and limits and pressure are unavailable.
//
// FindOwner and ReadSockets look in the other direction, from a PID or port to its task.
//
// The package never sleeps: the caller decides when to sample.
package usage
