package fsm

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"
)

// The functions in this file give readers access to the indexes. Unless it says otherwise, each takes time in
// proportion to its result. A sequence is valid only until the next Apply.

// HasTasks reports whether a job has a stored task, active or not.
func (s *State) HasTasks(job Key) bool { return s.jobs[job] != nil }

// TasksOf returns the stored tasks of a job, in unspecified order.
func (s *State) TasksOf(key Key) []*Task {
	index := s.jobs[key]
	if index == nil {
		return nil
	}
	var tasks []*Task
	for id := range index.retained {
		tasks = append(tasks, s.Tasks[id])
	}
	for _, m := range index.ended {
		tasks = append(tasks, s.Tasks[m.id])
	}
	for _, marks := range index.active {
		for _, m := range marks {
			tasks = append(tasks, s.Tasks[m.id])
		}
	}
	return tasks
}

// ActiveTasks returns the tasks of a job that have not terminated, in unspecified order.
func (s *State) ActiveTasks(job Key) iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		if s.jobs[job] == nil {
			return
		}
		for _, refs := range s.jobs[job].active {
			for _, ref := range refs {
				if !yield(s.Tasks[ref.id]) {
					return
				}
			}
		}
	}
}

// ActiveTasksOf returns the tasks of an instance that have not terminated, oldest first.
func (s *State) ActiveTasksOf(slot Slot) []*Task {
	index := s.jobs[slot.Job]
	if index == nil {
		return nil
	}
	var tasks []*Task
	for _, ref := range index.active[slot.Instance] {
		tasks = append(tasks, s.Tasks[ref.id])
	}
	return tasks
}

// TasksByAge returns all tasks, the oldest first.
func (s *State) TasksByAge() []*Task {
	tasks := make([]*Task, 0, len(s.Tasks))
	for _, t := range s.Tasks {
		tasks = append(tasks, t)
	}
	slices.SortFunc(tasks, CompareAge)
	return tasks
}

// CompareAge orders tasks by creation, the oldest first.
func CompareAge(a, b *Task) int { return cmp.Compare(a.Number, b.Number) }

// Counts returns the number of a job's instances by the status of their newest tasks. The
// map belongs to the State; do not change it.
func (s *State) Counts(job Key) map[Status]int {
	if j := s.jobs[job]; j != nil {
		return j.counts
	}
	return nil
}

// ServingCount returns the number of a job's instances that are listed.
func (s *State) ServingCount(key Key) int {
	index := s.jobs[key]
	if index == nil {
		return 0
	}
	return index.atLevel[LevelDegraded] + index.atLevel[LevelReady]
}

// ReadyCount returns the number of a job's instances whose ServingTask is ready.
func (s *State) ReadyCount(job Key) int {
	if index := s.jobs[job]; index != nil {
		return index.atLevel[LevelReady]
	}
	return 0
}

// WantedCount returns the number of a job's instances that should run.
func (s *State) WantedCount(job Key) int {
	if index := s.jobs[job]; index != nil {
		return index.wanted
	}
	return 0
}

// RunningAgents returns the IDs of the agents with a RUNNING task of a job, in unspecified order.
func (s *State) RunningAgents(job Key) iter.Seq[string] {
	var running map[string]int
	if index := s.jobs[job]; index != nil {
		running = index.running
	}
	return maps.Keys(running)
}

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

// HostsWithLostTasks returns the hosts of the stored tasks that are LOST or PARTITIONED, in
// unspecified order.
func (s *State) HostsWithLostTasks() []string {
	if s.indexes == nil {
		return nil
	}
	return slices.Collect(maps.Keys(s.lostCount))
}

// DrainingJobs returns the jobs with an active task on a draining host, sorted.
func (s *State) DrainingJobs() []Key { return slices.Sorted(maps.Keys(s.drainingTasks)) }

// HasDrainingTasks reports whether a job has an active task on a draining host.
func (s *State) HasDrainingTasks(job Key) bool { return len(s.drainingTasks[job]) > 0 }

// DrainingTasks returns the active tasks of a job on draining hosts, the oldest first.
func (s *State) DrainingTasks(job Key) iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		for _, ref := range s.drainingTasks[job] {
			if !yield(s.Tasks[ref.id]) {
				return
			}
		}
	}
}

// IsDraining reports whether a host has a Drain, and still has an active task.
func (s *State) IsDraining(host string) bool { return s.drainingCount[host] > 0 }

// VolumeIDs returns the sorted IDs of an instance's volumes, in any state. The slice belongs to the State; do not
// change or keep it.
func (s *State) VolumeIDs(slot Slot) []string { return s.slotVolumes[slot] }

// SlotsWithVolumes returns the instances that have VolumeIDs, in unspecified order. Their jobs need not exist.
func (s *State) SlotsWithVolumes() iter.Seq[Slot] { return maps.Keys(s.slotVolumes) }

// Due returns the time of the next timer. If no other event comes first, the caller
// applies a Woken event then. It returns false if there is no timer.
func (s *State) Due() (time.Time, bool) {
	if s.indexes == nil || len(s.timers) == 0 {
		return time.Time{}, false
	}
	return s.timers[0].At, true
}

// DueTasks returns the tasks with a timer that is due, in unspecified order. A timer may be outdated, so a task
// can occur twice, or have a later Task.Until or none.
func (s *State) DueTasks(now time.Time) (tasks []*Task) {
	for timer := range s.timers.Due(now) {
		if t := s.Tasks[timer.Name]; t != nil {
			tasks = append(tasks, t)
		}
	}
	return tasks
}
