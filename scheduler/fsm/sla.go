package fsm

import "github.com/dewarhq/dewar/task"

// drainOverlaps reports whether the job asks drains to start replacements first.
func (j *Job) drainOverlaps() bool {
	c := j.PolicyConfig().Job.Update
	return c != nil && c.Overlap
}

// PolicyConfig returns the configuration whose sla_policy and overlap apply to all tasks of a
// job. A task's own configuration may be older, because an update that changes only these
// settings replaces no task. As in Aurora, the settings of an update apply from its start until
// it rolls back.
func (j *Job) PolicyConfig() *Config {
	if u := j.Update; u != nil && !u.IsRollingBack() {
		return j.Configs[u.Revision]
	}
	return j.Configs[j.Revision]
}

// SLAPolicy returns the sla_policy of a job, or the default.
func (j *Job) SLAPolicy() task.SLAPolicy {
	if p := j.PolicyConfig().Job.SLA; p != nil {
		return *p
	}
	return task.DefaultSLAPolicy()
}

// HasExplicitSLA reports whether a job specifies an sla_policy.
func (j *Job) HasExplicitSLA() bool { return j.PolicyConfig().Job.SLA != nil }
