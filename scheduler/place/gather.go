package place

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"
)

// A large task can starve on a full cluster. Whenever a small batch task exits, the next small one
// takes its place, so no agent ever has enough free resources at once. To gather is to leave the
// resources of exiting tasks unused on one agent until they add up to the large task's Need.
//
// The pending task is called a waiter, and the agent is its target. A finite task is a running task
// that is expected to exit by itself, such as one of a batch job. This file only chooses targets;
// the caller enforces them with Need.Earmarked, from which it may exempt some jobs.
//
// The caller calls RecordExit for each exit, and RecordOffer with each OfferPool.Add. If
// NeedsUpdate, it calls Update before the next Find or Return, because Update sees only the free
// resources of held offers.
//
// The pool does not hold gathered resources any longer than others. They are declined, and stay
// free on the agent unless another framework takes them. A filter does not apply to a larger offer,
// so the master offers them again together with those of the next exit.

// maxGatherAgents limits the number of agents among which one Update looks for new targets. Those
// that are targets already count toward it.
const maxGatherAgents = 500

// Gatherer chooses the target of each waiter. A waiter has at most one target, and an agent is the
// target of at most one waiter. An agent first becomes a target only with the offer that follows
// the exit of a finite task, so no resources stay idle on an agent whose tasks never exit. Once
// released, it can go straight to another waiter.
//
// The zero value is ready to use.
type Gatherer struct {
	targets map[string]target // by agent ID

	// exited has the IDs of the agents on which a finite task has exited since their last offer.
	// The value is whether any of those exits was progress; see RecordExit.
	exited map[string]bool

	// offered has the IDs of the agents for the next Update to examine: those that have made an
	// offer since the last Update, and either are targets or had an exit before that offer.
	offered map[string]bool
}

// target is an agent's assignment to a waiter.
type target struct {
	task string

	// progress is when the agent became the target, or when it last made an offer after an exit
	// that was progress.
	progress time.Time
}

// Waiter is a pending task that may get a target.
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

// RecordExit records that a finite task has left an agent. The exit is progress if it brings a
// waiter closer to fitting, which keeps the waiter on that target (Update). isProgress must be
// false if the task's job is exempt from gathered earmarks, as cron jobs are: its next task may
// take the resources again, forever.
func (g *Gatherer) RecordExit(agent string, isProgress bool) {
	if g.exited == nil {
		*g = Gatherer{targets: map[string]target{}, exited: map[string]bool{}, offered: map[string]bool{}}
	}
	g.exited[agent] = g.exited[agent] || isProgress
}

// RecordOffer records that the pool has got an offer of an agent. The resources that an exit frees
// reach the pool only then, so this, and not the exit, makes the next Update examine the agent.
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

// NeedsUpdate reports whether an offer has arrived that may change the targets.
func (g *Gatherer) NeedsUpdate() bool { return len(g.offered) > 0 }

// Targets returns the ID of each target agent with the ID of its waiter. The caller may call
// Release during the iteration.
func (g *Gatherer) Targets() iter.Seq2[string, string] {
	return func(yield func(agent, task string) bool) {
		for agent, current := range g.targets {
			if !yield(agent, current.task) {
				return
			}
		}
	}
}

// Release makes an agent no longer a target. The caller must call it when the waiter has been
// placed or is gone.
func (g *Gatherer) Release(agent string) { delete(g.targets, agent) }

// Update assigns the agents that have just made an offer to the waiters, the oldest waiter and the
// agent with the most free CPUs first. It sorts waiters in place. An agent qualifies if the waiter
// would fit once all of its finite tasks have exited, and a target whose offer shows that it no
// longer qualifies is released. finiteOn returns the finite tasks of an agent, whether or not their
// exits would be progress.
//
// The run time of a finite task is unknown, so a target may turn out to be stuck behind a long one.
// The waiter changes its target if both of these are true:
//
//   - The target has made no progress for longer than the waiter had waited up to the last
//     progress. This period grows with each change, so the waiter does not keep changing and losing
//     what it has gathered.
//   - Another agent qualifies even if only its tasks that started after that progress are counted.
//     Older tasks may be just as long as the one that blocks the target.
//
// For example, a task is pending from 12:00, and its target last makes progress at 12:10. After
// 12:20, it can change to an agent where free resources and tasks started since 12:10 cover its
// Need.
func (g *Gatherer) Update(now time.Time, p *OfferPool, waiters []Waiter, finiteOn func(agent string) []FiniteTask) {
	defer clear(g.offered)
	if len(waiters) == 0 {
		return
	}
	agentOf := map[string]string{}
	for agent, task := range g.Targets() {
		agentOf[task] = agent
	}
	agents := p.emptiestAgents(now, g.offered)
	hopeless := map[string]bool{}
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
			// If a waiter without a target finds none, its siblings do not search. Their Needs are
			// usually the same.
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

// fitsAfterExits reports whether n would fit on an agent if those of the tasks exited that started
// after the given time. Its fixed ports must be free already.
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
