package health

import (
	"path"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// Problem is why a task is not ready. Summary.Reason is its text.
type Problem struct {
	Kind    ProblemKind `json:"kind"`
	Process string      `json:"process,omitempty"` // empty for the task as a whole, and for its own check
	Check   string      `json:"check,omitempty"`
	Awaited string      `json:"awaited,omitempty"` // the process that a ProcessBlocked waits for
}

// ProblemKind identifies a Problem. The values are stored. Readers must accept unknown ones, which a
// newer executor may send.
type ProblemKind string

// Problems of the task as a whole.
const (
	TaskStarting   ProblemKind = "task_starting" // its supervisor has not started yet
	TaskPaused     ProblemKind = "task_paused"
	TaskStopping   ProblemKind = "task_stopping"
	TaskEnded      ProblemKind = "task_ended"
	TaskIdle       ProblemKind = "task_idle" // no required process is running
	TaskUnreadable ProblemKind = "task_unreadable"
	NoSupervisor   ProblemKind = "no_supervisor"
	StorageWait    ProblemKind = "storage_wait"
	DiskFull       ProblemKind = "disk_full"
	Unkillable     ProblemKind = "unkillable"
)

// Problems of a process.
const (
	ProcessBlocked     ProblemKind = "process_blocked"
	ProcessNotRunning  ProblemKind = "process_not_running"
	ProcessStarting    ProblemKind = "process_starting"
	ProcessStopping    ProblemKind = "process_stopping"
	ProcessHeld        ProblemKind = "process_held"
	ProcessBackingOff  ProblemKind = "process_backing_off"
	ProcessRecovering  ProblemKind = "process_recovering" // it has been restarted, and is not up for long enough yet
	ProcessCrashLoop   ProblemKind = "process_crash_loop"
	ProcessFailed      ProblemKind = "process_failed"
	ProcessExitsAtOnce ProblemKind = "process_exits_at_once"
	StepUnfinished     ProblemKind = "step_unfinished"
)

// Problems of a check. The executor replaces the first two with one of the others if the latest probe
// explains the problem, except for an unhealthy check that has an action.
const (
	CheckPending      ProblemKind = "check_pending"
	CheckUnhealthy    ProblemKind = "check_unhealthy"
	ProbeFailed       ProblemKind = "probe_failed"
	ProbeInconclusive ProblemKind = "probe_inconclusive"
)

// StayUpAdvice is the remedy for ProcessExitsAtOnce.
const StayUpAdvice = "a server must stay in the foreground, and a periodic process must set min_duration"

// problemTexts has a sentence for each problem of a task, and a predicate for each of a process or check.
var problemTexts = map[ProblemKind]string{
	TaskStarting:   "the task is starting",
	TaskPaused:     "the task is paused",
	TaskStopping:   "the task is being stopped",
	TaskEnded:      "the task has ended",
	TaskIdle:       "no process is running",
	TaskUnreadable: "the state of the task cannot be read",
	NoSupervisor:   "the task has no supervisor",
	StorageWait:    "", // the detail is a whole sentence
	DiskFull:       "the disk is full, so no process can start; free up space on the host",
	Unkillable:     "a process survives SIGKILL",

	ProcessBlocked:     "is waiting for",
	ProcessNotRunning:  "is not running",
	ProcessStarting:    "is starting",
	ProcessStopping:    "is being stopped",
	ProcessHeld:        "was stopped by an operator",
	ProcessBackingOff:  "failed and is waiting to restart",
	ProcessRecovering:  "was restarted after a failure",
	ProcessCrashLoop:   "is in a crash loop",
	ProcessFailed:      "failed and has no retries left",
	ProcessExitsAtOnce: "exited with status 0 within a second; " + StayUpAdvice,
	StepUnfinished:     "is a step that has not finished",

	CheckPending:      "has not passed yet",
	CheckUnhealthy:    "is failing",
	ProbeFailed:       "is failing",
	ProbeInconclusive: "is inconclusive",
}

// Text returns the words for a kind of problem, without a subject.
func (k ProblemKind) Text() string { return problemTexts[k] }

// CheckName returns "PROCESS/CHECK", or only the name of a task-level check. It returns "" if the problem
// does not concern a check.
func (p Problem) CheckName() string {
	if p.Check == "" {
		return ""
	}
	return path.Join(p.Process, p.Check)
}

// Describe returns the problem as a sentence. detail, such as the result of a probe, may be empty.
func (p Problem) Describe(detail string) string {
	sentence := p.Kind.Text()
	switch {
	case p.Check != "":
		sentence = "check " + p.CheckName() + " " + sentence
	case p.Awaited != "":
		sentence = QuoteName(p.Process) + " " + sentence + " " + QuoteName(p.Awaited)
	case p.Process != "":
		sentence = QuoteName(p.Process) + " " + sentence
	}
	if sentence == "" || detail == "" {
		return sentence + detail
	}
	return sentence + ": " + detail
}

// DescribeFullDisk returns the sentence for DiskFull if there is a second problem, which may have another cause.
func DescribeFullDisk(second string) string { return "the disk is full, and " + second }

// QuoteName returns the name of a process for use in a sentence, quoted if necessary.
func QuoteName(name string) string {
	if strings.ContainsAny(name, " ;:,\"()\t") {
		return task.Quote(name)
	}
	return name
}
