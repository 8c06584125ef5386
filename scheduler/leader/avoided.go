package leader

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// This file turns the failures that fsm/agent_failures.go records into rules for placement. An agent
// can be out of favor in three degrees:
//
//   - Penalized: a task uses it only if no agent with a lower penalty fits. This is what "avoid"
//     means in this package, except in place.Need.Avoid.
//   - Shunned: a task waits for other capacity instead, for a limited time, because its job keeps
//     failing there, or the agent has dropped one of the job's tasks (drops.go).
//   - Excluded: no task uses it, because it is drained or shutting down.
//
// A task never preempts others to avoid a penalized agent.
//
// Shunned and excluded agents are passed in place.Need.Avoid (excludedFor), and penalties in
// place.Need.Penalty.

// avoidedAgents tracks the agents that tasks must not, or should not, use.
type avoidedAgents struct {
	drained   map[string]string           // reason by agent ID, for place.Need.Avoid
	byJob     map[fsm.Key]map[string]bool // IDs of the agents that may have a record of the job in Agent.Jobs
	until     time.Time                   // no agent is avoided by all jobs after this time
	shunUntil time.Time                   // no agent is shunned after this time

	drops map[fsm.Key]map[string]dropBackoff // by job and agent ID; see drops.go
}

// add indexes the failures on an agent.
func (av *avoidedAgents) add(a *fsm.Agent) {
	av.until = timing.Later(av.until, a.Avoided)
	for job, f := range a.Jobs {
		if av.byJob[job] == nil {
			makemap.IfNil(&av.byJob)
			av.byJob[job] = map[string]bool{}
		}
		av.byJob[job][a.ID] = true
		if f.Count >= fsm.AvoidThreshold {
			av.shunUntil = timing.Later(av.shunUntil, f.Last.Add(retryShunTime))
		}
	}
}

// excludedAgents returns the place.Need.Avoid of every task: agents that are drained or shutting down.
func (l *Leader) excludedAgents() map[string]string {
	if len(l.shutdowns.agents) == 0 {
		return l.avoided.drained
	}
	avoid := maps.Clone(l.avoided.drained)
	makemap.IfNil(&avoid)
	for id := range l.shutdowns.agents {
		avoid[id] = cmp.Or(avoid[id], reasonShuttingDown)
	}
	return avoid
}

// Penalties. An agent on which the instance itself has failed gets the Number of the failed task in
// addition to jobPenalty. So an instance that has failed everywhere returns to the agent where that
// was longest ago.
const (
	jobPenalty     = 1               // the job failed there
	clusterPenalty = math.MaxInt / 2 // all jobs avoid the agent
)

// penalty returns the place.Need.Penalty for a pending task, or nil if it has no agent to avoid.
// allJobs is the penalty of an agent that all jobs avoid.
func (l *Leader) penalty(now time.Time, t *fsm.Task, allJobs int) func(agent string) int {
	s, inst := l.state, l.state.Instances[t.Slot()]
	previous := s.FailureHistoryOf(t).Avoid
	if previous == "" && len(inst.FailedOn)+len(l.avoided.byJob[t.Job]) == 0 && !now.Before(l.avoided.until) {
		return nil
	}
	// A retry avoids the instance's earlier failures even if they have expired, so that it tries
	// every other agent first.
	isRetry := previous != "" || s.Jobs[t.Job].IsMoving(t.Instance)
	isBatch := !s.Config(t).Job.Service
	avoidedByUpdate := l.avoidedByUpdate(now, t)
	return func(id string) (penalty int) {
		f, failed := s.FailuresOn(id, t.Job)
		inForce := failed != nil && now.Before(f.Until)
		switch {
		case id == previous:
			penalty = jobPenalty + int(t.Number)
		case failed != nil && failed.Instance == t.Instance && (inForce || isRetry):
			penalty = jobPenalty + int(failed.Number)
		case slices.Contains(inst.FailedOn, id):
			penalty = jobPenalty + 1
		case inForce && isBatch,
			avoidedByUpdate[id],
			f.Count > 0 && now.Sub(f.Last) < fsm.AvoidDuration:
			penalty = jobPenalty
		}
		if now.Before(s.CopyAgent(id).Avoided) {
			penalty += allJobs
		}
		return penalty
	}
}

// avoidedByUpdate returns the agents that t avoids during an update because a sibling has failed
// there: either with the same tasks as t, or confirmed by a second instance. A single failure of
// another revision does not count, because that revision was probably at fault, and a rollback must
// keep the job spread. The result is nil if it would have most of the known agents, for the same
// reason.
func (l *Leader) avoidedByUpdate(now time.Time, t *fsm.Task) map[string]bool {
	s := l.state
	if s.Jobs[t.Job].Update == nil {
		return nil
	}
	avoided := map[string]bool{}
	isSame := map[int]bool{} // by revision
	for id := range l.avoided.byJob[t.Job] {
		f, failed := s.FailuresOn(id, t.Job)
		if failed == nil || !now.Before(f.Until) {
			continue
		}
		if _, known := isSame[failed.Revision]; !known {
			isSame[failed.Revision] = fsm.SameTasks(s.Config(failed), s.Config(t))
		}
		if f.Repeats > 0 || isSame[failed.Revision] {
			avoided[id] = true
		}
	}
	if 2*len(avoided) > len(l.agents) {
		return nil
	}
	return avoided
}

