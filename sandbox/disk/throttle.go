package disk

import "time"

const (
	// cpuShareDivisor limits the walks of one sandbox to 1/160 of a CPU (0.63%). Waking up 3
	// times a second costs another 0.1%; the documented bound is 1%.
	cpuShareDivisor = 160
	// timeSlice is the CPU time after which a walk sleeps.
	timeSlice = 2 * time.Millisecond
	// walkInterval is the minimum time between the starts of two walks. A small tree over its
	// limit is detected within 10 s, including the confirming walk.
	walkInterval = 4 * time.Second
	// idleWalkInterval replaces walkInterval for an unchanged tree that is walked in one slice,
	// which keeps that bound. These walks are nearly all the CPU time of an idle task.
	idleWalkInterval = 8 * time.Second

	// maxAge is the age of a measurement from which a Watch checks, every pollInterval, whether
	// the tree may have outgrown its limit. If so, it makes an urgent walk.
	maxAge       = 25 * time.Second
	pollInterval = 10 * time.Second
	// urgentShareDivisor limits an urgent walk to a quarter of a CPU while it lasts, and
	// busyShareDivisor limits a series of them to 1/20.
	urgentShareDivisor = 4
	busyShareDivisor   = 20
	// unlinkedShareDivisor limits the search for deleted files that are still open to 0.1% of a CPU.
	unlinkedShareDivisor = 1000
)

// throttleDelay returns how long a walk must sleep to stay within its CPU share, given its CPU
// time and elapsed time so far.
func throttleDelay(cpu, elapsed time.Duration) time.Duration {
	return max(0, cpu*cpuShareDivisor-elapsed)
}

// nextWalkDelay returns the delay before the next walk, given the CPU time and elapsed time of
// the last, and whether it found the same size as the one before.
func nextWalkDelay(cpu, elapsed time.Duration, unchanged bool) time.Duration {
	interval := walkInterval
	if unchanged && cpu <= timeSlice {
		interval = idleWalkInterval
	}
	return max(interval-elapsed, throttleDelay(cpu, elapsed))
}

// shortenDelay shortens the delay after a walk that used cpu, as far as its CPU share allows, so that
// the next one starts before half of the free bytes are used.
func shortenDelay(delay, cpu time.Duration, free int64, bytesPerSecond float64) time.Duration {
	const minDelay = 100 * time.Millisecond
	seconds := min(float64(max(free, 0))/2/bytesPerSecond, delay.Seconds())
	return min(delay, max(time.Duration(seconds*float64(time.Second)), cpu*cpuShareDivisor, minDelay))
}

// urgentWalkInterval returns the minimum time from the start of a walk that used cpu to the
// start of an urgent one, unless that confirms it.
func urgentWalkInterval(cpu time.Duration) time.Duration {
	return max(maxAge, cpu*busyShareDivisor)
}

// needsBaseline reports whether two walks that each use cpu might not finish within maxAge. It
// leaves a margin for walks that take twice as long.
func needsBaseline(cpu time.Duration) bool {
	return 2*2*cpu*cpuShareDivisor > maxAge
}
