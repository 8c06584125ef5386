package machine

import "github.com/dewarhq/dewar/task"

// State is a view of a task for readers. Later records do not change it. Most fields are copies of
// those of the same name in head, which describes them in full.
//
// Boot times belong to the boot in which they were recorded. A deadline from an earlier boot is
// shown as 1, which is long past.
type State struct {
	ID           string              `json:"id"`
	Name         string              `json:"name"`
	State        TaskState           `json:"state"` // head.TaskState
	Since        Instant             `json:"since"` // when it entered State
	Created      Instant             `json:"created"`
	Result       TaskState           `json:"result,omitempty"`   // the terminal state that it will have; set from CLEANING on
	Reason       string              `json:"reason,omitempty"`   // a sentence that explains Result
	StopDeadline int64               `json:"deadline,omitempty"` // boot time; 0: the task is not ending
	Kill         *KillRequest        `json:"kill,omitempty"`     // the first request to kill it
	PreviousKill *KillRequest        `json:"back,omitempty"`     // its Kill before it last started over
	Supervisor   *Supervisor         `json:"brain,omitempty"`
	Clearing     bool                `json:"clearing,omitempty"` // all its processes are being killed
	DiskFull     bool                `json:"full,omitempty"`     // the disk is full, so nothing is started
	Pause        *PauseRequest       `json:"pause,omitempty"`    // a user has paused it
	Disk         *DiskExceeded       `json:"disk,omitempty"`     // set if it has exceeded its disk limit
	Unkillable   []UnkillableProcess `json:"undead,omitempty"`   // processes that were killed but have not exited

	ResultDependsOnFinals bool `json:"-"`                      // see the method of Machine
	FinalFailed           bool `json:"final_failed,omitempty"` // Result is FAILED only because of a final process

	StorageWait string `json:"storage_wait,omitempty"` // why the task does not have one of its volumes yet
	Detached    string `json:"detached,omitempty"`     // how the link to a volume was replaced

	// Undo explains the undo of a deployment that has brought the task back. UndoneTask is the ID of
	// the task whose failure has caused it, if any.
	Undo       string `json:"undo,omitempty"`
	UndoneTask string `json:"undone_task,omitempty"`

	Checks    []CheckState      `json:"checks,omitempty"`  // the task-level checks, even without a result
	Snoozes   []Snooze          `json:"snoozes,omitempty"` // those that have not ended
	Unhealthy *UnhealthyVerdict `json:"sick,omitempty"`    // the verdict that has ended the task

	// Permission is the task's request under a restart budget, if it has one.
	Permission *Permission `json:"permission,omitempty"`

	// Calls are the lifecycle calls, in their order, once the task ends.
	Calls []LifecycleCall `json:"calls,omitempty"`

	// Resized are the limits that users have changed, by process; "" is for the task's.
	Resized map[string]task.Resources `json:"resized,omitempty"`

	Watch Watch `json:"-"` // for a deployment on a host

	Records   uint64         `json:"records"` // records written so far, including those that were compacted
	Counts    Counts         `json:"counts"`
	Processes []ProcessState `json:"processes"` // in file order
}

// KillRequest is a kill request and its time.
type KillRequest struct {
	KillRequested
	At Instant `json:"at"`
}

// Supervisor identifies a supervisor, and when it attached to the task.
type Supervisor struct {
	Attached
	At Instant `json:"at"`
}

// Counts summarizes the processes of both plans. Each process is counted in exactly one of
// Waiting, Live, Finished and Failed. Runs is the total number of their runs.
type Counts struct {
	Processes int `json:"processes"`
	Waiting   int `json:"waiting"`
	Live      int `json:"live"`
	Finished  int `json:"finished"`
	Failed    int `json:"failed"` // with no retries left
	Runs      int `json:"runs"`
}

// ProcessState is the view of one process. Type process describes the underlying fields.
type ProcessState struct {
	Name           string     `json:"name"`
	Final          bool       `json:"final,omitempty"`
	Daemon         bool       `json:"daemon,omitempty"`
	Ephemeral      bool       `json:"ephemeral,omitempty"`
	State          RunState   `json:"state"`                // of the live run, or of the last run if Retired is set; otherwise WAITING
	Retired        Retirement `json:"over,omitempty"`       // why it will not run again; "": it may
	HeldBy         string     `json:"held_by,omitempty"`    // the user who stopped it; it is held until it is started
	RestartPending bool       `json:"again,omitempty"`      // a user wants another run as soon as this one has ended
	Runs           int        `json:"runs"`                 // number of runs so far, including the live one
	Failures       int        `json:"failures"`             // failures that count towards max_failures
	Failed         int        `json:"failed,omitempty"`     // all runs that have failed
	NextStart      int64      `json:"next_start,omitempty"` // boot time before which the next run does not start
	WaitReasons    []string   `json:"waits,omitempty"`      // reasons why it does not run, as sentences

	Tolerated  bool  `json:"tolerated,omitempty"`   // it has failed and counts as finished; see TolerateStep
	Tolerable  bool  `json:"tolerable,omitempty"`   // it has not finished, and will be Tolerated if it keeps failing
	RetryUntil int64 `json:"retry_until,omitempty"` // boot time until which it is retried; see StepRule

	UndoRuns int `json:"-"` // runs that were the first after an undo
	OOMKills int `json:"-"` // recorded for all runs so far, including those that History no longer has

	Streak  Streak       `json:"streak,omitzero"`
	Checks  []CheckState `json:"checks,omitempty"`  // all checks of the process, with their state in the live or the last run
	History []Run        `json:"history,omitempty"` // the runs that are kept, the live one last
}

