package task

import "slices"

// Task is a small graph of processes that are started and stopped together. Its field names and
// defaults are Aurora's; docs/ describes where the meaning differs.
type Task struct {
	Name             string         `json:"name" secret:"no"`
	Processes        []Process      `json:"processes"`
	Constraints      []Constraint   `json:"constraints,omitempty"`
	Resources        *Resources     `json:"resources,omitempty"` // as written; Limits adds the defaults
	MaxFailures      int            `json:"max_failures"`        // the task fails when this many processes have failed; 0: no limit
	MaxConcurrency   int            `json:"max_concurrency"`     // processes of the current plan that run at the same time; 0: unlimited
	FinalizationWait Duration       `json:"finalization_wait"`   // the total time for CLEANING and FINALIZING
	NoNewPrivs       bool           `json:"no_new_privs"`
	Isolation        *Isolation     `json:"isolation,omitempty"`        // nil: no isolation beyond cgroups
	User             string         `json:"user,omitempty" secret:"no"` // empty: the user who starts the task
	OOM              OOM            `json:"oom,omitempty"`
	DiskAction       DiskAction     `json:"disk_action,omitempty"`
	KeepLogs         []string       `json:"keep_logs,omitempty" since:"6" secret:"no"` // see Launch.TrimsLogs
	Check            *Check         `json:"check,omitempty"`                           // the task-level check: Aurora's health_check_config
	Lifecycle        *Lifecycle     `json:"lifecycle,omitempty"`
	Announce         *Announce      `json:"announce,omitempty"`
	Notify           *Notify        `json:"notify,omitempty" since:"2"`
	Ports            map[string]int `json:"ports,omitempty" since:"3"`   // fixed numbers of named ports; the others are allocated at launch
	Publish          map[string]int `json:"publish,omitempty" since:"2"` // maps the name or number of a host port to a port in the private network
	Storage          []Storage      `json:"storage,omitempty" since:"3"`
	Artifacts        []Artifact     `json:"artifacts,omitempty" since:"3"` // installed in this order, before Files
	Files            []File         `json:"files,omitempty" since:"3"`
	AllowUsers       []string       `json:"allow_users,omitempty" since:"12" secret:"no"` // further accounts that may reach the sandbox and the volumes
	Behaviors        []Behavior     `json:"behaviors,omitempty" since:"12" secret:"no"`
	Attributes
}

// HasSecrets reports whether a process of the task reads a secret.
func (t *Task) HasSecrets() bool {
	return slices.ContainsFunc(t.Processes, func(p Process) bool { return len(p.Secrets)+len(p.SecretFiles) > 0 })
}

// Process is one node of a task's graph. Each execution of it is a run; runs are
// numbered from 0.
type Process struct {
	Name         string            `json:"name" secret:"no"`
	Cmdline      string            `json:"cmdline,omitempty" secret:"no"` // run by /bin/bash -c; exactly one of Cmdline and Argv
	Argv         []string          `json:"argv,omitempty" secret:"no"`    // executed without a shell
	MaxFailures  int               `json:"max_failures"`                  // the process fails permanently after this many failed runs; 0: never
	Daemon       bool              `json:"daemon,omitempty"`
	Ephemeral    bool              `json:"ephemeral,omitempty"`
	Final        bool              `json:"final,omitempty"`
	MinDuration  Duration          `json:"min_duration"`                 // the minimum time between the end of a run and the next start
	StayUp       bool              `json:"stay_up,omitempty" since:"12"` // a daemon that exits with status 0 within a second is not up
	Backoff      *Backoff          `json:"backoff,omitempty"`
	Logger       Logger            `json:"logger"`
	Stderr       Stderr            `json:"stderr,omitzero" since:"2"`
	MaxRuntime   Duration          `json:"max_runtime,omitempty" since:"2"` // a run that lasts longer is stopped and counts as failed; 0: no limit
	Env          map[string]string `json:"env,omitempty" secret:"value"`
	Secrets      map[string]string `json:"secrets,omitempty" since:"2" secret:"no"`      // maps variable names to the files that hold their values
	SecretFiles  map[string]string `json:"secret_files,omitempty" since:"2" secret:"no"` // like Secrets, but each variable is set to the path of an in-memory copy
	User         string            `json:"user,omitempty" secret:"no"`                   // empty: the task's
	Resources    *Resources        `json:"resources,omitempty"`
	After        []Edge            `json:"after,omitempty"`
	ReadyTimeout Duration          `json:"ready_timeout"`
	StopSignal   Signal            `json:"stop_signal"`
	StopTo       StopTo            `json:"stop_to"`
	StopTimeout  Duration          `json:"stop_timeout"`
	Leave        bool              `json:"leave,omitempty"`          // daemons that a run leaves behind may outlive the run, but not the task
	PID1         bool              `json:"pid1,omitempty" since:"3"` // the command is the init of its pid namespace
	Checks       []Check           `json:"checks,omitempty"`
	PreStop      *PreStop          `json:"pre_stop,omitempty"`
	Attributes
}

