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
