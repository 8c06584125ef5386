package shim

import (
	"runtime"
	"sync"
)

// spareThreads is the number of idle threads that reserveThreads leaves to the runtime.
// Three were too few for collections on a busy host.
const spareThreads = 5

// reserveThreads makes the runtime create the threads that it needs later, for garbage collections
// and signals. It would create them on demand, and crash if the task has meanwhile reached a limit
// that also applies to the shim, such as a container's pids.max or RLIMIT_NPROC. The runtime keeps
// idle threads forever, and they never wake by themselves.
func reserveThreads() {
	var locked, released sync.WaitGroup
	locked.Add(spareThreads)
	for range spareThreads {
		released.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			locked.Done()
			locked.Wait()
		})
	}
	released.Wait()
}
