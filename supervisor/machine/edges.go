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
	ready = iota
	healthy
)

// What happens to a process when an edge to it is no longer satisfied.
const (
	stopped = iota
	restarted
	ignores
)

func loss(o task.OnLost) int {
	switch o {
	case task.LostStop:
		return stopped
	case task.LostRestart:
		return restarted
	}
	return ignores
}

// outEdge is the same edge at its predecessor.
type outEdge struct {
	to   int
	when task.When
	loss int  // what happens to the successor when the edge is no longer satisfied
	ok   bool // satisfied
}

// meets says which kinds of edges a predecessor satisfies. The table is in the package's
// comment.
type meets struct{ started, ready, healthy, success, exit bool }

func (e meets) satisfies(when task.When) bool {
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

func (p *process) meets() meets {
	last := p.latest()
	e := meets{started: p.started, exit: p.over != ""}
	if last == nil {
		return e
	}
	said := last.Ready != (Instant{})
	if p.over == OverFinished {
		e.ready, e.success = said, last.State == RunSuccess
	} else if last.Live() {
		e.ready = said && !last.beingStopped()
		e.healthy = !last.beingStopped() && last.Sick == nil && p.healthy(last)
	}
	return e
}

// link builds the graph.
func (m *Machine) link(edges [][]task.Edge) {
	for to, list := range edges {
		for _, e := range list {
			from := m.index[e.Process]
			m.procs[to].in = append(m.procs[to].in, inEdge{from, e.When})
			m.procs[to].unmet++
			m.procs[from].out = append(m.procs[from].out, outEdge{to: to, when: e.When, loss: loss(e.OnLost)})
			if l := loss(e.OnLost); l != ignores {
				m.procs[to].lost[l]++
			}
			switch e.When {
			case task.WhenReady:
				m.procs[from].awaited[ready] = true
			case task.WhenHealthy:
				m.procs[from].awaited[healthy] = true
			}
		}
	}
}

// updateSuccessors updates the successors of process i with the edges that it now satisfies.
func (m *Machine) updateSuccessors(i int) {
	p := &m.procs[i]
	now := p.meets()
	if now == p.met {
		return
	}
	p.met = now
	for j := range p.out {
		e := &p.out[j]
		ok := now.satisfies(e.when)
		if ok == e.ok {
			continue
		}
		e.ok = ok
		change := 1
		if ok {
			change = -1
		}
		to := &m.procs[e.to]
		to.unmet += change
		if e.loss != ignores {
			to.lost[e.loss] += change
		}
		if run := to.live(); run != nil && e.loss != ignores {
			if !ok {
				run.Lost = fmt.Sprintf("%s is no longer %s", named(p.def.Name), e.when)
			}
			if e.loss == restarted {
				run.DependencyLost = run.DependencyLost || !ok
				run.Rejoined = run.DependencyLost && to.lost[restarted] == 0
			}
		}
		m.reindex(e.to)
	}
}

// computeUp computes which processes are up: those that live, and all their predecessors,
// directly or indirectly. In CLEANING a process is told to stop only when none of its
// successors is up.
func (m *Machine) computeUp() {
	var todo []int
	for i := range m.procs {
		p := &m.procs[i]
		p.above, p.up = 0, p.alive()
		if p.up {
			todo = append(todo, i)
		}
	}
	for len(todo) > 0 {
		i := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		for _, e := range m.procs[i].in {
			before := &m.procs[e.from]
			before.above++
			if !before.up {
				before.up = true
				todo = append(todo, e.from)
			}
		}
	}
}

// updateUp updates that after a process has ended in CLEANING. A predecessor without any
// successor that is up may be told to stop or, if it does not live, is no longer up itself.
func (m *Machine) updateUp(i int) {
	todo := []int{i}
	for len(todo) > 0 {
		i := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		p := &m.procs[i]
		if !p.up || p.above > 0 || p.alive() {
			continue
		}
		p.up = false
		for _, e := range p.in {
			m.procs[e.from].above--
			m.reindex(e.from)
			todo = append(todo, e.from)
		}
	}
}
