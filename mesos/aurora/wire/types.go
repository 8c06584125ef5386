package wire

// JobKey names a job within a cluster.
type JobKey struct {
	Role        string `thrift:"1"`
	Environment string `thrift:"2"`
	Name        string `thrift:"3"`
}

func (k JobKey) String() string { return k.Role + "/" + k.Environment + "/" + k.Name }

// JobConfiguration is the definition of a job.
type JobConfiguration struct {
	Key                 JobKey     `thrift:"9"`
	Owner               Identity   `thrift:"7"`
	CronSchedule        string     `thrift:"4,optional"`
	CronCollisionPolicy Collision  `thrift:"5"`
	TaskConfig          TaskConfig `thrift:"6"`
	InstanceCount       int        `thrift:"8"`
}

// ScheduledTask is a task with its history.
type ScheduledTask struct {
	AssignedTask     AssignedTask `thrift:"1"`
	Status           Status       `thrift:"2"`
	FailureCount     int          `thrift:"3"`
	TaskEvents       []TaskEvent  `thrift:"4"`
	AncestorID       string       `thrift:"5,optional"`
	TimesPartitioned int          `thrift:"6"`
}

// TaskEvent is a change of a task's status.
type TaskEvent struct {
	Timestamp int64  `thrift:"1"` // milliseconds since 1970
	Status    Status `thrift:"2"`
	Message   string `thrift:"3,optional"`
}

// AssignedTask is what Aurora's scheduler passes to an executor, as the data of a TaskInfo.
type AssignedTask struct {
	TaskID        string         `thrift:"1"`
	SlaveID       string         `thrift:"2,optional"`
	SlaveHost     string         `thrift:"3,optional"`
	Task          TaskConfig     `thrift:"4"`
	AssignedPorts map[string]int `thrift:"5"`
	InstanceID    int            `thrift:"6"`
}

// TaskConfig is what the instances of one version of a job have in common.
type TaskConfig struct {
	IsService        bool              `thrift:"7"`
	Priority         int               `thrift:"11"`
	MaxTaskFailures  int               `thrift:"13"`
	Owner            Identity          `thrift:"17"`
	Production       bool              `thrift:"18"`
	Constraints      []Constraint      `thrift:"20,set"`
	TaskLinks        map[string]string `thrift:"22,optional"`
	ContactEmail     string            `thrift:"23,optional"`
	ExecutorConfig   ExecutorConfig    `thrift:"25,optional"`
	Metadata         []Metadata        `thrift:"27,set"`
	Job              JobKey            `thrift:"28"`
	Container        Container         `thrift:"29,optional"`
	Tier             string            `thrift:"30,optional"`
	Resources        Resources         `thrift:"32,set"`
	MesosFetcherURIs []FetcherURI      `thrift:"33,set"`
	PartitionPolicy  *PartitionPolicy  `thrift:"34"`
	SLAPolicy        SLAPolicy         `thrift:"35,optional"`
}

// Identity is the user who submitted a job.
type Identity struct {
	User string `thrift:"2"`
}

// Thermos is the name of the executor whose tasks are translated.
const Thermos = "AuroraExecutor"

// ExecutorConfig names the executor and holds its data; for Thermos, the job as JSON.
type ExecutorConfig struct {
	Name string `thrift:"1"`
	Data string `thrift:"2" secret:"json"`
}

// Metadata is a key-value annotation set by a client.
type Metadata struct {
	Key   string `thrift:"1"`
	Value string `thrift:"2"`
}

// FetcherURI is a URI that Mesos downloads before a task starts.
type FetcherURI struct {
	Value   string `thrift:"1"`
	Extract *bool  `thrift:"2"`
	Cache   *bool  `thrift:"3"` // ignored, because there is no checksum
}

// Resource is a union: exactly one field is set.
type Resource struct {
	NumCPUs   *float64 `thrift:"1"`
	RAMMB     *int64   `thrift:"2"`
	DiskMB    *int64   `thrift:"3"`
	NamedPort string   `thrift:"4,optional"`
	NumGPUs   *int64   `thrift:"5"`
}

// Resources lists the resources of a task or a quota.
type Resources []Resource

// Constraint is a job's value or limit constraint on an agent attribute.
type Constraint struct {
	Name       string `thrift:"1"`
	Constraint struct {
		Value *ValueConstraint `thrift:"1"`
		Limit *LimitConstraint `thrift:"2"`
	} `thrift:"2"`
}

// ValueConstraint is "a,b" or "!a,b".
type ValueConstraint struct {
	Negated bool     `thrift:"1"`
	Values  []string `thrift:"2,set"`
}

// LimitConstraint is "limit:2".
type LimitConstraint struct {
	Limit int `thrift:"1"`
}

// PartitionPolicy specifies whether and when an unreachable task is replaced.
type PartitionPolicy struct {
	Reschedule bool  `thrift:"1"`
	DelaySecs  int64 `thrift:"2"`
}

// SLAPolicy is a job's sla_policy. At most one field is set.
type SLAPolicy struct {
	PercentageSLAPolicy struct {
		Percentage   float64 `thrift:"1"`
		DurationSecs int64   `thrift:"2"`
	} `thrift:"1,optional"`
	CountSLAPolicy struct {
		Count        int64 `thrift:"1"`
		DurationSecs int64 `thrift:"2"`
	} `thrift:"2,optional"`
	CoordinatorSLAPolicy struct {
		CoordinatorURL string `thrift:"1" secret:"webhook"`
		StatusKey      string `thrift:"2"`
	} `thrift:"3,optional"`
}

// Container is a union: at most one field is set.
type Container struct {
	Mesos  *MesosContainer  `thrift:"1"`
	Docker *DockerContainer `thrift:"2"`
}

// MesosContainer is a container that the Mesos agent creates itself.
type MesosContainer struct {
	Image struct {
		Docker struct {
			Name string `thrift:"1" secret:"image"`
			Tag  string `thrift:"2"`
		} `thrift:"1,optional"`
		Appc struct {
			Name    string `thrift:"1"`
			ImageID string `thrift:"2"`
		} `thrift:"2,optional"`
	} `thrift:"1,optional"`
	Volumes []Volume `thrift:"2"`
}

// Volume mounts a host path in a container.
type Volume struct {
	ContainerPath string `thrift:"1"`
	HostPath      string `thrift:"2"`
	Mode          Mode   `thrift:"3"`
}

// DockerContainer is a container that Docker creates.
type DockerContainer struct {
	Image      string `thrift:"1" secret:"image"`
	Parameters []struct {
		Name  string `thrift:"1"`
		Value string `thrift:"2"`
	} `thrift:"2"`
}
