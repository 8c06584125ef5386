package file

import (
	"math"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// document is a file with a top-level task, tasks or jobs field.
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
	name:     "a file",
	doc:      "A file with one task, several tasks, or jobs. Any file may also have the field values, a map with the defaults of template variables.",
	defaults: zero[document],
	rows: []row[document]{
		field("task", optional(taskKind), func(f *document) **task.Task { return &f.Task }, "A single task."),
		field("tasks", listOf(taskKind), func(f *document) *[]task.Task { return &f.Tasks }, "Several tasks. Select one with dewar run --task NAME."),
		field("jobs", listOf(jobs.kind()), func(f *document) *[]job { return &f.Jobs }, "Jobs for a scheduler."),
	},
}

var jobs = structure[job]{
	name:     "a job",
	doc:      "A task and the settings with which a scheduler runs it.",
	defaults: func() job { return job{Job: task.DefaultJob()} },
	rows: append([]row[job]{
		field("name", text, func(j *job) *string { return &j.Name }, "Name of the job. Default: the task's name."),
		field("role", text, func(j *job) *string { return &j.Role }, "Owner of the job, and the user its processes run as.").require(),
		field("environment", text, func(j *job) *string { return &j.Environment }, "Deployment environment.").require(),
		field("cluster", text, func(j *job) *string { return &j.Cluster }, "Name of the cluster that runs the job. A scheduler with another name rejects the job. Default: the scheduler's."),
		field("instances", instanceCount, func(j *job) *int { return &j.Instances }, "Number of instances. all: one on each host that meets the constraints, including hosts added later."),
		field("everywhere", boolean, func(j *job) *bool { return &j.Everywhere }, "true is equivalent to instances: all."),
		field("service", boolean, func(j *job) *bool { return &j.Service }, "Replace an instance whenever it exits, whatever its exit status."),
		field("contact", text, func(j *job) *string { return &j.Contact }, "Email address of the job's owners."),
		field("metadata", mapOf(text), func(j *job) *map[string]string { return &j.Metadata }, "Keys and values that are published as labels of the job's Mesos tasks. Changing them replaces the tasks."),
		field("constraints", mapOf(text), func(j *job) *map[string]string { return &j.Constraints },
			"Constraints on agent attributes, such as host or rack. limit:2: at most two instances for each value. a,b: one of these values. !a,b: none of these values."),
		field("placement", choice(task.Placements), func(j *job) *task.Placement { return &j.Placement }, "spread: distribute instances across hosts and racks. pack: prefer the host with the least spare capacity."),
		field("max_task_failures", signed(-1, math.MaxInt32), func(j *job) *int { return &j.MaxTaskFailures }, "Number of failures after which an instance is no longer replaced. -1: no limit. Instances of a service are always replaced."),
		field("partition_policy", partitionPolicies.kind(), func(j *job) *task.PartitionPolicy { return &j.PartitionPolicy }, "How to handle an instance that is unreachable but may still be running."),
		field("update_config", optional(updateConfig), func(j *job) **task.UpdateConfig { return &j.Update }, "How a new version of a service is rolled out."),
		field("sla_policy", optional(slaPolicies.kind()), func(j *job) **task.SLAPolicy { return &j.SLA }, "How many instances of a service must stay available. Default: {percentage: 95} for drains and sla_aware."),
		field("shutdown_delay", duration, func(j *job) *task.Duration { return &j.ShutdownDelay }, "When the scheduler stops an instance, the time between its removal from service discovery and its stop signal. At most 1h. Changing it replaces the tasks."),
		field("compatibility", choice(task.Compatibilities), func(j *job) *task.Compatibility { return &j.Compatibility },
			"aurora: name executors, query the coordinator and read constraints as Aurora does. Set for jobs that come from Aurora."),
		field("task", taskKind, func(j *job) *task.Task { return &j.Task }, "The task that each instance runs.").require(),
		field("health_check_config", optional(healthCheckConfig), func(j *job) **task.Check { return &j.check }, "The task's health check, in Aurora's syntax."),
		field("lifecycle", optional(lifecycles.kind()), func(j *job) **task.Lifecycle { return &j.lifecycle }, "HTTP requests sent to the task before its processes are signaled."),
		field("announce", optional(announcements.kind()), func(j *job) **task.Announce { return &j.announce }, "Register each instance in ZooKeeper for service discovery."),
		field("container", containers.kind(), func(j *job) *container { return &j.container }, "The task's image and volumes, in Aurora's syntax."),
	}, slices.Concat(cronFields, tierFields, selfHealingFields)...),
	unsupported: []string{"enable_hooks", "executor_config", "task_links"},
}

