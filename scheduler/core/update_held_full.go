package core

import (
	"slices"

	"github.com/dewarhq/dewar/scheduler/place"
)

// A hold ends only for a host that is known to be large enough, and the leader learns sizes from offers. But a
// full host makes no offer, so after a failover, its size stays unknown. If such a host returns, its tasks show
// how large it is at least. Only those that can make room count, because the others would keep the new task out.

// suitableFullAgents returns the agents whose size is unknown, but on which the revision would fit instead of the
// tasks that the update may stop or preempt.
func (p *updatePlanner) suitableFullAgents() (suitable map[string]bool) {
	config := p.job.latestConfig()
	if config.hasStorage() {
		return nil
	}
	need, _ := p.needAnywhere(config)
	for agent, ids := range p.tasksOn {
		if !p.agents[agent].Offered.IsZero() {
			continue
		}
		var freed []place.Resources
		for _, t := range p.stoppableTasks(ids) {
			freed = append(freed, resourcesOf(p.state.Config(t)))
		}
		if p.pool.FitsInsteadOf(need, agent, freed) {
			initMap(&suitable)
			suitable[agent] = true
		}
	}
	return suitable
}

// stoppableTasks returns those tasks of one agent that are known to run, and that the update could stop or preempt
// together. The sla_policy of a job limits how many of its tasks can be preempted.
func (p *updatePlanner) stoppableTasks(ids []string) []*Task {
	var own, victims []*Task
	for _, id := range ids {
		t := p.state.Tasks[id]
		if !p.mayMakeRoom(t) {
			continue
		}
		p.rollout.wakeAt(p.now, p.now.Add(placementTime)) // the tasks of other jobs cause no examination
		if !t.isLive() || p.reconciler.unreported[id] {
			continue
		}
		if t.Job == p.job.Key {
			own = append(own, t)
		} else if p.state.isPreemptible(t) && !p.state.isImmune(t, p.now) {
			victims = append(victims, t)
		}
	}
	return append(own, p.stops.allowedTogether(victims, forReplacement)...)
}

// mayMakeRoom reports whether a task is active, and either belongs to a held instance of the update or is outranked
// by its revision.
func (p *updatePlanner) mayMakeRoom(t *Task) bool {
	if !t.Status.Active() {
		return false
	}
	if t.Job == p.job.Key {
		return slices.Contains(p.rollout.holds.instances, t.Instance)
	}
	return canPreempt(&p.job.latestConfig().Job, &p.state.Config(t).Job)
}
