package machine

import (
	"fmt"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// A process often needs another one to be in some state before it can work: a server needs its
// migration to have succeeded, and its database to be healthy. An edge delays every run of its
// successor until its predecessor meets the edge's condition:
//
//	           state of the predecessor
//	condition  live                    not live,     retired as        retired
//	                                   not retired   finished          as failed
//	started    in any state, once its command has been executed
//	ready      has sent READY=1 and    no            if its last run   no
//	           is not being stopped                  had sent READY=1
//	healthy    passes all checks and   no            no                no
//	           is not being stopped
//	success    no                      no            if its last run   no
//	                                                 succeeded
//	exit       no                      no            yes               yes
//
// An ephemeral process that has no retries left is retired as finished, but has not succeeded. A
// step that TolerateStep has finished satisfies both ready and success.
//
// An edge can become unsatisfied again, as when a database fails its check or a user restarts a
// finished process. By default, a successor that is already running is not affected. With on_lost:
// stop, it is stopped at once. With on_lost: restart, it keeps running until all such edges are
// satisfied again, and is stopped then. Neither counts as a failure, and the next run waits for
// its edges as usual.

// inEdge is an edge as its successor stores it. from is the index of the predecessor.
type inEdge struct {
	from int
	when task.When
}

// Indexes of process.awaited.
const (
	awaitReady = iota
	awaitHealthy
)

// The on_lost settings of an edge. The first two are indexes of process.unmetOnLost.
const (
	onLostStop = iota
	onLostRestart
	onLostIgnore
)

func onLostAction(o task.OnLost) int {
	switch o {
	case task.LostStop:
		return onLostStop
	case task.LostRestart:
		return onLostRestart
	}
	return onLostIgnore
}

// outEdge is an edge as its predecessor stores it. to is the index of the successor.
type outEdge struct {
	to        int
	when      task.When
	onLost    int  // onLostStop, onLostRestart or onLostIgnore
	satisfied bool // as currently counted in the successor's unmet and unmetOnLost
}

// edgeConditions holds the conditions that a predecessor meets, according to the table above.
type edgeConditions struct{ started, ready, healthy, success, exit bool }

func (e edgeConditions) satisfies(when task.When) bool {
	switch when {
	case task.WhenStarted:
		return e.started
	case task.WhenReady:
		return e.ready
	case task.WhenHealthy:
		return e.healthy
	case task.WhenSuccess, "":
		return e.success
	case task.WhenExit:
		return e.exit
	}
	return false
}

func (p *process) edgeConditions() edgeConditions {
	last := p.latest()
	e := edgeConditions{started: p.everStarted, exit: p.retired != ""}
	if last == nil {
		return e
	}
	wasReady := last.Ready != (Instant{})
	if p.tolerated() {
		e.ready, e.success = true, true
	} else if p.retired == RetiredFinished {
		e.ready = wasReady
		e.success = last.State == RunSuccess
	} else if last.Live() {
		e.ready = wasReady && !last.beingStopped()
		e.healthy = !last.beingStopped() && last.Unhealthy == nil && p.healthy(last)
	}
	return e
}

// buildGraph links the processes. edges holds the incoming edges of each process, all of which
// begin unsatisfied.
func (m *Machine) buildGraph(edges [][]task.Edge) {
	for to, list := range edges {
		for _, e := range list {
			from := m.index[e.Process]
			m.procs[to].in = append(m.procs[to].in, inEdge{from, e.When})
			m.procs[to].unmet++
			m.procs[from].out = append(m.procs[from].out, outEdge{to: to, when: e.When, onLost: onLostAction(e.OnLost)})
			if l := onLostAction(e.OnLost); l != onLostIgnore {
				m.procs[to].unmetOnLost[l]++
			}
			switch e.When {
			case task.WhenReady:
				m.procs[from].awaited[awaitReady] = true
			case task.WhenHealthy:
				m.procs[from].awaited[awaitHealthy] = true
			}
		}
	}
}

// predecessors returns the processes on which p depends, directly or indirectly, through edges
// whose condition follow accepts.
func (m *Machine) predecessors(p *process, follow func(task.When) bool) bitSet {
	found := newBitSet(len(m.procs))
	todo := []*process{p}
	for next := 0; next < len(todo); next++ {
		for _, e := range todo[next].in {
			if follow(e.when) && !found.has(e.from) {
				found.put(e.from, true)
				todo = append(todo, &m.procs[e.from])
			}
		}
	}
	return found
}

// updateSuccessors evaluates the outgoing edges of process i again. For each edge that has
// changed, it adjusts the successor's counters and applies on_lost to its live run. It need not
// recurse, because a successor's own conditions change only with a later record.
func (m *Machine) updateSuccessors(i int) {
	p := &m.procs[i]
	met := p.edgeConditions()
	if met == p.met {
		return
	}
	p.met = met
	for j := range p.out {
		e := &p.out[j]
		ok := met.satisfies(e.when)
		if ok == e.satisfied {
			continue
		}
		e.satisfied = ok
		change := 1
		if ok {
			change = -1
		}
		to := &m.procs[e.to]
		to.unmet += change
		if e.onLost != onLostIgnore {
			to.unmetOnLost[e.onLost] += change
		}
		if run := to.live(); run != nil && e.onLost != onLostIgnore {
			if !ok {
				run.DependencyNote = fmt.Sprintf("%s is no longer %s", health.QuoteName(p.def.Name), e.when)
			}
			if e.onLost == onLostRestart {
				run.DependencyLost = run.DependencyLost || !ok
				run.DependenciesRestored = run.DependencyLost && to.unmetOnLost[onLostRestart] == 0
			}
		}
		m.reindex(e.to)
	}
}
