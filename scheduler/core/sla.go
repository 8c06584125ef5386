package core

import "github.com/dewarhq/dewar/task"

// drainOverlaps reports whether the job asks drains to start replacements first.
func (j *Job) drainOverlaps() bool {
	c := j.policyConfig().Job.Update
	return c != nil && c.Overlap
}

// policyConfig returns the configuration whose sla_policy and overlap apply to all tasks of a
// job. A task's own configuration may be older, because an update that changes only these
// settings replaces no task. As in Aurora, the settings of an update apply from its start until
// it rolls back.
func (j *Job) policyConfig() *Config {
	if u := j.Update; u != nil && !u.IsRollingBack() {
		return j.Configs[u.Revision]
	}
	return j.Configs[j.Revision]
}

// sla returns the sla_policy of a job, or the default.
func (j *Job) sla() task.SLAPolicy {
	if p := j.policyConfig().Job.SLA; p != nil {
		return *p
	}
	return task.DefaultSLAPolicy()
}

// hasExplicitSLA reports whether a job specifies an sla_policy.
func (j *Job) hasExplicitSLA() bool { return j.policyConfig().Job.SLA != nil }

// drainsFreely reports whether drains ignore the default policy, because the job's instances cannot move.
func (j *Job) drainsFreely() bool { return j.runsEverywhere() && !j.hasExplicitSLA() }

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
