package core

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// ExplainUnplaceable returns why no known agent could take a task of a job even if it were empty. It
// returns "" if one could, or if the leader does not know.
func (l *Leader) ExplainUnplaceable(now time.Time, job *task.Job) string {
	if l.pool == nil {
		return ""
	}
	key := KeyOf(job)
	config := &Config{Job: *job}
	need := storageNeed(key, config)
	need.PortInUse = l.portInUse
	homes := map[string]bool{}
	for _, v := range l.state.Volumes {
		if config.hasStorage() && v.Slot().Job == key {
			homes[v.Agent] = true
		}
	}
	return l.pool.ExplainUnplaceable(now, need, homes, l.usedAtLastOffer)
}

// usedAtLastOffer returns the resources of each task that an agent's last offer has lacked.
func (l *Leader) usedAtLastOffer(agent string) (used []place.Resources) {
	offered := l.agents[agent].Offered
	for _, id := range l.tasksOn[agent] {
		t := l.state.Tasks[id]
		// A task that has just exited may count twice. That can only suppress a warning.
		wasFreed := !t.Status.Active() && offered.Sub(t.Since()) > offerSettleTime
		if t.assignedAt().Before(offered) && !wasFreed {
			used = append(used, storageNeed(t.Job, l.state.Config(t)).Resources)
		}
	}
	return used
}
