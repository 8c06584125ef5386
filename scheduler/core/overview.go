package core

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/scheduler/place"
)

// SteadyOf returns, by instance, whether it is ready and listed and has had no failure since it
// was started. Views of all jobs skip those instances. The result may be shorter than the job.
// It belongs to the State; do not change or keep it.
func (s *State) SteadyOf(j *Job) []bool {
	if index := s.jobs[j.Key]; index != nil {
		return index.steady[:min(j.Size, len(index.steady))]
	}
	return nil
}

// IdleOf is like SteadyOf for instances that are neither ready nor listed, such as those that
// are pending, starting or stopped.
func (s *State) IdleOf(j *Job) []bool {
	if index := s.jobs[j.Key]; index != nil {
		return index.idle[:min(j.Size, len(index.idle))]
	}
	return nil
}

// hasNoFailures reports whether an instance with the newest task t has had no restart and no
// failure since it was started.
func (s *State) hasNoFailures(inst *Instance, t *Task) bool {
	if ancestor := s.Tasks[t.Ancestor]; ancestor != nil && !inst.PrecedesStart(ancestor) {
		return false
	}
	if t.Health != nil && (t.Health.Restarts > 0 || t.Health.LastFailure.Process != "") {
		return false
	}
	return !t.CrashLooping() && t.Events[0].Status != TaskThrottled
}

// HostsWithLostTasks returns the hosts of the stored tasks that are LOST or PARTITIONED, in
// unspecified order.
func (s *State) HostsWithLostTasks() []string {
	if s.indexes == nil {
		return nil
	}
	return slices.Collect(maps.Keys(s.lostCount))
}

// Allows reports whether an action is possible in the update's status.
func (u *Update) Allows(a Action) bool { return updateTable[u.Status][a] != "" }

// Free returns the resources that agents offered most recently. Lost agents are omitted.
func (l *Leader) Free() []place.Free {
	if l.pool == nil {
		return nil
	}
	return slices.DeleteFunc(l.pool.Free(), func(f place.Free) bool { return l.agents.isLost(f.Agent.ID) })
}
