package fsm

// Status is the status of a task. The names are Aurora's. Aurora's RESTARTING, PREEMPTING
// and DRAINING are KILLING here, because the Instance says what happens next, not the
// task that ends.
type Status string

const (
	TaskThrottled   Status = "THROTTLED"   // Waiting for a backoff delay because earlier tasks of the instance failed soon after starting.
	TaskPending     Status = "PENDING"     // Waiting for an agent with enough capacity.
	TaskAssigned    Status = "ASSIGNED"    // Assigned to an agent; the launch request was sent to Mesos.
	TaskStarting    Status = "STARTING"    // Launched, but its liveness and startup checks have not passed yet.
	TaskRunning     Status = "RUNNING"     // Has passed its liveness and startup checks, if it has any. It stays RUNNING if it becomes unhealthy or enters a crash loop.
	TaskPartitioned Status = "PARTITIONED" // The agent is unreachable. The task may still be running.
	TaskKilling     Status = "KILLING"     // Being stopped. The scheduler repeats its kill request until Mesos confirms the exit.
	TaskFinished    Status = "FINISHED"    // Exited successfully.
	TaskFailed      Status = "FAILED"      // Exited with a failure.
	TaskKilled      Status = "KILLED"      // Stopped on request.
	TaskLost        Status = "LOST"        // No exit was reported. The task may still be running.
)

// Statuses lists all of them, in the order in which a task may have them.
var Statuses = []Status{TaskThrottled, TaskPending, TaskAssigned, TaskStarting, TaskRunning,
	TaskPartitioned, TaskKilling, TaskFinished, TaskFailed, TaskKilled, TaskLost}

// Active reports whether the status is not terminal.
func (s Status) Active() bool { return !s.IsTerminal() }

func (s Status) IsTerminal() bool {
	return s == TaskFinished || s == TaskFailed || s == TaskKilled || s == TaskLost
}

func (s Status) AwaitsPlacement() bool { return s == TaskPending || s == TaskThrottled }

func (s Status) IsStartingOrRunning() bool { return s == TaskStarting || s == TaskRunning }

// transitions is a row of transitionTable. It maps a requested or reported status to the task's
// next status. KILLING comes from the scheduler, ASSIGNED from the scheduler or Mesos, and all
// others from Mesos. A status that is not in the row changes nothing.
type transitions map[Status]Status

// statusUnwanted is a pseudo-status for a running task that is not wanted and must be killed.
const statusUnwanted Status = "kill"

// reportableStatuses lists the statuses that Mesos may report.
var reportableStatuses = []Status{TaskAssigned, TaskStarting, TaskRunning, TaskPartitioned, TaskFinished, TaskFailed, TaskKilled, TaskLost}

// withReportedStatuses completes the row of a status in which the task may have been launched:
// any reported status is accepted unless the row overrides it. This includes waiting tasks,
// because a log restored from a backup may lack their launch.
func withReportedStatuses(more transitions) transitions {
	for _, to := range reportableStatuses {
		if _, ok := more[to]; !ok {
			more[to] = to
		}
	}
	return more
}

// transitionTable defines the status transitions of a task.
var transitionTable = map[Status]transitions{
	TaskThrottled:   withReportedStatuses(transitions{TaskPending: TaskPending, TaskKilling: TaskKilled}),
	TaskPending:     withReportedStatuses(transitions{TaskKilling: TaskKilled}),
	TaskAssigned:    withReportedStatuses(transitions{TaskKilling: TaskKilling}),
	TaskStarting:    withReportedStatuses(transitions{TaskKilling: TaskKilling, TaskAssigned: TaskStarting}),
	TaskRunning:     withReportedStatuses(transitions{TaskKilling: TaskKilling, TaskAssigned: TaskRunning, TaskStarting: TaskRunning}),
	TaskPartitioned: withReportedStatuses(transitions{TaskKilling: TaskKilling}),
	TaskKilling:     withReportedStatuses(transitions{TaskAssigned: TaskKilling, TaskStarting: TaskKilling, TaskRunning: TaskKilling, TaskPartitioned: TaskLost}),

	// A lost task is reported alive. It becomes KILLING instead if it has a KillReason.
	TaskLost: {TaskAssigned: TaskAssigned, TaskStarting: TaskStarting, TaskRunning: TaskRunning, TaskFinished: TaskFinished},

	TaskFinished:     {TaskAssigned: statusUnwanted, TaskStarting: statusUnwanted, TaskRunning: statusUnwanted},
	TaskFailed:       {TaskAssigned: statusUnwanted, TaskStarting: statusUnwanted, TaskRunning: statusUnwanted},
	TaskKilled:       {TaskAssigned: statusUnwanted, TaskStarting: statusUnwanted, TaskRunning: statusUnwanted},
	statusUnrecorded: {TaskAssigned: statusUnwanted, TaskStarting: statusUnwanted, TaskRunning: statusUnwanted},
}

// stoppedByOthers is the row of a KILLING task that the scheduler has not asked to stop. Its
// partition_policy still applies, and the scheduler may still decide to kill it. Like a RUNNING
// task, it has no timeout, and its exit decides whether it is replaced.
var stoppedByOthers = withReportedStatuses(transitions{TaskKilling: TaskKilling, TaskAssigned: TaskKilling, TaskStarting: TaskKilling, TaskRunning: TaskKilling})

// nextStatus returns the status of t after a status update. t is nil for an unrecorded task. The
// second result is false if the update causes no transition.
func nextStatus(t *Task, r *Reported) (Status, bool) {
	status := statusUnrecorded
	if t != nil {
		status = t.Status
	}
	if status == TaskKilling && t.KillReason == "" {
		next, ok := stoppedByOthers[r.Status]
		return next, ok && (next != status || r.Status == TaskKilling)
	}
	next, ok := transitionTable[status][r.Status]
	if r.Killing && (next == TaskStarting || next == TaskRunning) {
		next = TaskKilling
	}
	return next, ok && next != status
}

// statusUnrecorded stands for the status of a task that the State does not have.
const statusUnrecorded Status = ""

// statusAfterTimeout maps a status to the one that follows when it expires (see
// statusDeadline). A terminated task is deleted instead. PENDING, STARTING and RUNNING do not
// expire: PENDING ends with an offer, and STARTING with the task's own checks. A deadline in
// these statuses belongs to an update (see handleUpdateTimer).
var statusAfterTimeout = map[Status]Status{
	TaskThrottled:   TaskPending,
	TaskAssigned:    TaskKilling,
	TaskPartitioned: TaskLost,
	TaskKilling:     TaskLost,
}