// shunnedAgents returns the agents that a pending task must not use even if no other fits, and
// until when. A penalty is not enough on a full cluster, where only the broken host has free
// resources: a service's instance would keep returning to it, and a batch job would lose its whole
// backlog there.
//
// An agent is shunned after AvoidThreshold failures of the job. A batch job shuns it with all its
// tasks, and a service only with the instance that has just failed there.
func (l *Leader) shunnedAgents(now time.Time, t *fsm.Task) map[string]time.Time {
	if !now.Before(l.avoided.shunUntil) {
		return nil
	}
	s := l.state
	shunned := map[string]time.Time{}
	previous, isService := s.FailureHistoryOf(t).Avoid, s.Config(t).Job.Service
	for id := range l.avoided.byJob[t.Job] {
		if s.CopyAgent(id).EarmarkedFor == t.Job { // otherwise its victims would have been stopped in vain
			continue
		}
		f, _ := s.FailuresOn(id, t.Job)
		until := f.Last.Add(fsm.AvoidDuration)
		if id == previous && !isService {
			until = f.Last.Add(retryShunTime)
		}
		appliesToTask := id == previous || !isService
		if appliesToTask && f.Count >= fsm.AvoidThreshold && now.Before(until) {
			shunned[id] = until
		}
	}
	if len(shunned) == 0 || !l.canWaitForOtherAgent(t) {
		return nil
	}
	return shunned
}

// retryShunTime replaces AvoidDuration for a batch instance that has itself failed on the agent, so that
// testing for a repair does not use up its attempts.
const retryShunTime = time.Hour

// canWaitForOtherAgent reports whether waiting is better for t than a shunned agent. For a service,
// it is if some instance still serves and other jobs are pending, which would take any capacity
// that becomes free while t is on the broken host. For a batch job, it is if the job is known to
// work on some agent.
func (l *Leader) canWaitForOtherAgent(t *fsm.Task) bool {
	s := l.state
	if s.Config(t).Job.Service {
		return len(l.queues) > 1 && s.ServingCount(t.Job) > 0
	}
	worksOn := func(agent string) bool {
		f, _ := s.FailuresOn(agent, t.Job)
		return agent != "" && f.Count == 0
	}
	for agent := range s.RunningAgents(t.Job) {
		if worksOn(agent) {
			return true
		}
	}
	return slices.ContainsFunc(l.queues[t.Job], func(q *queue) bool { return worksOn(q.succeededOn) })
}

// findPreferred is place.OfferPool.Find, except that it gives better agents a few seconds to make
// an offer. The pool often has only some of the offers, which would cause two bad choices:
//
//   - The resources of a failed task are offered at once, so its replacement would return to the
//     same agent. Penalized agents are therefore skipped until revivedOffersDue, or until all
//     agents have offered.
//   - The rest of an accepted offer returns only with the master's next allocation, so the next job
//     would crowd the remaining hosts. The task therefore waits until spreadOffersDue for a host
//     with fewer siblings.
func (l *Leader) findPreferred(now time.Time, t *fsm.Task, need place.Need, d *Decision) (place.Fit, bool) {
	var deadline time.Time
	if due := l.spreadOffersDue(t); !need.Pack && now.Before(due) {
		penalty := need.Penalty
		need.Awaited = func(agent string) bool { return !l.agents.isLost(agent) && (penalty == nil || penalty(agent) == 0) }
		deadline = due
	}
	if due := l.revivedOffersDue(t); need.Penalty != nil && now.Before(due) {
		need.SkipPenalized = true
		deadline = timing.Earlier(cmp.Or(deadline, due), due)
	}
	fit, ok := l.pool.Find(now, need)
	if !ok && need.SkipPenalized && l.allAgentsOffer() {
		need.SkipPenalized = false
		fit, ok = l.pool.Find(now, need)
	}
	if fit.Postponed && l.offerRequests.needsOffers && l.offerRequests.declined { // the revive must not wait for minReviveInterval
		l.offerRequests.spreadWaits = true
		d.wakeAt(l.offerRequests.lastRevive.Add(offerTimeout))
	}
	if !ok && (need.SkipPenalized || fit.Postponed) {
		for _, q := range l.queues[t.Job] {
			l.markDirty(q)
		}
		d.wakeAt(deadline)
	}
	if !ok {
		l.recheckAfterOtherOffers(now, t)
	}
	return fit, ok
}
