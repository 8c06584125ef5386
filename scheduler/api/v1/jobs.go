package v1

import "time"

// Job is the summary of a job.
type Job struct {
	Key       string         `json:"key"` // role/environment/name
	Cluster   string         `json:"cluster,omitempty"`
	Service   bool           `json:"service"`
	Instances int            `json:"instances"` // desired number of instances
	Tasks     map[string]int `json:"tasks"`     // number of instances by the status of their newest task
	Revision  int            `json:"revision"`  // revision of the configuration, starting at 1
	Created   time.Time      `json:"created"`
	Cron      string         `json:"cron_schedule,omitempty"` // set for a cron job
	CronHeld  string         `json:"cron_held,omitempty"`     // CronPaused or CronKilled if the schedule is not in effect

	Health *JobHealth `json:"health,omitempty"`
	Stale  *Stale     `json:"stale,omitempty"` // set while the status of active tasks, and all that follows from it, may be out of date

	State       string `json:"state,omitempty"`        // one word for display, such as RUNNING, DEGRADED or FAILING
	UpdateState string `json:"update_state,omitempty"` // such as UPDATE_PAUSED, if an update is waiting, is rolling back or has failed in the last hour
	Severity    int    `json:"severity,omitempty"`     // how much attention the job needs: 0 (none), 1 (its update), 2 (pending, degraded or stale) or 3 (failing)
	Cause       string `json:"cause,omitempty"`        // explains the state by the worst instance or the last update, for display

	OlderRunning int `json:"older_running,omitempty"` // number of instances that tasks counts as PENDING, but whose old task is still RUNNING, as in an update that no host can take

	NewestRevision int `json:"newest_revision,omitempty"` // greater than revision during an update, and after one that did not succeed
}

// Jobs is a list of jobs.
type Jobs struct {
	Jobs []Job `json:"jobs"`
}

// JobStatus is the status of a job and of each of its instances.
type JobStatus struct {
	Job
	Contact string     `json:"contact,omitempty"`
	Rolling string     `json:"rolling,omitempty"` // describes the update or rolling restart in progress, if any
	Due     string     `json:"due,omitempty"`     // for a cron job, the schedule and the next scheduled time
	SLA     *SLA       `json:"sla,omitempty"`     // set for a service
	Each    []Instance `json:"each"`              // the instances, in order
	Cursor  string     `json:"cursor"`            // position in the event stream at which this status was read

	UpdateProgress *UpdateProgress `json:"update_progress,omitempty"` // set while an update is in progress
	NextRun        time.Time       `json:"next_run,omitzero"`         // the next scheduled time of a cron job, in its time zone

	RestartBudget *RestartBudget `json:"restart_budget,omitempty"` // set for a job with a restart_budget

	RestartFailure *RestartFailure `json:"restart_failure,omitempty"` // set from the early end of a restart until the job is next changed
	OtherRevisions []RevisionUse   `json:"other_revisions,omitempty"` // revisions that instances of a service run, and whose tasks differ from the job's

	RestartRemaining []int `json:"restart_remaining,omitempty"` // instances that await their turn in a rolling restart, in ascending order

	Removed []Task `json:"removed,omitempty"` // tasks that are still stopping, of instances that the job no longer has

	DNSName string `json:"dns_name,omitempty"` // set if the node serves DNS
	Warning string `json:"warning,omitempty"`  // a risk in how the job is deployed, for display

	Time time.Time `json:"time,omitzero"` // when this status was read, on the scheduler's clock
}

// UpdateProgress is how far an update or its rollback has come.
type UpdateProgress struct {
	Revision    int    `json:"revision"`
	Status      string `json:"status"` // as in Update
	RollingBack bool   `json:"rolling_back,omitempty"`
	Instances   int    `json:"instances"`         // number of instances to update, or to roll back
	Done        int    `json:"done"`              // how many of those are done
	Skipped     int    `json:"skipped,omitempty"` // number of instances that the update has skipped
}

// RestartFailure describes a rolling restart that has ended early.
type RestartFailure struct {
	At        time.Time `json:"at"`
	Message   string    `json:"message"`
	Remaining []int     `json:"remaining,omitempty"` // instances that were not restarted, in ascending order
}

// RevisionUse lists the instances that run a revision.
type RevisionUse struct {
	Revision  int   `json:"revision"`
	Instances []int `json:"instances"` // in ascending order
}

// SLA holds the availability figures of a service.
type SLA struct {
	Window float64 `json:"window"` // length of the measured period, which ends now, in seconds
	Uptime float64 `json:"uptime"` // fraction of the observed time in which instances were ready, from 0 to 1
	Start  float64 `json:"start"`  // median time from the creation of a task until it was RUNNING, in seconds; 0 if no task started
}

