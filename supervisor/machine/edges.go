package machine

import (
	"fmt"

	"github.com/dewarhq/dewar/task"
)

// inEdge is an edge at its successor, whose start it delays.
type inEdge struct {
	from int
	when task.When
}

// What a successor can wait for in a live run; the indexes of process.awaited.
const (
	awaitReady = iota
	awaitHealthy
)

// What happens to a process when an edge to it is no longer satisfied.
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

// outEdge is the same edge at its predecessor.
type outEdge struct {
	to        int
	when      task.When
	onLost    int  // what happens to the successor when the edge is no longer satisfied
	satisfied bool // satisfied
}

// edgeConditions records which kinds of edges a predecessor satisfies. See the table in the
// package comment.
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
		e.ready, e.success = wasReady, last.State == RunSuccess
	} else if last.Live() {
		e.ready = wasReady && !last.beingStopped()
		e.healthy = !last.beingStopped() && last.Unhealthy == nil && p.healthy(last)
	}
	return e
}

// buildGraph links the processes by their edges.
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

// updateSuccessors updates the successors of process i with the edges that it now satisfies.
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
				run.DependencyNote = fmt.Sprintf("%s is no longer %s", displayName(p.def.Name), e.when)
			}
			if e.onLost == onLostRestart {
				run.DependencyLost = run.DependencyLost || !ok
				run.DependenciesRestored = run.DependencyLost && to.unmetOnLost[onLostRestart] == 0
			}
		}
		m.reindex(e.to)
	}
}
