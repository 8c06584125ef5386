package machine

import "github.com/dewarhq/dewar/task"

// State is a view of the whole folded state. It shares no data with the machine. Boot times
// belong to the boot in which they were recorded; a deadline of an earlier boot is shown as
// 1, which is long past.
type State struct {
	ID           string              `json:"id"`
	Name         string              `json:"name"`
	State        TaskState           `json:"state"`
	Since        Instant             `json:"since"`   // when it entered State
	Created      Instant             `json:"created"` //
	Result       TaskState           `json:"result,omitempty"`
	Reason       string              `json:"reason,omitempty"` // the rule that ended the ordinary plan; set from CLEANING on
	StopDeadline int64               `json:"deadline,omitempty"`
	Kill         *KillRequest        `json:"kill,omitempty"` // the first one
	PreviousKill *KillRequest        `json:"back,omitempty"` // how the task ended before it restarted after a host shutdown
	Supervisor   *Supervisor         `json:"brain,omitempty"`
	Clearing     bool                `json:"clearing,omitempty"` // all its processes are being killed
	DiskFull     bool                `json:"full,omitempty"`     // the disk is full, so nothing is started
	Pause        *PauseRequest       `json:"pause,omitempty"`    // a user has paused it
	Disk         *DiskExceeded       `json:"disk,omitempty"`     // set if it has exceeded its disk limit
	Unkillable   []UnkillableProcess `json:"undead,omitempty"`   // processes that were killed but have not exited

	StorageWait string `json:"storage_wait,omitempty"` // why the task has no claim to a volume
	Detached    string `json:"detached,omitempty"`     // how the link to a volume was replaced

	// Undo explains the undo of a deployment that has brought the task back.
	Undo string `json:"undo,omitempty"`

	Checks    []CheckState      `json:"checks,omitempty"`  // of the task's own checks
	Snoozes   []Snooze          `json:"snoozes,omitempty"` // those that have not ended
	Unhealthy *UnhealthyVerdict `json:"sick,omitempty"`    // the verdict that has ended the task

	// Permission is the task's request under a restart budget, if it has one.
	Permission *Permission `json:"permission,omitempty"`

	// Calls are the lifecycle calls, in their order, once the task ends.
	Calls []LifecycleCall `json:"calls,omitempty"`

	// Resized are the limits that users have changed, by process; "" is for the task's.
	Resized map[string]task.Resources `json:"resized,omitempty"`

	Records   uint64         `json:"records"` // records written so far, including those that were compacted
	Counts    Counts         `json:"counts"`
	Processes []ProcessState `json:"processes"` // in file order
}

// KillRequest is a kill request and its time.
type KillRequest struct {
	KillRequested
	At Instant `json:"at"`
}

// Supervisor is the supervisor that took the task over last.
type Supervisor struct {
	Attached
	At Instant `json:"at"`
}

// Counts are numbers of processes, of both plans together, and of runs.
type Counts struct {
	Processes int `json:"processes"`
	Waiting   int `json:"waiting"`
	Live      int `json:"live"`
	Finished  int `json:"finished"`
	Failed    int `json:"failed"` // permanently
	Runs      int `json:"runs"`
}

// ProcessState is the view of one process.
type ProcessState struct {
	Name           string     `json:"name"`
	Final          bool       `json:"final,omitempty"`
	Daemon         bool       `json:"daemon,omitempty"`
	Ephemeral      bool       `json:"ephemeral,omitempty"`
	State          RunState   `json:"state"`                // of the live run, or of the last run if Retired is set; otherwise WAITING
	Retired        Retirement `json:"over,omitempty"`       // finished, or failed permanently
	HeldBy         string     `json:"held_by,omitempty"`    // the user who stopped it; it is held until it is started
	RestartPending bool       `json:"again,omitempty"`      // a user wants another run as soon as this one has ended
	Runs           int        `json:"runs"`                 // number of runs so far, including the live one
	Failures       int        `json:"failures"`             // failures that count towards max_failures
	Failed         int        `json:"failed,omitempty"`     // all runs that have failed
	NextStart      int64      `json:"next_start,omitempty"` // boot time before which the next run does not start
	WaitReasons    []string   `json:"waits,omitempty"`      // reasons why it does not run, as sentences

	Tolerated  bool  `json:"tolerated,omitempty"`   // it has failed and counts as finished; see TolerateStep
	RetryUntil int64 `json:"retry_until,omitempty"` // boot time until which its failures do not count; see RetryStep

	Streak  Streak       `json:"streak,omitzero"`
	Checks  []CheckState `json:"checks,omitempty"`  // all checks of the process, with their state in the live or the last run
	History []Run        `json:"history,omitempty"` // the runs that are kept, the live one last
}