// Restarts returns the number of runs, except for the first one, and the first after each undo.
func (p *ProcessState) Restarts() int { return max(0, p.Runs-1-p.UndoRuns) }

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
	RetiredFinished Retirement = "finished" // it has succeeded, or its failure is harmless (ephemeral, or TolerateStep)
	RetiredFailed   Retirement = "failed"   // it has no retries left, which counts toward the task's max_failures
)

// Run is the state of one run. Both State and Snapshot contain it.
//
//	Forking ─▶ FORKED ─ Started ─▶ RUNNING ─ Ended ─▶ SUCCESS, FAILED, KILLED or LOST
//
// Ended can also follow Forking directly. Stopping a run does not change its State: it sets
// PreStop, Stop and Kill, in that order, and any of them may be skipped. An Instant is zero until
// its event has happened.
type Run struct {
	Run     int      `json:"run"` // its number within the process
	State   RunState `json:"state"`
	Pid     int      `json:"pid,omitempty"`
	Start   int64    `json:"start,omitempty"`  // the pid's start time, in clock ticks since boot
	Forked  Instant  `json:"forked"`           // when the machine decided to start it
	Started Instant  `json:"started,omitzero"` // when its command was executed
	Ready   Instant  `json:"ready,omitzero"`   // when it sent READY=1
	Ended   Instant  `json:"ended,omitzero"`   // by the shim's clock

	// Extended is the latest boot time that the run has requested with EXTEND_TIMEOUT_USEC, or 0;
	// see extend.
	Extended int64 `json:"extended,omitempty"`

	// Exit, Signal, Core, Reason and Rusage are copied from the Ended record.
	Exit   *int   `json:"exit,omitempty"`
	Signal int    `json:"signal,omitempty"`
	Core   bool   `json:"core,omitempty"`
	Reason string `json:"reason,omitempty"`
	Rusage Rusage `json:"rusage,omitzero"`

	// Tail is an excerpt of the stderr of a failed run. Few runs keep theirs; see pruneOutput.
	Tail string `json:"tail,omitempty"`

	// Orphans is the number of descendants that the run left when it ended. It is not counted
	// down, but drops to 0 when all of them are gone.
	Orphans int `json:"left,omitempty"`

	// OOM is set if the run ended because of an OOM kill. Compare OOMKilled.
	OOM *OOM `json:"oom,omitempty"`

	// SuspendedFor is the total length, in nanoseconds, of the completed periods that
	// ready_timeout and max_runtime do not count. SuspendedSince is the boot time at which the
	// current such period began, or 0. See timeoutsSuspended.
	SuspendedFor   int64 `json:"stood,omitempty"`
	SuspendedSince int64 `json:"stands,omitempty"`

	// PreStop, Stop and Kill are set when the machine decides to run the pre_stop hook, to send
	// the stop signal, and to kill the live run. The run may have ended before the action reached
	// it; see classifyExit.
	PreStop *PreStopState `json:"pre_stop,omitempty"`
	Stop    *StopState    `json:"stop,omitempty"`
	Kill    Cause         `json:"kill,omitempty"`

	// Signals are the signals that users have requested for the run.
	Signals []SignalRequest `json:"signals,omitempty"`

	StdoutTail string `json:"stdout_tail,omitempty"` // last lines of stdout; kept like Tail
	Lingered   bool   `json:"lingered,omitempty"`    // see Ended

	// Healthy is when all checks of the process first passed together in this run. It stays set if
	// they fail later, and is never set for a process without checks.
	Healthy Instant `json:"healthy,omitzero"`

	// Checks holds the states of the checks that have had a result in this run or an earlier one,
	// in no particular order. Only the last two runs keep them.
	Checks []CheckState `json:"checks,omitempty"`

	// Unhealthy is the verdict because of which the run is restarted, or nil. Once it is set, the
	// run is no longer probed.
	Unhealthy *UnhealthyVerdict `json:"sick,omitempty"`

	// DependencyLost is true if an edge with on_lost: restart has been unsatisfied at some time
	// during the run. DependenciesRestored is true while, in addition, all such edges are
	// satisfied again; the run is then restarted.
	DependencyLost       bool `json:"bereft,omitempty"`
	DependenciesRestored bool `json:"rejoined,omitempty"`

	// DependencyNote describes the last edge with on_lost: stop or restart that the run has lost:
	// "db is no longer healthy".
	DependencyNote string `json:"lost,omitempty"`

	// RestartedBy is the user who requested a restart while the run was live or had orphans, or
	// "".
	RestartedBy string `json:"wanted,omitempty"`

	// OOMKilled is set if the kernel OOM-killed one of the run's processes, and the run continued.
	OOMKilled *SurvivedOOM `json:"thinned,omitempty"`

	Evidence []Evidence `json:"evidence,omitempty"` // the oldest first

	// OrphanStop and OrphanKill are like Stop and Kill, for the orphans of a run that has ended.
	OrphanStop *StopState `json:"left_stop,omitempty"`
	OrphanKill Cause      `json:"left_kill,omitempty"`
}

// Live reports whether the run has not ended.
func (r *Run) Live() bool { return r.State == Forked || r.State == Running }

// SurvivedOOM describes OOM kills that a run has survived.
type SurvivedOOM struct {
	OOM
	At Instant `json:"at"` // when the last one was recorded
}

// StopState describes the decision to send a stop signal.
type StopState struct {
	Cause    Cause       `json:"cause"`
	Signal   task.Signal `json:"signal"`
	Deadline int64       `json:"by"` // boot time at which the kill follows
	At       Instant     `json:"at"`
}

// SignalRequest counts how often users requested one signal for a run.
type SignalRequest struct {
	Signal task.Signal `json:"signal"`
	Times  int         `json:"times"`
}