// Constraint orders processes: each starts after the previous one has reached SUCCESS.
type Constraint struct {
	Order []string `json:"order" secret:"no"`
}

// Edge delays the start of the process that contains it.
type Edge struct {
	Process string `json:"process" secret:"no"`
	When    When   `json:"when"`
	OnLost  OnLost `json:"on_lost,omitempty"` // only for WhenReady and WhenHealthy
}

// When is the condition on the predecessor that satisfies an edge.
type When string

const (
	WhenStarted When = "started" // the predecessor has been started
	WhenReady   When = "ready"   // it has sent READY=1 to $NOTIFY_SOCKET
	WhenHealthy When = "healthy" // all checks of its current run have passed
	WhenSuccess When = "success" // it has finished with SUCCESS; the default
	WhenExit    When = "exit"    // it has finished or failed permanently
)

// StopTo specifies which processes receive the stop signal.
type StopTo string

const (
	StopGroup StopTo = "group" // every process of the run
	StopMain  StopTo = "main"  // only the process that was started
)

// Backoff doubles the time between two runs after each failed run.
type Backoff struct {
	Max   Duration `json:"max"`   // the maximum delay between runs
	Reset Duration `json:"reset"` // a run of at least this length resets the delay to min_duration
}

// Stderr specifies which log receives the stderr of a process.
type Stderr string

const (
	StderrOwn      Stderr = "own"    // a separate log; the default
	StderrToStdout Stderr = "stdout" // the stdout log, interleaved in write order
)

// IsZero leaves the default out of JSON.
func (s Stderr) IsZero() bool { return s == "" || s == StderrOwn }

// Logger specifies where a process's stdout and stderr go.
type Logger struct {
	Destination Destination `json:"destination"`
	Mode        LogMode     `json:"mode"`
	Rotate      Rotate      `json:"rotate"`
}

// Destination specifies where logs are written.
type Destination string

const (
	ToFile    Destination = "file"
	ToConsole Destination = "console"
	ToBoth    Destination = "both"
	ToNone    Destination = "none"
)

// LogMode specifies whether log files are rotated.
type LogMode string

const (
	LogStandard LogMode = "standard" // no limit, unless Launch.TrimsLogs
	LogRotate   LogMode = "rotate"   // the shim writes and rotates the file
)

// Rotate limits the logs of one stream of one run to 1+Backups files of LogSize bytes
// each.
type Rotate struct {
	LogSize Size `json:"log_size"`
	Backups int  `json:"backups"`
}

