package task

import (
	"path"
	"strings"
)

// Job is a task with the settings for a scheduler, as in Aurora. dewar run ignores
// them and runs only the task.
type Job struct {
	Name            string            `json:"name"` // default: the task's name
	Role            string            `json:"role"`
	Environment     string            `json:"environment"`
	Cluster         string            `json:"cluster"`
	Instances       int               `json:"instances"`                      // default 1
	Everywhere      bool              `json:"everywhere,omitempty" since:"2"` // one instance runs on each machine that fits; then Instances is 1
	Service         bool              `json:"service,omitempty"`
	Tier            Tier              `json:"tier,omitempty" since:"2"`
	Priority        int               `json:"priority,omitempty" since:"2"` // compared with jobs of the same role and tier
	Contact         string            `json:"contact,omitempty"`
	Constraints     map[string]string `json:"constraints,omitempty"` // by attribute of the agents; each value is a Demand
	Placement       Placement         `json:"placement"`
	MaxTaskFailures int               `json:"max_task_failures"` // of one instance, for a job that is not a service; default 1; -1: no limit
	PartitionPolicy PartitionPolicy   `json:"partition_policy"`
	Update          *UpdateConfig     `json:"update_config,omitempty" since:"2"` // nil: DefaultUpdateConfig
	CronSchedule    string            `json:"cron_schedule,omitempty" since:"2"` // when the instances run, as in crontab(5); empty: at once
	CronTimezone    string            `json:"cron_timezone,omitempty" since:"2"` // whose clock that is; empty: UTC
	CronCollision   Collision         `json:"cron_collision_policy,omitempty" since:"2"`
	Misfire         Misfire           `json:"misfire,omitempty" since:"2"`
	SLA             *SLAPolicy        `json:"sla_policy,omitempty" since:"2"` // nil: DefaultSLAPolicy
	Task            Task              `json:"task"`
}

// DefaultJob returns a job with every default set, except Name.
func DefaultJob() Job {
	return Job{
		Instances:       1,
		Placement:       Spread,
		MaxTaskFailures: 1,
		PartitionPolicy: PartitionPolicy{Reschedule: true, Keep: KeepReplacement},
		Task:            DefaultTask(),
	}
}

// Key identifies the job: cluster/role/environment/name.
func (j *Job) Key() string {
	return j.Cluster + "/" + j.Role + "/" + j.Environment + "/" + j.Name
}

// Validate returns all problems for which a job is refused, including those of its
// task.
func (j *Job) Validate() Problems {
	v := &validation{}
	word := func(field, value string) {
		if value == "" || strings.Map(idLetter, value) != value { // Aurora's rule
			v.add(Path{field}, "the job's %s is %s: use letters, digits, dot, dash and underscore", field, Quote(value))
		}
	}
	if j.Name != "" || len(j.Task.Processes) > 0 { // a task without processes is reported on its own
		word("name", j.Name)
	}
	word("role", j.Role)
	word("environment", j.Environment)
	word("cluster", j.Cluster)
	if j.Instances < 1 {
		v.add(Path{"instances"}, "instances is %d: it must be positive", j.Instances)
	}
	v.scheduling(j)
	for _, p := range j.Task.Validate() {
		v.found = append(v.found, Problem{Path{"task"}.With(p.Path...), p.Sentence})
	}
	return v.found
}

// MostInstances is the greatest number of instances of a job.
const MostInstances = 10000

// Placeable returns the further problems for which a scheduler refuses a valid job.
// One machine can still run its task.
func (j *Job) Placeable() Problems {
	v := &validation{}
	if j.Instances > MostInstances {
		v.add(Path{"instances"}, "instances is %d: a job may have %d", j.Instances, MostInstances)
	}
	if r := j.Task.Limits(); r.CPU == 0 || r.RAM == 0 {
		v.add(Path{"task", "resources"}, "resources of %s/%s/%s has no cpu or no ram, and an agent gives a task only what it asks for: write resources: {cpu: 0.5, ram: 128MB}", j.Role, j.Environment, j.Name)
	}
	v.cwdOfAgent(Path{"task", "cwd"}, j.Task.Cwd)
	for i, p := range j.Task.Processes {
		v.cwdOfAgent(Path{"task", "processes", i, "cwd"}, p.Cwd)
	}
	return v.found
}

func (v *validation) cwdOfAgent(at Path, cwd string) {
	if cwd != "" && !path.IsAbs(cwd) {
		v.add(at, "cwd is %s, relative to this file, which an agent does not have: write an absolute path, or take it away for the sandbox", Quote(cwd))
	}
}
