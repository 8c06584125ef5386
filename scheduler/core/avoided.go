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
	jobPenalty      = 1                                   // the job failed there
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
	failedBefore := l.earlierFailures(now, t)
	anyAvoided := now.Before(l.avoided.until)
	if len(failedOn)+len(failedBefore) == 0 && !anyAvoided {
		return nil
	}
	return func(id string) int {
		penalty := (slices.Index(failedOn, id) + 1) * instancePenalty
		byJob := failedBefore[id]
		if a := l.state.Agents[id]; a != nil {
			if now.Before(a.Avoided) {
				penalty += allJobs
			}
			byJob = byJob || now.Before(a.Jobs[t.Job].avoidedUntil())
		}
		if byJob {
			penalty += jobPenalty
		}
		return penalty
	}
}

// earlierFailures returns the agents that have failed an update or an earlier run of a pending task's job.
func (l *Leader) earlierFailures(now time.Time, t *Task) map[string]bool {
	s, job := l.state, l.state.Jobs[t.Job]
	if job.Update != nil && s.Config(t).Job.PinnedBy() == "" {
		return l.updateFailures(now, t)
	}
	if t.Ancestor == "" || s.Config(t).Job.Service {
		return nil
	}
	q := l.queues[t.Job][0]
	if q.failedOn == nil {
		q.failedOn = map[string]bool{}
		for i := range job.Size {
			for _, agent := range s.Instances[Slot{job.Key, i}].FailedOn {
				q.failedOn[agent] = true
			}
		}
	}
	return q.failedOn
}

// updateFailureAge is how long the updates of a job avoid an agent on which one has failed.
const updateFailureAge = 24 * time.Hour

// updateFailures returns the agents on which a recent update saw the instance of t fail, or its version, or
// two instances. One failure of another version concerns no sibling: that version was probably bad, and
// the job must stay spread. Nor do failures on most of the agents.
func (l *Leader) updateFailures(now time.Time, t *Task) map[string]bool {
	s, job := l.state, l.state.Jobs[t.Job]
	own, shared := map[string]bool{}, map[string]bool{}
	instanceOn := map[string]int{} // by agent, the instance of the previous failure
	for _, u := range append(slices.Clip(job.RecentUpdates), job.Update) {
		for _, f := range u.Failures {
			failed := s.Tasks[f.Task]
			if failed == nil || failed.Agent == "" || now.Sub(f.At) > updateFailureAge {
				continue
			}
			other, repeated := instanceOn[failed.Agent]
			instanceOn[failed.Agent] = f.Instance
			if f.Instance == t.Instance {
				own[failed.Agent] = true
			}
			if shared[failed.Agent] || (repeated && other != f.Instance) || SameTasks(s.Config(failed), s.Config(t)) {
				shared[failed.Agent] = true
			}
		}
	}
	if 2*len(shared) <= len(l.agents) {
		maps.Copy(own, shared)
	}
	return own
}

// shunnedAgents returns the agents that a pending task must not use even if no other fits, and until when.
// On a full cluster, only a broken host has room at once. A service would never get the next capacity
// that becomes free on another one, and a batch job would lose its whole backlog there.
func (l *Leader) shunnedAgents(now time.Time, t *Task) map[string]time.Time {
	s := l.state
	if !s.Config(t).Job.Service {
		return l.shunnedByBatch(now, t)
	}
	if t.Ancestor == "" || len(l.queues) < 2 || s.servingCount(t.Job) == 0 {
		return nil
	}
	a := s.Agents[s.Instances[t.Slot()].Avoid]
	if a == nil || a.Jobs[t.Job].Count < avoidThreshold || !now.Before(a.Jobs[t.Job].avoidedUntil()) {
		return nil
	}
	return map[string]time.Time{a.ID: a.Jobs[t.Job].avoidedUntil()}
}

// retryShunTime replaces avoidDuration for an instance that has itself failed on the agent, so that
// testing for a repair does not use up its attempts.
const retryShunTime = time.Hour

// shunnedByBatch returns the agents on which the tasks of a batch job keep failing, provided that the
// job runs, or has last succeeded, on one where they do not.
func (l *Leader) shunnedByBatch(now time.Time, t *Task) (shunned map[string]time.Time) {
	for _, q := range l.queues[t.Job] {
		worksOn := func(agent string) bool { return agent != "" && q.failures[agent].Count == 0 }
		works := worksOn(q.succeededOn)
		for agent := range l.state.jobs[t.Job].running {
			if worksOn(agent) {
				works = true
				break
			}
		}
		for agent, f := range q.failures {
			until := f.avoidedUntil()
			if agent == l.state.Instances[t.Slot()].Avoid {
				until = f.Last.Add(retryShunTime)
			}
			if works && f.Count >= avoidThreshold && now.Before(until) {
				initMap(&shunned)
				shunned[agent] = until
			}
		}
	}
	return shunned
}

// recordExit updates the failures of a queue after a task of its job has left its agent.
func (q *queue) recordExit(t *Task) {
	switch {
	case t.Status == TaskFinished:
		q.succeededOn = t.Agent
		delete(q.failures, t.Agent)
	case t.Status == TaskFailed && (t.Ran.IsZero() || t.Since().Sub(t.Ran) < failureDedupWindow):
		initMap(&q.failures)
		q.failures[t.Agent] = JobFailures{Count: q.failures[t.Agent].Count + 1, Last: t.Since()}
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
