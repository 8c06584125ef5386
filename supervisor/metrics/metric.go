package metrics

// Metric describes one metric.
type Metric struct {
	Name    string
	Help    string
	Counter bool // false for a gauge
	Labels  []string
}

// Report receives one sample of a metric, with label values in the order of m.Labels.
type Report func(m *Metric, value float64, labels ...string)

func gauge(name, help string, labels ...string) *Metric {
	return &Metric{"dewar_" + name, help, false, labels}
}

func counter(name, help string, labels ...string) *Metric {
	return &Metric{"dewar_" + name, help, true, labels}
}

// Host-level metrics, and task metrics that require more than the task's state.
var (
	Tasks   = gauge("tasks", "Number of task directories on this host, by state.", "state")
	Trouble = gauge("task_trouble", "1 for each supervision problem of the task: brainless (no working supervisor), orphaned, quarantine, unreadable or uncounted.", "task", "trouble")
)

var (
	taskInfo  = gauge("task_info", "Always 1. Links the task to its ID and, if a scheduler started it, to its job's key and its instance number.", "task", "id", "key", "job_instance")
	taskState = gauge("task_state", "1 for the task's current state.", "task", "name", "state")

	taskReady    = gauge("task_ready", "1 if the task is ready: its checks pass and its processes are running. Absent once it has finished.", "task")
	taskListed   = gauge("task_listed", "1 if the task belongs in service discovery. Absent once it has finished.", "task")
	taskRestarts = counter("task_restarts_total", "Restarts of non-ephemeral processes after a failure.", "task")

	processUp        = gauge("process_up", "1 if the process is running. Absent once the process or its task has finished.", "task", "process")
	processCrashLoop = gauge("process_crash_loop", "1 if the process is in a crash loop. Absent once the process or its task has finished.", "task", "process")
	processRuns      = counter("process_runs_total", "Number of runs of the process.", "task", "process")
	processFailures  = counter("process_failures_total", "Number of failed runs of the process.", "task", "process")
	processEvidence  = gauge("process_evidence_timestamp_seconds", "Time at which evidence was last collected for the process, by reason.", "task", "process", "why")

	checkResults = counter("check_answers_total", "Number of probe results, by outcome.", "task", "process", "check", "outcome")
	checkMissed  = counter("check_missed_total", "Number of probes skipped because an earlier probe overran or the supervisor was delayed.", "task", "process", "check")
	checkHealthy = gauge("check_healthy", "1 if the check is healthy, 0 if it is unhealthy. Absent before the first verdict and while the process is not running.", "task", "process", "check")
	checkLatency = gauge("check_latency_seconds", "Duration of the last probe.", "task", "process", "check")
	checkSnoozed = gauge("check_snoozed_until_timestamp_seconds", "Time at which the check's snooze expires; +Inf while .healthchecksnooze exists. Absent if the check is not snoozed.", "task", "process", "check")
)

// Resource usage. The process label is empty for the whole task. Values that the kernel does
// not report and limits that are not set are omitted.
var (
	cpu              = counter("cpu_seconds_total", "CPU time used.", "task", "process")
	throttled        = counter("cpu_throttled_seconds_total", "Time throttled by cpu_hard, summed over all CPUs.", "task", "process")
	periods          = counter("cpu_periods_total", "Number of cpu_hard periods in which a process was runnable.", "task", "process")
	throttledPeriods = counter("cpu_throttled_periods_total", "Number of cpu_hard periods in which a process was throttled.", "task", "process")
	memory           = gauge("memory_bytes", "Memory in use, including the page cache.", "task", "process")
	unreclaimable    = gauge("memory_unreclaimable_bytes", "Memory in use, without reclaimable cache.", "task", "process")
	memoryLimit      = gauge("memory_limit_bytes", "Memory limit.", "task", "process")
	oomKills         = counter("oom_kills_total", "Number of PIDs killed for lack of memory, including workers of a run that continued. Only for processes.", "task", "process")
	pids             = gauge("pids", "Number of processes and threads.", "task", "process")
	pidsLimit        = gauge("pids_limit", "Maximum number of processes and threads.", "task", "process")
	openFiles        = gauge("open_files", "Open files of the PID that is closest to its limit. Only for processes.", "task", "process")
	openFilesLimit   = gauge("open_files_limit", "Maximum number of open files of that PID.", "task", "process")
	disk             = gauge("disk_bytes", "Disk usage of the sandbox when it was last measured. Only for unfinished tasks with a disk limit.", "task")
	diskTrimmable    = gauge("disk_trimmable_bytes", "The part of that usage that is in logs which are trimmed to stay within the limit. Absent if there are none.", "task")
	diskLimit        = gauge("disk_limit_bytes", "Disk limit of the sandbox. Absent once the task has finished.", "task")
)

// The certificates with which the observer serves logs.
var (
	CertificateExpiry = gauge("observer_certificate_expiry_timestamp_seconds", "When the certificate of the node or of the ca expires. Only with logs-listen.", "certificate")
	CertificateError  = gauge("observer_certificate_error", "1 if the certificate files are invalid. The log has the reason.")
)

// LaunchTime orders the tasks of a name. A task on Mesos has none, because its successor may be on another host.
var LaunchTime = gauge("task_launch_timestamp_seconds", "When the task was launched or started again. A name refers to its latest task. kind is service or batch. Only from the observer, and not for tasks on Mesos.", "task", "name", "kind")

// The volumes of active tasks. Only the observer reports them.
var (
	VolumeUsed = gauge("volume_used_bytes", "Disk usage of the volume when it was last measured. Only from the observer.", "task", "storage")
	VolumeFree = gauge("volume_free_bytes", "Bytes until the volume reaches its size or its file system is full. Only from the observer.", "task", "storage")
	VolumeSize = gauge("volume_size_bytes", "Size of the storage entry. Only from the observer.", "task", "storage")
)

// The task's connection to its Mesos agent.
var (
	agentConnected        = gauge("agent_connected", "1 if the executor is connected to the Mesos agent.", "task")
	updates               = counter("agent_updates_total", "Number of status updates created for the Mesos agent.", "task")
	unacknowledged        = gauge("agent_updates_unacknowledged", "Number of status updates that the Mesos agent has not acknowledged.", "task")
	announcerDisconnected = gauge("announcer_disconnected_seconds", "Time since the announcer's last contact with ZooKeeper.", "task")
)

// All returns every metric, in the order in which they are written.
func All() []*Metric {
	return []*Metric{
		Tasks, taskInfo, taskState, LaunchTime, taskReady, taskListed, taskRestarts, Trouble,
		processUp, processCrashLoop, processRuns, processFailures, processEvidence,
		checkResults, checkMissed, checkHealthy, checkLatency, checkSnoozed,
		cpu, throttled, periods, throttledPeriods, memory, unreclaimable, memoryLimit, oomKills, pids, pidsLimit, openFiles, openFilesLimit, disk, diskTrimmable, diskLimit,
		VolumeUsed, VolumeFree, VolumeSize,
		CertificateExpiry, CertificateError,
		agentConnected, updates, unacknowledged, announcerDisconnected,
	}
}