var partitionPolicies = structure[task.PartitionPolicy]{
	name:     "a partition policy",
	doc:      "How to handle an instance that is unreachable but may still be running.",
	defaults: func() task.PartitionPolicy { return task.DefaultJob().PartitionPolicy },
	rows: []row[task.PartitionPolicy]{
		field("reschedule", boolean, func(p *task.PartitionPolicy) *bool { return &p.Reschedule }, "Start a replacement. false: wait for the instance to return."),
		field("delay_secs", duration, func(p *task.PartitionPolicy) *task.Duration { return &p.Delay }, "Delay before the replacement is started."),
		field("keep", choice(task.Keeps), func(p *task.PartitionPolicy) *task.Keep { return &p.Keep },
			"Which task to keep if the original returns after it was replaced; the other is killed. replacement: the replacement, if it is running by then. original: the one that returned."),
	},
}

var tasks = structure[taskSpec]{
	name:     "a task",
	doc:      "A graph of processes that are started and stopped together.",
	defaults: func() taskSpec { return taskSpec{Task: task.DefaultTask()} },
	rows: withAttributes(func(t *taskSpec) *task.Attributes { return &t.Attributes },
		field("name", text, func(t *taskSpec) *string { return &t.Name }, "Name of the task. Required for storage and --replace. Default: the first process's name."),
		field("processes", listOf(processKind), func(t *taskSpec) *[]process { return &t.processes }, "The task's processes. When several can start, they start in this order.").require(),
		field("env", mapOf(text), func(t *taskSpec) *map[string]string { return &t.env }, "Environment variables of all processes. A process's own variables take precedence."),
		field("env_file", envFileList, func(t *taskSpec) *[]envFile { return &t.envFiles }, "Like a process's env_file, for all processes."),
		field("artifacts", listOf(artifactKind), func(t *taskSpec) *[]artifactSpec { return &t.artifacts }, "Files, archives and directories to download or copy into the sandbox, in this order."),
		field("files", listOf(fileKind), func(t *taskSpec) *[]task.File { return &t.Files }, "Text files to write into the sandbox, after the artifacts."),
		field("constraints", listOf(constraints.kind()), func(t *taskSpec) *[]task.Constraint { return &t.Constraints }, "Ordering constraints between processes."),
		field("resources", optional(resources.kind()), func(t *taskSpec) **task.Resources { return &t.Resources }, "Limits of the task. A job must set cpu and ram."),
		field("max_failures", integer(0), func(t *taskSpec) *int { return &t.MaxFailures }, "Number of failed processes at which the task fails. 0: no limit."),
		field("max_concurrency", integer(0), func(t *taskSpec) *int { return &t.MaxConcurrency }, "Maximum number of processes that run at once. 0: no limit."),
		field("finalization_wait", duration, func(t *taskSpec) *task.Duration { return &t.FinalizationWait }, "Total time allowed for stopping the running processes and running the final ones."),
		field("no_new_privs", boolean, func(t *taskSpec) *bool { return &t.NoNewPrivs }, "Prevent processes from gaining privileges through setuid programs such as sudo and su."),
		field("user", text, func(t *taskSpec) *string { return &t.User }, "USER or USER:GROUP that the processes run as, by name or ID. Default: the image's user, else in a cluster the job's role, else the user who starts the task."),
		field("oom", choice(task.OOMs), func(t *taskSpec) *task.OOM { return &t.OOM },
			"What to kill when a memory limit is exceeded. process: the process that the kernel selects. group: all of the task's processes, which may then restart. task: all processes, and the task fails."),
		field("disk_action", choice(task.DiskActions), func(t *taskSpec) *task.DiskAction { return &t.DiskAction }, "Whether the task fails or only warns when it exceeds its disk limit."),
		field("allow_users", listOf(text), func(t *taskSpec) *[]string { return &t.AllowUsers }, "Further accounts of the host, by name or ID, that may reach the sandbox and the volumes as far as their modes allow. Default: only the users that the task names."),
		field("keep_logs", listOf(text), func(t *taskSpec) *[]string { return &t.KeepLogs }, "Processes of a service whose output is never discarded to stay within disk. Default: those whose logger specifies mode: standard."),
		field("behaviors", listOf(choice(task.Behaviors)), func(t *taskSpec) *[]task.Behavior { return &t.Behaviors }, "Rules that the task follows, and that earlier releases did not have. Dewar adds the default ones when the task is deployed, so a file need not list them."),
		field("isolation", optional(isolations.kind()), func(t *taskSpec) **task.Isolation { return &t.Isolation }, "Namespace and file system isolation. Default: none; {} with an image."),
		field("ports", mapOf(signed(1, math.MaxUint16)), func(t *taskSpec) *map[string]int { return &t.Ports }, "Fixed numbers for named ports. Other named ports get a free number."),
		field("storage", listOf(storageEntries.kind()), func(t *taskSpec) *[]task.Storage { return &t.Storage }, "Directories that outlive the task."),
		field("publish", mapOf(signed(1, math.MaxUint16)), func(t *taskSpec) *map[string]int { return &t.Publish }, "With network: private, maps each of the task's ports to a TCP port inside the network. A number instead of a name is a fixed host port."),
		field("check", optional(checkKind), func(t *taskSpec) **task.Check { return &t.Check }, "Task-level health check."),
		alternativeTo("check", field("health_check_config", optional(healthCheckConfig), func(t *taskSpec) **task.Check { return &t.Check }, "The task-level check, in Aurora's syntax.")),
		field("lifecycle", optional(lifecycles.kind()), func(t *taskSpec) **task.Lifecycle { return &t.Lifecycle }, "HTTP requests sent to the task before its processes are signaled."),
		field("announce", optional(announcements.kind()), func(t *taskSpec) **task.Announce { return &t.Announce }, "Register the task in ZooKeeper."),
		field("notify", optional(notifications.kind()), func(t *taskSpec) **task.Notify { return &t.Notify }, "Notification targets, in addition to those in the host's settings."),
	),
}

