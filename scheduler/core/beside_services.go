package core

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/scheduler/place"
)

// A host that could take a task if it were empty may still never have room for it. Batch tasks finish, and some
// services can be preempted, but the other services stay.

// fitsBesideServices reports whether a task of a configuration could get its resources and fixed ports on an agent,
// beside the services that stay there. The given instances of its own job do not count, because it replaces them.
// The agent must be known to be able to take the task if it were empty.
func (l *Leader) fitsBesideServices(config *Config, agent string, replaced []int) bool {
	key := KeyOf(&config.Job)
	fixedPorts := slices.Collect(maps.Values(config.Job.Task.Ports))
	var taken []place.Resources
	for _, id := range l.tasksOn[agent] {
		t := l.state.Tasks[id]
		isReplaced := t.Job == key && slices.Contains(replaced, t.Instance)
		if isReplaced || !l.state.staysBeside(t, config) {
			continue
		}
		for _, port := range t.Ports {
			if slices.Contains(fixedPorts, port) {
				return false
			}
		}
		taken = append(taken, l.state.Config(t).resourcesWithStorage())
	}
	return len(taken) == 0 || l.pool.FitsBeside(resourcesOf(config), agent, taken, l.usedAtLastOffer)
}

// staysBeside reports whether t is a service's task that is not stopping, and that a task of config cannot preempt.
func (s *State) staysBeside(t *Task, config *Config) bool {
	job := &s.Config(t).Job
	if !job.Service || !t.Status.Active() || t.Status == TaskKilling {
		return false
	}
	return !canPreempt(&config.Job, job) || !s.isPreemptible(t)
}
