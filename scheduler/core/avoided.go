package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
)

// avoidedAgents tracks the agents that tasks must not, or should not, use.
type avoidedAgents struct {
	drained map[string]string // reason by agent ID, for place.Need.Avoid
	until   time.Time         // no job avoids an agent because of failures after this time
}

// add records the failures on an agent.
func (av *avoidedAgents) add(a *Agent) {
	av.extend(a.Avoided)
	for _, j := range a.Jobs {
		av.extend(j.avoidedUntil())
	}
}

func (av *avoidedAgents) extend(until time.Time) {
	if until.After(av.until) {
		av.until = until
	}
}

// excludedAgents returns the place.Need.Avoid of every task: agents that are drained or shutting down.
func (l *Leader) excludedAgents() map[string]string {
	if len(l.shutdowns.agents) == 0 {
		return l.avoided.drained
	}
	avoid := maps.Clone(l.avoided.drained)
	initMap(&avoid)
	for id := range l.shutdowns.agents {
		avoid[id] = cmp.Or(avoid[id], reasonShuttingDown)
	}
	return avoid
}

// The penalties of an agent add up. Each outweighs all lower ones together.
const (
	jobPenalty      = 1                                   // the job failed there repeatedly
	instancePenalty = 2                                   // the instance failed there; multiplied, so that the latest failure weighs most
	clusterPenalty  = (maxFailedOn + 1) * instancePenalty // all jobs avoid the agent
)

// penalty returns the place.Need.Penalty for a pending task, or nil if it has no agent to avoid.
// allJobs is the penalty of an agent that all jobs avoid.
func (l *Leader) penalty(now time.Time, t *Task, allJobs int) func(agent string) int {
	var failedOn []string
	if t.Ancestor != "" { // otherwise the instance has not run yet
		inst := l.state.Instances[t.Slot()]
		failedOn = inst.FailedOn
		if len(failedOn) == 0 && inst.Avoid != "" { // recorded before format 3
			failedOn = []string{inst.Avoid}
		}
	}
	anyAvoided := now.Before(l.avoided.until)
	if len(failedOn) == 0 && !anyAvoided {
		return nil
	}
	return func(id string) int {
		penalty := (slices.Index(failedOn, id) + 1) * instancePenalty
		if !anyAvoided {
			return penalty
		}
		if a := l.state.Agents[id]; a != nil {
			if now.Before(a.Avoided) {
				penalty += allJobs
			}
			if now.Before(a.Jobs[t.Job].avoidedUntil()) {
				penalty += jobPenalty
			}
		}
		return penalty
	}
}

// findPreferred is place.OfferPool.Find, except that it gives better agents time to make an offer.
// The resources of a failed task are offered at once, so the task would otherwise often return to the
// agent where it failed. And what one job has left of an offer returns only with the next allocation,
// so the next job would otherwise crowd the few hosts that remain.
func (l *Leader) findPreferred(now time.Time, t *Task, need place.Need, d *Decision) (place.Fit, bool) {
	var deadline time.Time
	if due := l.spreadOffersDue(t); !need.Pack && now.Before(due) {
		penalty := need.Penalty
		need.Awaited = func(agent string) bool { return !l.agents.isLost(agent) && (penalty == nil || penalty(agent) == 0) }
		deadline = due
	}
	if due := l.revivedOffersDue(t); need.Penalty != nil && now.Before(due) {
		need.SkipPenalized = true
		deadline = earlier(cmp.Or(deadline, due), due)
	}
	fit, ok := l.pool.Find(now, need)
	if !ok && need.SkipPenalized && l.allAgentsOffer() {
		need.SkipPenalized = false
		fit, ok = l.pool.Find(now, need)
	}
	if fit.Postponed && l.needsOffers && l.declined { // the revive must not wait for minReviveInterval
		l.spreadWaits = true
		d.wakeAt(l.lastRevive.Add(offerTimeout))
	}
	if !ok && (need.SkipPenalized || fit.Postponed) {
		for _, q := range l.queues[t.Job] {
			l.markDirty(q)
		}
		d.wakeAt(deadline)
	}
	return fit, ok
}