var processes = structure[process]{
	name:     "a process",
	doc:      "A command that the task runs. The fields that it shares with the task default to the task's values.",
	defaults: func() process { return process{Process: task.DefaultProcess()} },
	rows: withAttributes(func(p *process) *task.Attributes { return &p.Attributes },
		field("name", text, func(p *process) *string { return &p.Name }, "Name of the process, unique in the task.").require(),
		field("cmdline", text, func(p *process) *string { return &p.Cmdline }, "Command to run with /bin/bash -c, or /bin/sh -c in an image without bash. Set either cmdline or argv, unless an image supplies the command."),
		field("argv", listOf(text), func(p *process) *[]string { return &p.Argv }, "The command and its arguments, executed without a shell."),
		field("max_failures", integer(0), func(p *process) *int { return &p.MaxFailures }, "Number of failed runs at which the process fails permanently. 0: no limit. Default: 1; 0 with a restart policy."),
		field("restart", restarts, func(p *process) *restart { return &p.restart },
			"always: restart after every exit. on-failure: restart until the process succeeds. Not allowed with max_failures or final. Default: never."),
		field("daemon", boolean, func(p *process) *bool { return &p.Daemon }, "Restart the process after it exits successfully."),
		field("ephemeral", boolean, func(p *process) *bool { return &p.Ephemeral }, "The task does not wait for this process, and stops it when the others have finished."),
		field("final", boolean, func(p *process) *bool { return &p.Final }, "Run the process after all other processes have exited, whether or not they succeeded. Unless it is ephemeral, the task succeeds only if it does."),
		field("min_duration", duration, func(p *process) *task.Duration { return &p.MinDuration }, "Minimum delay between the exit of a run and the next start. Default: 5s; 1s with a restart policy."),
		field("stay_up", boolean, func(p *process) *bool { return &p.StayUp }, "A process that is restarted after a successful exit is not up while it exits within a second. Dewar sets this when it deploys a process with restart: always and no min_duration."),
		field("backoff", optional(backoffs.kind()), func(p *process) **task.Backoff { return &p.Backoff }, "Double the delay after each failed run, starting from min_duration. Default: none; {max: 1m} with a restart policy."),
		field("logger", loggers.kind(), func(p *process) *task.Logger { return &p.Logger }, "Where stdout and stderr go. Default: files; under Mesos, the executor's logger settings."),
		field("stderr", choice(task.Stderrs), func(p *process) *task.Stderr { return &p.Stderr }, "own: stderr has a separate log. stdout: it shares the stdout log."),
		field("env", mapOf(text), func(p *process) *map[string]string { return &p.Env }, "Environment variables."),
		field("env_file", envFileList, func(p *process) *[]envFile { return &p.envFiles }, "Files of NAME=value lines, read together with the task file. Later files take precedence over earlier ones, and env over all."),
		field("secrets", mapOf(text), func(p *process) *map[string]string { return &p.Secrets }, "Environment variables whose values are read from files when a run starts and are never stored. Each value names a file in /etc/dewar/secrets/ROLE."),
		field("secret_files", mapOf(text), func(p *process) *map[string]string { return &p.SecretFiles }, "Like secrets, but each variable holds the path of an in-memory copy of the file."),
		field("user", text, func(p *process) *string { return &p.User }, "Overrides the task's user. Default: the task's."),
		field("resources", optional(resources.kind()), func(p *process) **task.Resources { return &p.Resources }, "Limits of the process, within the task's limits."),
		field("after", oneOrMore(edgeKind), func(p *process) *[]task.Edge { return &p.After }, "Processes to wait for. A name alone waits for that process to succeed or, if it has restart: always or is ephemeral, to be healthy (without checks: to start)."),
		field("max_runtime", positive(duration), func(p *process) *task.Duration { return &p.MaxRuntime }, "A run that lasts longer is stopped and counts as failed. Default: no limit."),
		field("ready_timeout", positive(duration), func(p *process) *task.Duration { return &p.ReadyTimeout }, "Time within which a run must become ready or healthy if other processes wait for that. Otherwise the run fails."),
		field("stop_signal", stopSignal, func(p *process) *task.Signal { return &p.StopSignal }, "Signal that stops the process. image: the image's stop signal, or TERM if it has none. Default: TERM; image if the process has one."),
		field("stop_to", choice(task.StopTos), func(p *process) *task.StopTo { return &p.StopTo }, "group: all processes of the run receive stop_signal. main: only the one that Dewar started. Default: group; main if the process has an image and no cmdline."),
		field("stop_timeout", duration, func(p *process) *task.Duration { return &p.StopTimeout }, "Time between stop_signal and SIGKILL."),
		field("leave", boolean, func(p *process) *bool { return &p.Leave }, "Allow background processes to outlive the run that started them. They never outlive the task."),
		field("pid1", boolean, func(p *process) *bool { return &p.PID1 }, "Run the command as PID 1, instead of under Dewar's init. It must reap orphans and handle stop_signal. Requires an image or pid: private."),
		field("checks", listOf(checkKind), func(p *process) *[]task.Check { return &p.Checks }, "Health checks."),
		alternativeTo("checks", field("check", singleItemList(checkKind), func(p *process) *[]task.Check { return &p.Checks }, "Shorthand for a checks list with one item.")),
		field("pre_stop", optional(preStops.kind()), func(p *process) **task.PreStop { return &p.PreStop }, "Hook that runs before stop_signal is sent."),
	),
}