// Instance is the status of one instance of a job.
type Instance struct {
	Instance int    `json:"instance"`
	Wanted   string `json:"wanted"`         // desired state: "runs", "stopped" (by a user), "done" (succeeded, or no retries left), "scheduled" (before its first cron run) or "absent" (the job has instances: all, and no host is left for this one)
	Task     *Task  `json:"task,omitempty"` // the newest task, without its events

	Older *Task `json:"older,omitempty"` // an earlier task that is still active, as in an update with overlap

	Canary bool `json:"canary,omitempty"` // whether the newest task is a canary that has not been promoted

	Health *InstanceHealth `json:"health,omitempty"`
}

// Task is one attempt to run an instance.
type Task struct {
	ID        string         `json:"id"`
	Job       string         `json:"job"` // job key
	Instance  int            `json:"instance"`
	Status    string         `json:"status"`
	Since     time.Time      `json:"since"`
	Message   string         `json:"message,omitempty"` // message of the newest event
	Agent     string         `json:"agent,omitempty"`   // agent ID
	Host      string         `json:"host,omitempty"`
	Ports     map[string]int `json:"ports,omitempty"`     // by name
	Directory string         `json:"directory,omitempty"` // sandbox directory on the host
	User      string         `json:"user,omitempty"`      // user that the task runs as
	Revision  int            `json:"revision"`            // revision of the job's configuration
	Ancestor  string         `json:"ancestor,omitempty"`  // ID of the task that this one replaces
	Events    []TaskEvent    `json:"events,omitempty"`    // oldest first

	Ready *bool `json:"ready,omitempty"` // as in InstanceHealth

	StatusSince time.Time `json:"status_since,omitzero"` // when the task entered its status, if a change of readiness has moved since

	ForcedStops []string `json:"forced_stops,omitzero"` // for a KILLED task, a sentence about each process that did not exit in time
}

// TaskEvent is a status change of a task.
type TaskEvent struct {
	At      time.Time `json:"at"`
	Status  string    `json:"status"`
	Message string    `json:"message,omitempty"`
	Reason  string    `json:"reason,omitempty"` // reason code reported by Mesos
}

// Tasks is a list of tasks.
type Tasks struct {
	Tasks []Task `json:"tasks"`
}

// Scale is a request to change the number of instances. The highest-numbered instances are
// added or removed.
type Scale struct {
	Instances int `json:"instances"` // may be 0

	Force bool `json:"force,omitempty"` // remove the instances that serve, even if none of the remaining ones does
}

// Restart is a request to replace the tasks of the given instances, or of all instances if none
// is given.
type Restart struct {
	Instances []int  `json:"instances,omitempty"`
	AtOnce    int    `json:"at_once,omitempty"` // number of instances to restart at a time; the default is 1
	Reason    string `json:"reason,omitempty"`
}

// Kill is a request to stop the given instances, or the whole job if none is given. They stay
// stopped until they are restarted.
type Kill struct {
	Now       bool   `json:"now,omitempty"` // skip shutdown_delay and all other waiting, also in stops that are under way
	Instances []int  `json:"instances,omitempty"`
	Reason    string `json:"reason,omitempty"`
}

// Done is the response to a mutating request. The change has been committed to the log.
type Done struct {
	Job    string `json:"job"`             // job key
	Said   string `json:"said"`            // description of the change, for display
	Again  bool   `json:"again,omitempty"` // whether the change had already been applied by a request with the same Idempotency-Key
	Cursor string `json:"cursor"`          // position in the event stream; all consequences of the request come after it

	Warning string `json:"warning,omitempty"` // what the user should know about the change, for display

	Unchanged bool `json:"unchanged,omitempty"` // whether an update or revert found the job up to date, and created no revision
	Unproven  bool `json:"unproven,omitempty"`  // whether an update or revert replaced no task, although the tasks are not known to work

	Revision int `json:"revision,omitempty"` // the job's newest revision when the request was applied, including one that it created

	RevertsTo int   `json:"reverts_to,omitempty"` // for the dry run of a revert, the selected revision
	Diff      *Diff `json:"diff,omitempty"`       // for the dry run of a revert, what it would change
}

// Diff lists the differences between a job file and the scheduler's configuration of the job.
type Diff struct {
	Job   string   `json:"job"`
	New   bool     `json:"new"`   // whether the job does not exist yet
	Lines []string `json:"lines"` // one line per difference, which begins with the name of the field and a colon

	Warning string       `json:"warning,omitempty"` // what the user should know before updating the job, for display
	Scripts []ScriptDiff `json:"scripts,omitempty"` // the full text of the changed command lines that have several lines

	KeepsTasks bool `json:"keeps_tasks,omitempty"` // whether an update to the file replaces no task; it may still add or remove instances

	MatchesUpdate *bool `json:"matches_update,omitempty"` // whether the update in progress moves the whole job to the file's configuration; absent without an update

	Quota *QuotaChange `json:"quota,omitempty"` // absent if the job does not count toward a quota

	Version  string `json:"version,omitempty"`   // identifies what the file was compared with, for the parameter if_version
	JobsLeft *int   `json:"jobs_left,omitempty"` // for a new job, how many more jobs its role may have
}

