package task

import (
	"path"
	"strings"
)

// Job is a task with the settings for a scheduler, as in Aurora. dewar run ignores
// them and runs only the task.
type Job struct {
	Name            string            `json:"name" secret:"no"` // default: the task's name
	Role            string            `json:"role" secret:"no"`
	Environment     string            `json:"environment" secret:"no"`
	Cluster         string            `json:"cluster" secret:"no"`            // empty: the scheduler fills it in
	Instances       int               `json:"instances" replace:"no"`         // default 1
	Everywhere      bool              `json:"everywhere,omitempty" since:"2"` // one instance runs on each eligible host; Instances is then 1
	Service         bool              `json:"service,omitempty"`
	Tier            Tier              `json:"tier,omitempty" since:"2"`
	Priority        int               `json:"priority,omitempty" since:"2"` // compared with jobs of the same role and tier
	Contact         string            `json:"contact,omitempty" secret:"no" replace:"no"`
	Metadata        map[string]string `json:"metadata,omitempty" since:"3" secret:"no"` // published as labels of the Mesos tasks
	Constraints     map[string]string `json:"constraints,omitempty" secret:"no"`        // by attribute of the agents; each value is an AttributeConstraint
	Placement       Placement         `json:"placement"`
	MaxTaskFailures int               `json:"max_task_failures"` // of one instance, for a job that is not a service; default 1; -1: no limit
	PartitionPolicy PartitionPolicy   `json:"partition_policy"`
	Update          *UpdateConfig     `json:"update_config,omitempty" since:"2" replace:"no" aurora:"keep"` // nil: DefaultUpdateConfig
	CronSchedule    string            `json:"cron_schedule,omitempty" since:"2" secret:"no"`                // in crontab(5) syntax; empty: run immediately
	CronTimezone    string            `json:"cron_timezone,omitempty" since:"2" secret:"no"`                // time zone of CronSchedule; empty: UTC
	CronCollision   Collision         `json:"cron_collision_policy,omitempty" since:"2"`
	Misfire         Misfire           `json:"misfire,omitempty" since:"2"`
	SLA             *SLAPolicy        `json:"sla_policy,omitempty" since:"2" replace:"no"`                     // nil: DefaultSLAPolicy
	ShutdownDelay   Duration          `json:"shutdown_delay,omitempty" since:"3" aurora:"keep"`                // between leaving service discovery and the stop signal
	RestartBudget   *RestartBudget    `json:"restart_budget,omitempty" since:"3" aurora:"keep"`                // nil: no limit
	RescheduleAfter Duration          `json:"reschedule_after,omitempty" since:"3" replace:"no" aurora:"keep"` // time in a crash loop after which an instance moves; 0: never
	Compatibility   Compatibility     `json:"compatibility,omitempty" since:"3" secret:"no" replace:"no"`      // a change applies to later tasks
	Task            Task              `json:"task"`

	// Omitted is set by package file, and is not stored. It has the paths of the fields whose default has
	// changed in 0.16 or later, and whether the file omits each. Those that it omits have the
	// old default here, which a scheduler replaces.
	Omitted map[string]bool `json:"-" secret:"no"`

	// EnvFileNames is set by package file, and is not encoded. It has the names of the variables that
	// were read from an env_file, or is nil if they are unknown; see Redaction.
	EnvFileNames []string `json:"-" secret:"no"`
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

// Key identifies the job: cluster/role/environment/name, without the cluster if it is empty.
func (j *Job) Key() string {
	return strings.TrimPrefix(j.Cluster+"/"+j.Role+"/"+j.Environment+"/"+j.Name, "/")
}

// Validate returns the problems that make a job invalid, including those of its task.
func (j *Job) Validate() Problems {
	v := &validator{}
	checkKeyPart := func(field, value string) {
		if value == "" || strings.Map(sanitizeIDRune, value) != value { // Aurora's rule
			v.add(Path{field}, "invalid job %s %s: use letters, digits, dot, dash and underscore", field, Quote(value))
		}
	}
	if j.Name != "" || len(j.Task.Processes) > 0 { // a task without processes is reported on its own
		checkKeyPart("name", j.Name)
	}
	checkKeyPart("role", j.Role)
	checkKeyPart("environment", j.Environment)
	if j.Cluster != "" {
		checkKeyPart("cluster", j.Cluster)
	}
	if j.Instances < 1 {
		v.add(Path{"instances"}, "instances must be positive, not %d", j.Instances)
	}
	v.scheduling(j)
	for _, p := range j.Task.Validate() {
		v.problems = append(v.problems, Problem{Path{"task"}.With(p.Path...), p.Sentence})
	}
	return v.problems
}

// MaxInstances is the maximum number of instances of a job.
const MaxInstances = 10000

// ValidateForScheduler returns the additional problems for which a scheduler rejects a valid job. The
// job's task can still be run on a single host.
func (j *Job) ValidateForScheduler() Problems {
	v := &validator{}
	if j.Instances > MaxInstances {
		v.add(Path{"instances"}, "too many instances: %d (limit %d)", j.Instances, MaxInstances)
	}
	if r := j.Task.Limits(); r.CPU == 0 || r.RAM == 0 {
		v.add(Path{"task", "resources"}, "job %s/%s/%s must set resources.cpu and resources.ram, because an agent allocates only what a task requests (example: resources: {cpu: 0.5, ram: 128MB})", j.Role, j.Environment, j.Name)
	}
	v.jobLimits(j)
	v.resourceLimits(&j.Task)
	v.artifactDigests(j)
	v.agentCwd(Path{"task", "cwd"}, j.Task.Cwd)
	for i, p := range j.Task.Processes {
		v.agentCwd(Path{"task", "processes", i, "cwd"}, p.Cwd)
	}
	return v.problems
}

func (v *validator) agentCwd(at Path, cwd string) {
	if cwd != "" && !path.IsAbs(cwd) && !startsWithSandbox(cwd) {
		v.add(at, "cwd %s is relative to this file, which does not exist on an agent: use an absolute path, or start it with {{task.sandbox}} for a directory in the sandbox", Quote(cwd))
	}
}
