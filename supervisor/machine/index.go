package machine

// indexEntry is the part of a process's state from which the sets and counters of the plans
// are computed.
type indexEntry struct {
	live, alive, unfinished, canProgress, failed bool

	eligible  bool  // it may start as soon as floor has passed
	notBefore int64 // boot time of the earliest next start; 0: past
	timeout   int64 // boot time at which a run has to be stopped or killed; 0: none
	stop      bool  // a run or its orphans must be stopped now
}

func (m *Machine) indexEntry(p *process) indexEntry {
	run := p.live()
	unblocked := p.retired == "" && p.unmet == 0
	s := indexEntry{
		live:       run != nil,
		alive:      p.alive(),
		unfinished: p.retired == "" && !p.def.Ephemeral,
		failed:     p.retired == RetiredFailed,
		eligible:   unblocked && run == nil && p.heldBy == "" && !p.waitsForOrphans(),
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

// reindex updates the sets and counters after a change of process i.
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

// reindexAll updates the sets and counters for all processes, after a change that affects
// all of them.
func (m *Machine) reindexAll() {
	if m.TaskState == StateCleaning {
		m.computeInUse()
	}
	for i := range m.procs {
		m.reindex(i)
	}
}

// propagateChange updates everything that depends on process i after a change of it: its
// successors' edges, the processes that may be stopped now, and the sets and counters.
func (m *Machine) propagateChange(i int) {
	m.reindex(i)
	m.updateSuccessors(i)
	if m.TaskState == StateCleaning {
		m.updateInUse(i)
	}
}

// releaseDue moves the processes whose floor has passed to the set of those that may start.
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