// Last returns the latest run, live or not; nil if there was none.
func (p *ProcessState) Last() *Run {
	if len(p.History) == 0 {
		return nil
	}
	return &p.History[len(p.History)-1]
}

// Retirement is the reason why a process will not be restarted automatically.
type Retirement string

const (
	RetiredFinished Retirement = "finished"
	RetiredFailed   Retirement = "failed"
)

// Run is the state of one run.
type Run struct {
	Run            int             `json:"run"`
	State          RunState        `json:"state"`
	Pid            int             `json:"pid,omitempty"`
	Start          int64           `json:"start,omitempty"`    // the pid's start time, in clock ticks since boot
	Forked         Instant         `json:"forked"`             // when it was decided on
	Started        Instant         `json:"started,omitzero"`   // when its command was executed
	Ready          Instant         `json:"ready,omitzero"`     // when it sent READY=1
	Ended          Instant         `json:"ended,omitzero"`     // by the shim's clock
	Extended       int64           `json:"extended,omitempty"` // boot time until which it has requested more time with EXTEND_TIMEOUT_USEC
	Exit           *int            `json:"exit,omitempty"`     //
	Signal         int             `json:"signal,omitempty"`   // that ended it
	Core           bool            `json:"core,omitempty"`     //
	Reason         string          `json:"reason,omitempty"`   //
	Rusage         Rusage          `json:"rusage,omitzero"`    //
	Tail           string          `json:"tail,omitempty"`     // last lines of stderr; see pruneOutput for the runs that keep them
	Orphans        int             `json:"left,omitempty"`     // number of live descendants
	OOM            *OOM            `json:"oom,omitempty"`      // set if the run ended because the kernel killed a process for lack of memory
	SuspendedFor   int64           `json:"stood,omitempty"`    // nanoseconds excluded from ready_timeout, because the task was paused or its checks were snoozed
	SuspendedSince int64           `json:"stands,omitempty"`   // boot time since which ready_timeout does not count; 0: it counts
	PreStop        *PreStopState   `json:"pre_stop,omitempty"` // its pre_stop, if that has begun
	Stop           *StopState      `json:"stop,omitempty"`     // set if it was sent its stop signal
	Kill           Cause           `json:"kill,omitempty"`     // set if it was killed
	Signals        []SignalRequest `json:"signals,omitempty"`  // signals that users requested

	StdoutTail string `json:"stdout_tail,omitempty"` // last lines of stdout; kept like Tail
	Lingered   bool   `json:"lingered,omitempty"`    // see Ended

	Healthy              Instant           `json:"healthy,omitzero"`   // when all its checks had passed for the first time
	Checks               []CheckState      `json:"checks,omitempty"`   // those that have results; kept for the last two runs
	Unhealthy            *UnhealthyVerdict `json:"sick,omitempty"`     // the verdict for which it is restarted
	DependencyLost       bool              `json:"bereft,omitempty"`   // a process that it depends on (on_lost: restart) was lost
	DependenciesRestored bool              `json:"rejoined,omitempty"` // all such processes are back, so it has to be restarted
	DependencyNote       string            `json:"lost,omitempty"`     // which process it depended on (on_lost) was lost last, as a sentence
	RestartedBy          string            `json:"wanted,omitempty"`   // the user who has requested the next run

	// OOMKilled is set if a process was OOM-killed and the run continued.
	OOMKilled *SurvivedOOM `json:"thinned,omitempty"`

	Evidence []Evidence `json:"evidence,omitempty"` // the oldest first

	OrphanStop *StopState `json:"left_stop,omitempty"` // set if its orphans were sent the stop signal
	OrphanKill Cause      `json:"left_kill,omitempty"` // set if its orphans were killed
}

// Live reports whether the run has not ended.
func (r *Run) Live() bool { return r.State == Forked || r.State == Running }

// SurvivedOOM describes OOM kills that a run has survived.
type SurvivedOOM struct {
	OOM
	At Instant `json:"at"` // when the last one was recorded
}

// StopState describes how a run was stopped.
type StopState struct {
	Cause    Cause       `json:"cause"`
	Signal   task.Signal `json:"signal"`
	Deadline int64       `json:"by"` // boot time at which it is killed
	At       Instant     `json:"at"`
}

// SignalRequest counts how often users requested one signal for a run.
type SignalRequest struct {
	Signal task.Signal `json:"signal"`
	Times  int         `json:"times"`
}