// ScriptDiff is a change to a command line that has several lines.
type ScriptDiff struct {
	Field string `json:"field"` // as at the start of its entry in Diff.Lines
	Old   string `json:"old"`
	New   string `json:"new"`
}

// Why explains the status of a job's instances.
type Why struct {
	Job       string        `json:"job"`
	Instances []WhyInstance `json:"instances"`
	Missing   string        `json:"missing,omitempty"` // why a job with instances: all has fewer instances than there are hosts
	Rolling   string        `json:"rolling,omitempty"` // describes the update or rolling restart in progress, if any

	Size   int        `json:"size,omitempty"`   // number of instances of the job; set together with health
	Health *JobHealth `json:"health,omitempty"` // absent if the request names an instance
	Stale  *Stale     `json:"stale,omitempty"`  // as in Job

	RestartBudget *RestartBudget `json:"restart_budget,omitempty"` // set for a job with a restart_budget

	RestartFailure *RestartFailure `json:"restart_failure,omitempty"` // as in JobStatus

	Details []Cause `json:"details,omitempty"` // causes that concern the job as a whole

	Inspections      []Inspection `json:"inspections,omitempty"`       // only on request; for the listed instances, then for ready ones whose host finds a problem
	OtherInspections []Inspection `json:"other_inspections,omitempty"` // for ready instances whose host finds no problem, or could not be inspected
	HostsAsked       int          `json:"hosts_asked,omitempty"`       // number of hosts that were asked for these inspections
}

// Inspection is the explanation of a task by its host. It has either an explanation or an error.
type Inspection struct {
	Instance    int    `json:"instance"`
	Task        string `json:"task"` // ID of the instance's task or, until that starts, of its failed predecessor
	Host        string `json:"host"`
	Explanation string `json:"explanation,omitempty"` // output of "dewar why"; requires a deploy token that is not limited to roles
	Error       string `json:"error,omitempty"`

	Repeats []Repeat `json:"repeats,omitempty"` // lines of the explanation that may repeat the scheduler's causes
}

// Repeat is a line of a host's explanation that adds little or nothing for a reader who has seen its phrases, or
// its output.
type Repeat struct {
	Line    int      `json:"line"`              // counted from 0
	Phrases []string `json:"phrases,omitempty"` // what the line states
	Output  string   `json:"output,omitempty"`  // the line of the task's output that it quotes
	Rest    string   `json:"rest,omitempty"`    // the line without those; absent if nothing is left
}

// WhyInstance explains the status of one instance as a chain of causes, the most immediate
// first.
type WhyInstance struct {
	Instance int       `json:"instance"`
	Status   string    `json:"status"`
	Since    time.Time `json:"since"`
	Causes   []string  `json:"causes"`
	Vetoes   *Vetoes   `json:"vetoes,omitempty"` // set for an instance that is waiting for placement

	CrashLoop bool    `json:"crash_loop,omitempty"`
	Details   []Cause `json:"details,omitempty"` // the same causes in the same order, with codes

	// Unplaceable is what the pending task would lack even after the old task had stopped. It is set only while an
	// update keeps the old task for that reason. The vetoes then also count what that task occupies.
	Unplaceable string `json:"unplaceable,omitempty"`
}

// Vetoes summarizes why a task does not fit on the agents that have recently made offers.
type Vetoes struct {
	Agents  int      `json:"agents"` // number of agents that made offers in the last ten minutes
	Fit     int      `json:"fit"`    // how many of them have enough capacity now
	Reasons []Veto   `json:"reasons,omitempty"`
	Nearest *Nearest `json:"nearest,omitempty"`
	Yield   int      `json:"yield,omitempty"`  // number of other tasks that may be preempted to free capacity on a suitable agent
	Spared  int      `json:"spared,omitempty"` // number of further tasks that cannot be preempted now, because their instances were preempted in the last ten minutes or their job's sla_policy requires them

	// PreemptionSuspended is set if no tasks are preempted for this one, because the resources of
	// earlier victims went to another framework.
	PreemptionSuspended bool `json:"preemption_suspended,omitempty"`
}

// Veto is one reason for rejecting agents, and the number of agents to which it applies.
type Veto struct {
	Agents int    `json:"agents"`
	Reason string `json:"reason"`
	Code   string `json:"code,omitempty"` // stable
}

// Nearest is the agent that comes closest to fitting a task.
type Nearest struct {
	Agent string   `json:"agent"`
	Host  string   `json:"host"`
	Lacks []string `json:"lacks"`
}

// Refusal is the body of every response whose status is not 2xx.
type Refusal struct {
	Error string `json:"error"`           // error message
	Field string `json:"field,omitempty"` // the invalid field of the request, as a path such as jobs[0].task.processes[1].cmdline
}
