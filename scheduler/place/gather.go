package place

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"
)

// maxGatherAgents limits the agents that one update examines for new holds.
const maxGatherAgents = 500

// Gatherer selects the agents on which pending tasks collect, piece by piece, what finite tasks free. A task
// holds at most one agent, and an agent is held for at most one task. A hold begins with the offer that follows
// an exit, so nothing is held where no task ends. The caller enforces holds with Need.Earmarked.
//
// The zero value is ready to use.
type Gatherer struct {
	targets map[string]target // by agent ID
	exited  map[string]bool   // the agents on which a finite task has exited since their last offer: whether that was progress
	offered map[string]bool   // IDs of those, and of held agents, that have offered since the last update
}

type target struct {
	task     string
	progress time.Time // when it began, or the last exit there that was progress
}

// Waiter is a pending task that may hold an agent.
type Waiter struct {
	Task  string
	Since time.Time // when it became pending
	Need  Need
}

// FiniteTask is a running task that is expected to exit by itself.
type FiniteTask struct {
	Resources
	Ports   int
	Started time.Time
}

// RecordExit records that a finite task has left an agent. The exit of a task that holds do not bind is
// not progress: such tasks may come and go forever, and would keep a waiter from changing agents.
func (g *Gatherer) RecordExit(agent string, isProgress bool) {
	if g.exited == nil {
		*g = Gatherer{targets: map[string]target{}, exited: map[string]bool{}, offered: map[string]bool{}}
	}
	g.exited[agent] = g.exited[agent] || isProgress
}

// RecordOffer records an offer of an agent. Only then does the pool have all of its free resources.
func (g *Gatherer) RecordOffer(now time.Time, agent string) {
	current, isTarget := g.targets[agent]
	isProgress, exited := g.exited[agent]
	if isTarget && isProgress {
		g.targets[agent] = target{task: current.task, progress: now}
	}
	if isTarget || exited {
		g.offered[agent] = true
		delete(g.exited, agent)
	}
}

// NeedsUpdate reports whether an offer may change the holds.
func (g *Gatherer) NeedsUpdate() bool { return len(g.offered) > 0 }

// Targets returns the IDs of the held agents, each with its task.
func (g *Gatherer) Targets() iter.Seq2[string, string] {
	return func(yield func(agent, task string) bool) {
		for agent, current := range g.targets {
			if !yield(agent, current.task) {
				return
			}
		}
	}
}

// Release ends the hold on an agent.
func (g *Gatherer) Release(agent string) { delete(g.targets, agent) }

// Update gives the agents that have just offered to the waiters, the oldest waiter and the emptiest agent
// first, and releases those that can no longer free enough. finiteOn returns the finite tasks of an agent.
//
// Nobody knows how long a finite task runs. So a waiter changes agents if the tasks that another one has
// started since its own last freed anything are enough. Its patience grows with its wait, or it could
// change forever.
func (g *Gatherer) Update(now time.Time, p *OfferPool, waiters []Waiter, finiteOn func(agent string) []FiniteTask) {
	defer clear(g.offered)
	if len(waiters) == 0 {
		return
	}
	agentOf := map[string]string{}
	for agent, task := range g.Targets() {
		agentOf[task] = agent
	}
	agents, hopeless := p.emptiestAgents(now, g.offered), map[string]bool{}
	slices.SortFunc(waiters, func(a, b Waiter) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Task, b.Task)) })
	for _, w := range waiters {
		own := agentOf[w.Task]
		if g.offered[own] && !p.fitsAfterExits(now, w.Need, own, finiteOn(own), time.Time{}) {
			g.Release(own)
			own = ""
		}
		progress := g.targets[own].progress
		if hopeless[w.Need.Group] || (own != "" && now.Sub(progress) <= progress.Sub(w.Since)) {
			continue
		}
		i := slices.IndexFunc(agents, func(agent string) bool {
			return g.targets[agent].task == "" && p.fitsAfterExits(now, w.Need, agent, finiteOn(agent), progress)
		})
		if i < 0 {
			hopeless[w.Need.Group] = own == ""
			continue
		}
		g.Release(own)
		g.targets[agents[i]] = target{task: w.Task, progress: now}
	}
}

// emptiestAgents returns up to maxGatherAgents of the given IDs, sorted by the CPUs that they offer.
func (p *OfferPool) emptiestAgents(now time.Time, ids map[string]bool) []string {
	freeCPU := func(id string) int64 {
		if p.agents[id] == nil {
			return 0
		}
		free, _ := p.agents[id].free(now)
		return free.cpu
	}
	sorted := slices.SortedFunc(maps.Keys(ids), func(a, b string) int {
		return cmp.Or(cmp.Compare(freeCPU(b), freeCPU(a)), cmp.Compare(a, b))
	})
	return sorted[:min(len(sorted), maxGatherAgents)]
}

// fitsAfterExits reports whether n fits on the current offers of an agent and the resources of those
// tasks that started after some time. Its fixed ports must be free already.
func (p *OfferPool) fitsAfterExits(now time.Time, n Need, agent string, tasks []FiniteTask, after time.Time) bool {
	if !p.IsEligible(n, agent) || !p.agents[agent].hasFixedPorts(&n) {
		return false
	}
	free, open := p.agents[agent].free(now)
	for _, t := range tasks {
		if t.Started.After(after) {
			free = free.plus(amountOf(t.Resources, t.Ports)).plus(p.overhead)
		}
	}
	want := amountOf(n.Resources, n.numPorts()).plus(p.overhead)
	return open && free.covers(&want)
}