// Launch is a task as it was launched, with every template bound and every default
// filled in. It is the content of task.json and everything that a supervisor needs to
// know.
type Launch struct {
	Version    int               `json:"version"` // of this format: 1 to 3
	ID         string            `json:"id"`
	KnownAs    string            `json:"known_as,omitempty"` // the scheduler's name for the task if that is not a valid id
	Job        JobKey            `json:"job,omitzero"`       // the job of which it is an instance, if Dewar's scheduler started it
	Task       Task              `json:"task"`
	Ports      map[string]int    `json:"ports,omitempty"`
	Bindings   map[string]string `json:"bindings,omitempty"`
	Instance   int               `json:"instance"`
	Hostname   string            `json:"hostname"`
	Owner      string            `json:"owner"`              // name of the user who launched it
	User       string            `json:"user"`               // name of the user that processes run as, unless they set another
	BaseEnv    map[string]string `json:"base_env,omitempty"` // the caller's environment, with --preserve-env, or a framework's own variables
	Path       string            `json:"path,omitempty"`     // PATH of the processes; empty in files of older versions, which lack lang and tz too
	Lang       string            `json:"lang,omitempty"`     // the caller's LANG and TZ, which the processes also get
	TZ         string            `json:"tz,omitempty"`
	Launched   int64             `json:"launched"`       // wall clock, nanoseconds since 1970
	Sync       bool              `json:"sync,omitempty"` // fsync every journal record
	SourceFile string            `json:"source_file,omitempty"`
	SourceDir  string            `json:"source_dir,omitempty"` // absolute path of SourceFile's directory, or the caller's working directory if there is no file
	Groups     CgroupMode        `json:"groups,omitempty"`
	GroupsWhy  string            `json:"groups_why,omitempty"` // for CgroupsNone: the reason, as the end of a sentence
	Images     map[string]Image  `json:"images,omitempty"`     // keyed by the image names in the task

	// RestartBudgetTimeout is copied from the task's Assignment.
	RestartBudgetTimeout Duration `json:"restart_budget_timeout,omitempty" since:"3"`

	// Address is the agent's IP address, if the task is likely to listen on it instead of on
	// localhost. Checks try both.
	Address string `json:"address,omitempty"`

	// Sandbox is the value that "dewar run" has given to SandboxVariable, or "" if the task did not
	// require one. A one-off command replaces this path with its own sandbox.
	Sandbox string `json:"sandbox,omitempty"`

	// StrictStorage makes the task fail if the link to a volume in its sandbox is replaced. A task
	// that an earlier release has launched lacks it, and only gets a warning.
	StrictStorage bool `json:"strict_storage,omitempty"`

	// Service is true if the task runs until it is stopped. A task that an earlier release has
	// launched lacks it, and keeps all of its logs.
	Service bool `json:"service,omitempty"`

	// ShortTmpDir allows a TMPDIR other than the real path of the sandbox's .tmp. A task that an
	// earlier release has launched lacks it, and keeps its path.
	ShortTmpDir bool `json:"short_tmpdir,omitempty"`

	// Private closes the task's directory and volumes to accounts that it does not name. It also keeps the
	// caller's session keyring from a process of another user, and from the whole task if
	// it is detached. A task that an earlier release has launched lacks it.
	Private bool `json:"private,omitempty"`

	// VerifyAgent makes the executor verify a Mesos agent that requires client certificates, even if the
	// agent's settings do not request that. A task that an earlier release has launched lacks it.
	VerifyAgent bool `json:"verify_agent,omitempty"`

	// AllowedUIDs are the IDs that Task.AllowUsers had at the launch.
	AllowedUIDs []int `json:"allowed_uids,omitempty"`

	// OneOff makes a run whose result is lost count as failed, and a stop for a shutdown final, so that
	// the command is not repeated.
	OneOff bool `json:"one_off,omitempty"`

	// VolumesOf is the name of the task whose volumes a one-off task uses; see VolumeOwner.
	VolumesOf string `json:"volumes_of,omitempty"`

	// MappedUser is the "uid:gid" in the task's images that represents User, if its storage has decided
	// that. The default is the user of the task's image, or else of the first process's.
	MappedUser string `json:"mapped_user,omitempty"`

	// BoundFromFiles names the Bindings that came from a file, and not from the command line. It is only
	// for display. A task that an earlier release has launched lacks it.
	BoundFromFiles []string `json:"bound_from_files,omitempty"`

	// SpecifiedPorts names the Ports whose numbers came from the command line.
	SpecifiedPorts []string `json:"specified_ports,omitempty"`

	// EnvFileNames lists the variables that were read from an env_file, or is nil if that is unknown; see
	// Redaction.
	EnvFileNames []string `json:"env_file_names,omitzero"`

	// DirectoryDigests identifies the names, modes and contents in each local directory that was shipped, by
	// index in Task.Artifacts. Unlike the artifact's SHA256, it does not depend on modification times. A task
	// that an earlier release has launched lacks it.
	DirectoryDigests map[int]string `json:"directory_digests,omitempty"`

	// SecretsDir is the absolute path of the secrets directory at the launch, if the task has secrets and
	// runs outside Mesos. It is searched for those that are missing in the supervisor's own directory.
	SecretsDir string `json:"secrets_dir,omitempty"`

	// GroupsCause is the kind of GroupsWhy. A task that an earlier release has launched lacks it.
	GroupsCause NoCgroupsCause `json:"groups_cause,omitempty"`
}

// NoCgroupsCause is why a task has CgroupsNone. It is empty for the causes on which no rule depends.
type NoCgroupsCause string

const (
	NoCgroupsRequested   NoCgroupsCause = "requested"     // the task was started with --isolation=none
	NoCgroupsInMesosLeaf NoCgroupsCause = "in_mesos_leaf" // the Mesos agent allows none inside its containers
)

// CgroupMode specifies whether a task's processes run in their own cgroups.
type CgroupMode string

const (
	CgroupsAuto      CgroupMode = ""       // use cgroups if they can be created
	CgroupsNone      CgroupMode = "none"   // limits are not enforced, and the kernel cannot confirm that all processes have exited
	CgroupsNested    CgroupMode = "cgroup" // below the cgroup of the program that starts the task
	CgroupsExclusive CgroupMode = "scope"  // like CgroupsNested, and that cgroup contains only Dewar's processes
)
