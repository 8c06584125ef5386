package machine

// A task can have tens of thousands of processes, and Decide runs after every record, so it cannot
// examine them all. Instead, the fold maintains an index of the processes that need attention: the
// plans, and the fields timeouts, pendingStops and alive of the Machine.
//
// The invariant is that after each record, process.indexed equals the result of Machine.indexEntry
// for every process, and that the index is the sum of those entries. Code that changes anything
// that indexEntry reads must therefore call one of these:
//
//	reindex          if only the process itself is affected
//	propagateChange  if it may also satisfy other edges, or is no longer alive
//	reindexAll       if the state of the whole task has changed
//
// A record about one process thus costs time for that process and its edges, and O(log n) for two
// heaps. All processes are visited by reindexAll, State and Health, and by Decide only when the
// plan ends or waits for nothing but ephemeral processes, or while a request under the restart
// budget waits to be released (releaseAt). Replaying 100,000 records of 33,000 processes takes 0.2
// s on one core of an x86 server, half of it for decoding.

// indexEntry is the contribution of one process to the index.
type indexEntry struct {
	// Each of these adds 1 to the plan's counter of the same name.
	live, alive, unfinished, canProgress, failed bool

	// eligible is true if the process should run, and only its delay or a condition of the whole
	// task can prevent that: it is not retired, held or live, its edges are satisfied, and it does
	// not wait for orphans.
	eligible bool

	notBefore int64 // process.notBefore
	timeout   int64 // the result of nextTimeout
	stop      bool  // the result of mustStop
}

// indexEntry computes the entry of a process from its current state.
func (m *Machine) indexEntry(p *process) indexEntry {
	run := p.live()
	needsRun := run == nil && p.retired == "" && p.heldBy == ""
	s := indexEntry{
		live:       run != nil,
		alive:      p.alive(),
		unfinished: p.retired == "" && m.isAwaited(p),
		failed:     p.retired == RetiredFailed,
		eligible:   needsRun && p.unmet == 0 && !p.waitsForOrphans(),
		notBefore:  p.notBefore,
	}
	s.canProgress = s.unfinished && p.canProgress()
	if m.Clearing || m.terminal() || p.oldBoot {
		return s // any remaining process is already dead or being killed
	}
	s.timeout = m.nextTimeout(p, run)
	s.stop = m.mustStop(p, run)
	return s
}

// reindex recomputes the entry of process i, and applies the difference to the index. It first
// updates the suspension of the run's timeouts, on which the entry depends.
func (m *Machine) reindex(i int) {
	p := &m.procs[i]
	m.updateSuspension(p)
	prev, next := p.indexed, m.indexEntry(p)
	if prev == next {
		return
	}
	p.indexed = next
	pl := m.planOf(p)
	adjustCount(&pl.live, prev.live, next.live)
	adjustCount(&pl.alive, prev.alive, next.alive)
	adjustCount(&pl.unfinished, prev.unfinished, next.unfinished)
	adjustCount(&pl.canProgress, prev.canProgress, next.canProgress)
	adjustCount(&pl.failed, prev.failed, next.failed)
	pl.startable.put(i, next.eligible && next.notBefore <= m.at.Boot)
	if next.eligible && next.notBefore > m.at.Boot {
		pl.delayed.set(i, next.notBefore)
	} else {
		pl.delayed.set(i, 0)
	}
	m.timeouts.set(i, next.timeout)
	m.pendingStops.put(i, next.stop)
	m.alive.put(i, next.alive)
}

func adjustCount(n *int, before, after bool) {
	if after && !before {
		*n++
	}
	if before && !after {
		*n--
	}
}

// reindexAll recomputes the entries of all processes and, in CLEANING, the stop order.
func (m *Machine) reindexAll() {
	if m.TaskState == StateCleaning {
		m.computeInUse()
	}
	for i := range m.procs {
		m.reindex(i)
	}
}

// propagateChange updates the index for process i, for the successors whose edges it has satisfied
// or lost, and, in CLEANING, for the predecessors that may now be stopped.
func (m *Machine) propagateChange(i int) {
	m.reindex(i)
	m.updateSuccessors(i)
	if m.TaskState == StateCleaning {
		m.updateInUse(i)
	}
}

// promoteDelayed moves the processes whose delay has passed from delayed to startable. Apply calls
// it after each record, so that appendStarts need not collect them from the heap again and again
// while it waits for a free slot.
func (m *Machine) promoteDelayed(now int64) {
	for i := range m.plans {
		pl := &m.plans[i]
		for len(pl.delayed.heap) > 0 && pl.delayed.heap[0].boot <= now {
			j := pl.delayed.heap[0].i
			pl.delayed.set(j, 0)
			pl.startable.put(j, true)
		}
	}
}
