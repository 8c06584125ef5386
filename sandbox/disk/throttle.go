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
)

// throttleDelay returns how long a walk must sleep to stay within its CPU share, given its CPU
// time and elapsed time so far.
func throttleDelay(cpu, elapsed time.Duration) time.Duration {
	return max(0, cpu*cpuShareDivisor-elapsed)
}

// nextWalkDelay returns the delay before the next walk, given the CPU time and elapsed time of
// the last, and whether it found the same size as the one before. A confirming walk need not wait
// for an interval, but must stay within the CPU share.
func nextWalkDelay(cpu, elapsed time.Duration, confirm, unchanged bool) time.Duration {
	interval := walkInterval
	switch {
	case confirm:
		interval = 0
	case unchanged && cpu <= timeSlice:
		interval = idleWalkInterval
	}
	return max(interval-elapsed, throttleDelay(cpu, elapsed))
}
