package shim

import "runtime/debug"

const (
	// Estimates of garbage, in bytes.
	failureWaste    = 1 << 10  // for a run that could not be started
	signalWaste     = 32       // for a signal to a run
	fadingWaste     = 1 << 10  // for an orphan that was exiting when it was found
	scanWaste       = 1 << 10  // for a run, if the kernel has no close_range
	supervisorWaste = 24 << 10 // for a start of the supervisor, and its end

	muchWaste = 600 << 10 // amount of garbage that is worth a collection
)

// collect collects garbage once enough has accumulated, and returns the pages to the
// kernel. It never runs while the shim is idle. A run that was started leaves no garbage,
// because the next run reuses its memory: after some ten collections the collector's own
// tables are 0.7 MB larger, and stay so.
//
// The collector is switched on only for that time. If it were off during a collection, the
// runtime would have no target for the heap's size and take the heap for a huge one. From
// then on it would ask for huge pages for its own tables, for which the kernel uses 8 MB.
func (s *shim) collect() {
	if s.waste < muchWaste {
		return
	}
	s.waste = 0
	const ordinary, off = 100, -1
	debug.SetGCPercent(ordinary)
	debug.FreeOSMemory()
	debug.SetGCPercent(off)
}
