package file

import (
	"math"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// document is a file that does not consist of a task alone.
type document struct {
	Task  *task.Task
	Tasks []task.Task
	Jobs  []job
}

// job holds the fields that Aurora has in a job and Dewar has in its task.
type job struct {
	task.Job
	check     *task.Check
	lifecycle *task.Lifecycle
	announce  *task.Announce
	container container

	production bool
}

var documents = structure[document]{
	name:  "a file",
	doc:   "A file that holds one task, several tasks, or jobs.",
	empty: zero[document],
	rows: []row[document]{
		field("task", optional(taskKind), func(f *document) **task.Task { return &f.Task }, "The one task of the file."),
		field("tasks", listOf(taskKind), func(f *document) *[]task.Task { return &f.Tasks }, "Several tasks; dewar run --task NAME picks one."),
		field("jobs", listOf(jobs.kind()), func(f *document) *[]job { return &f.Jobs }, "Several jobs, as in Aurora; dewar run --task NAME picks one."),
	},
}

var jobs = structure[job]{
	name:  "a job",
	doc:   "A task with the settings by which a scheduler runs it.",
	empty: func() job { return job{Job: task.DefaultJob()} },
	rows: append([]row[job]{
		field("name", text, func(j *job) *string { return &j.Name }, "Name of the job. Default: the task's name."),
		field("role", text, func(j *job) *string { return &j.Role }, "Owner of the job, and the user its processes run as.").must(),
		field("environment", text, func(j *job) *string { return &j.Environment }, "What the job is for, such as prod, devel, test or staging.").must(),
		field("cluster", text, func(j *job) *string { return &j.Cluster }, "Name of the cluster that runs it.").must(),
		field("instances", copies, func(j *job) *int { return &j.Instances }, "How many copies of the task run. all: one on each machine that meets the constraints, also on those that come later."),
		field("everywhere", boolean, func(j *job) *bool { return &j.Everywhere }, "true is the same as instances: all."),
		field("service", boolean, func(j *job) *bool { return &j.Service }, "A copy that ends, however it ends, is replaced."),
		field("contact", text, func(j *job) *string { return &j.Contact }, "Mail address of the job's owners."),
		field("constraints", mapOf(text), func(j *job) *map[string]string { return &j.Constraints },
			"What is asked of the agents' attributes, such as host or rack. limit:2: no more than two copies where it has one value. a,b: it is one of these. !a,b: it is none of these."),
		field("placement", choice(task.Placements), func(j *job) *task.Placement { return &j.Placement }, "Copies are spread over hosts and racks, or packed where least room is left over."),
		field("max_task_failures", signed(-1, math.MaxInt32), func(j *job) *int { return &j.MaxTaskFailures }, "A copy that has failed so often is not replaced. -1: it always is. Of a service it always is."),
		field("partition_policy", partitionPolicies.kind(), func(j *job) *task.PartitionPolicy { return &j.PartitionPolicy }, "What happens to a copy that cannot be reached but may still be running."),
		field("update_config", optional(updateConfig), func(j *job) **task.UpdateConfig { return &j.Update }, "How the copies of a service are brought to another version."),
		field("sla_policy", optional(slaPolicies.kind()), func(j *job) **task.SLAPolicy { return &j.SLA }, "How many copies of a service go on serving while a machine is drained. Default: 95 of 100, but one may always be down."),
		field("task", taskKind, func(j *job) *task.Task { return &j.Task }, "What each copy runs.").must(),
		field("health_check_config", optional(healthCheckConfig), func(j *job) **task.Check { return &j.check }, "The check of each copy's task, in Aurora's words."),
		field("lifecycle", optional(lifecycles.kind()), func(j *job) **task.Lifecycle { return &j.lifecycle }, "The calls that each copy's task gets before its processes get signals."),
		field("announce", optional(announcements.kind()), func(j *job) **task.Announce { return &j.announce }, "Each copy's task is found in ZooKeeper."),
		field("container", containers.kind(), func(j *job) *container { return &j.container }, "The image and the volumes of each copy's task, in Aurora's words."),
	}, slices.Concat(cronFields, tierFields)...),
	later: []string{"enable_hooks", "executor_config", "metadata", "task_links"},
}

var partitionPolicies = structure[task.PartitionPolicy]{
	name:  "a partition policy",
	doc:   "What happens to a copy that cannot be reached but may still be running.",
	empty: func() task.PartitionPolicy { return task.DefaultJob().PartitionPolicy },
	rows: []row[task.PartitionPolicy]{
		field("reschedule", boolean, func(p *task.PartitionPolicy) *bool { return &p.Reschedule }, "It is replaced. false: it is waited for."),
		field("delay_secs", duration, func(p *task.PartitionPolicy) *task.Duration { return &p.Delay }, "It is replaced after so long."),
		field("keep", choice(task.Keeps), func(p *task.PartitionPolicy) *task.Keep { return &p.Keep },
			"Which copy is kept when one comes back after it was replaced; the other is killed. replacement: the replacement if it runs by then. original: the one that has come back."),
	},
}

var taskKind = tasks.kind()

var tasks = structure[task.Task]{
	name:  "a task",
	doc:   "A small graph of processes that live and end together.",
	empty: task.DefaultTask,
	rows: withAttributes(func(t *task.Task) *task.Attributes { return &t.Attributes },
		field("name", text, func(t *task.Task) *string { return &t.Name }, "Name of the task, usable as a file name. Default: the first process' name."),
		field("processes", listOf(processKind), func(t *task.Task) *[]task.Process { return &t.Processes }, "The processes. Among those that may start, the order here decides.").must(),
		field("constraints", listOf(constraints.kind()), func(t *task.Task) *[]task.Constraint { return &t.Constraints }, "Orders among the processes."),
		field("resources", optional(resources.kind()), func(t *task.Task) **task.Resources { return &t.Resources }, "What the task may use."),
		field("max_failures", integer(0), func(t *task.Task) *int { return &t.MaxFailures }, "So many failed processes fail the task. 0: no number does."),
		field("max_concurrency", integer(0), func(t *task.Task) *int { return &t.MaxConcurrency }, "So many processes run at once. 0: any number."),
		field("finalization_wait", duration, func(t *task.Task) *task.Duration { return &t.FinalizationWait }, "The one budget for stopping what still runs and for the final processes."),
		field("no_new_privs", boolean, func(t *task.Task) *bool { return &t.NoNewPrivs }, "No process gains privileges by executing a program: sudo and su have no power."),
		field("user", text, func(t *task.Task) *string { return &t.User }, "User the processes run as, as in web, web:adm or 1000:1000. Default: the user who starts the task."),
		field("oom", choice(task.OOMs), func(t *task.Task) *task.OOM { return &t.OOM },
			"What is killed when a memory limit is hit. process: the kernel's victim. group: everything of the task, then each run is judged. task: everything, and the task fails."),
		field("disk_action", choice(task.DiskActions), func(t *task.Task) *task.DiskAction { return &t.DiskAction }, "Above the disk limit the task fails, or a warning is recorded (warn)."),
		field("isolation", optional(isolations.kind()), func(t *task.Task) **task.Isolation { return &t.Isolation }, "Isolation of the task. Default: only its control group."),
		field("publish", mapOf(signed(1, math.MaxUint16)), func(t *task.Task) *map[string]int { return &t.Publish }, "With network: private, the TCP port inside that each port of the task leads to. A number in place of a name is that port of the machine."),
		field("check", optional(checkKind), func(t *task.Task) **task.Check { return &t.Check }, "Health check of the task as a whole."),
		another("check", field("health_check_config", optional(healthCheckConfig), func(t *task.Task) **task.Check { return &t.Check }, "The same in Aurora's words.")),
		field("lifecycle", optional(lifecycles.kind()), func(t *task.Task) **task.Lifecycle { return &t.Lifecycle }, "The calls that it gets before its processes get signals."),
		field("announce", optional(announcements.kind()), func(t *task.Task) **task.Announce { return &t.Announce }, "It is found in ZooKeeper."),
		field("notify", optional(notifications.kind()), func(t *task.Task) **task.Notify { return &t.Notify }, "Who is notified when it fails, keeps failing, or is well again, beside those that the machine's settings name."),
	),
}

var processes = structure[process]{
	name:  "a process",
	doc:   "One node of a task's graph: a command that is run until it succeeds, or fails for good.",
	empty: func() process { return process{Process: task.DefaultProcess()} },
	rows: withAttributes(func(p *process) *task.Attributes { return &p.Attributes },
		field("name", text, func(p *process) *string { return &p.Name }, "Name of the process, usable as a file name, unique in the task.").must(),
		field("cmdline", text, func(p *process) *string { return &p.Cmdline }, "The command, run by /bin/bash -c. Exactly one of cmdline and argv."),
		field("argv", listOf(text), func(p *process) *[]string { return &p.Argv }, "The command and its arguments, executed without a shell."),
		field("max_failures", integer(0), func(p *process) *int { return &p.MaxFailures }, "So many failed runs fail the process for good. 0: it is tried until it succeeds."),
		field("restart", restarts, func(p *process) *restart { return &p.restart },
			"Whether it runs again when a run has ended, in place of daemon and max_failures. always. on-failure: until it succeeds. never (the default). With the first two its checks restart it, after three failures in a row."),
		field("daemon", boolean, func(p *process) *bool { return &p.Daemon }, "It runs again after a success."),
		field("ephemeral", boolean, func(p *process) *bool { return &p.Ephemeral }, "The task does not wait for it, and it is stopped when the others are done."),
		field("final", boolean, func(p *process) *bool { return &p.Final }, "It runs when all ordinary processes have ended, however they ended."),
		field("min_duration", duration, func(p *process) *task.Duration { return &p.MinDuration }, "Shortest time from the end of a run to the next start."),
		field("backoff", optional(backoffs.kind()), func(p *process) **task.Backoff { return &p.Backoff }, "Doubles min_duration after each failed run."),
		field("logger", loggers.kind(), func(p *process) *task.Logger { return &p.Logger }, "Where stdout and stderr go."),
		field("stderr", choice(task.Stderrs), func(p *process) *task.Stderr { return &p.Stderr }, "Which log has its stderr. own: one of its own. stdout: that of stdout."),
		field("env", mapOf(text), func(p *process) *map[string]string { return &p.Env }, "Environment variables."),
		field("env_file", envFile, func(p *process) *string { return &p.envFile }, "A file of lines NAME=value, read with the task's file and relative to it. A variable that is in env, too, has the value there."),
		field("secrets", mapOf(text), func(p *process) *map[string]string { return &p.Secrets }, "Environment variables whose values are read from files when a run starts, and are written nowhere. Each has the name of a file in /etc/dewar/secrets/ROLE."),
		field("secret_files", mapOf(text), func(p *process) *map[string]string { return &p.SecretFiles }, "The same for programs that want a file: the variable has the path of a copy in memory."),
		field("user", text, func(p *process) *string { return &p.User }, "User it runs as, as in web, web:adm or 1000:1000. Default: the task's."),
		field("resources", optional(resources.kind()), func(p *process) **task.Resources { return &p.Resources }, "What it may use of the task's resources; none may be more than the task's."),
		field("after", listOf(edges.kind()), func(p *process) *[]task.Edge { return &p.After }, "What must have happened before it starts."),
		field("max_runtime", positive(duration), func(p *process) *task.Duration { return &p.MaxRuntime }, "A run that lasts longer is stopped, and has failed. Default: no limit."),
		field("ready_timeout", positive(duration), func(p *process) *task.Duration { return &p.ReadyTimeout }, "A run that others wait for to be ready fails if it is not by then."),
		field("stop_signal", stopSignal, func(p *process) *task.Signal { return &p.StopSignal }, "The signal that asks it to end. image, the default with an image: the one that the image names, else TERM."),
		field("stop_to", choice(task.StopTos), func(p *process) *task.StopTo { return &p.StopTo }, "Which processes get stop_signal: all of the run (group), or only the one that was started (main)."),
		field("stop_timeout", duration, func(p *process) *task.Duration { return &p.StopTimeout }, "It is killed so long after stop_signal."),
		field("leave", boolean, func(p *process) *bool { return &p.Leave }, "Daemons that a run leaves behind may outlive it, but never the task."),
		field("checks", listOf(checkKind), func(p *process) *[]task.Check { return &p.Checks }, "Health checks: liveness, readiness, startup."),
		another("checks", field("check", oneOf(checkKind), func(p *process) *[]task.Check { return &p.Checks }, "The only one of checks.")),
		field("pre_stop", optional(preStops.kind()), func(p *process) **task.PreStop { return &p.PreStop }, "What is done before stop_signal."),
	),
}
