package web

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// ProcessorTime returns what a function has used. With elapsed time pages would stand still on
// an overloaded machine, where they are needed most.
func ProcessorTime(do func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before) // every kernel has this clock
	do()
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after)
	return time.Duration(after.Nano() - before.Nano())
}

// Rest returns how long open pages stay as they are after they have cost some processor time, so that
// they get a twentieth of a core. Cheap ones are due each time that Events asks.
func Rest(spent, longest time.Duration) time.Duration {
	return min(max(20*spent, time.Second/2), longest)
}
