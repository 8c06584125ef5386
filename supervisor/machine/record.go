package machine

import (
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// Instant is a point in time by two clocks. Deadlines use Boot, which never jumps but restarts
// with the host. Wall is for display, and for comparisons that must survive a reboot, such as
// those of a Streak.
type Instant struct {
	Boot int64 `json:"boot"` // CLOCK_BOOTTIME, nanoseconds since the host booted
	Wall int64 `json:"wall"` // CLOCK_REALTIME, nanoseconds since 1970
}

// Record is one entry of a task's journal: something that has happened, or something that
// was decided and is about to be done. A journal begins with a Created, or with a Snapshot
// and the SnapshotRest that belong to it.
type Record interface{ record() string }

// TypeOf returns the record's type as it is spelled in the journal: "forking".
func TypeOf(r Record) string { return r.record() }

type (
	// Created is the first record of a journal.
	Created struct {
		ID     string `json:"id"`
		Name   string `json:"name"`
		Format int    `json:"format"` // of the journal: 1
	}

	// Attached records that a new supervisor controls the task from here on.
	Attached struct {
		Pid     int    `json:"pid"`
		Version string `json:"version"`
		BootID  string `json:"boot_id"`
	}

	// Forking records that a run was decided on; the shim is about to be asked to start it.
	Forking struct {
		task.RunID
	}

	// Started records that the run's command was executed.
	Started struct {
		task.RunID
		Pid   int     `json:"pid"`
		Start int64   `json:"start"` // the pid's start time, clock ticks since boot, as in /proc/<pid>/stat
		At    Instant `json:"at"`    // by the shim's clock; zero: the time of the record
	}

	// Ready records that the run sent READY=1.
	Ready struct {
		task.RunID
	}

	// Extended records that the run sent EXTEND_TIMEOUT_USEC: by the deadline it will send that
	// again, be ready, or have exited.
	Extended struct {
		task.RunID
		Deadline int64 `json:"by"` // boot time
	}

	// Stopping records that a stop signal is about to be sent to the run or, if the run has ended,
	// to its orphans.
	Stopping struct {
		task.RunID
		Cause    Cause       `json:"cause"`
		Signal   task.Signal `json:"signal"`
		Deadline int64       `json:"by"` // boot time at which the kill follows
	}

	// Killing records that the run or, if it has ended, its orphans are about to be killed.
	Killing struct {
		task.RunID
		Cause Cause `json:"cause"`
	}

	// Ended records that the run is over: its main process has exited and its session is
	// empty, or it could not be started, or it is lost.
	Ended struct {
		task.RunID
		State   RunState `json:"state"` // SUCCESS, FAILED, KILLED or LOST
		Exit    *int     `json:"exit,omitempty"`
		Signal  int      `json:"signal,omitempty"` // that ended it
		Core    bool     `json:"core,omitempty"`
		Reason  string   `json:"reason,omitempty"` // details beyond the exit status and signal
		At      Instant  `json:"at"`               // by the shim's clock
		Rusage  Rusage   `json:"rusage"`
		Tail    string   `json:"tail,omitempty"` // an excerpt of stderr, if the run failed
		Orphans int      `json:"left,omitempty"` // number of live descendants in other sessions
		OOM     *OOM     `json:"oom,omitempty"`  // set if the kernel OOM-killed a process of the run

		StdoutTail string `json:"stdout_tail,omitempty"` // an excerpt of stdout, if the run failed
		Lingered   bool   `json:"lingered,omitempty"`    // the run's session outlasted its main process by a second, as after "server &"
		MayRetry   bool   `json:"may_retry,omitempty"`   // the step gets its retries before its failure is tolerated; see steps.go
	}

	// OrphansExited records that the descendants that an ended run had left are gone.
	OrphansExited struct {
		task.RunID
	}

	// KillRequested records a request to end the task. Grace replaces finalization_wait as the
	// time until the stop deadline; with 0, the task is cleared at once.
	KillRequested struct {
		Grace  task.Duration `json:"grace"`
		Lose   bool          `json:"lose,omitempty"`   // end as LOST rather than KILLED
		By     string        `json:"by"`               // the requester: "uid 0 (root), dewar kill"
		Reason string        `json:"reason,omitempty"` // only displayed

		// Cause is absent from the records of releases up to 0.15, so read it with Why.
		Cause health.KillCause `json:"cause,omitzero"`

		// Shutdown is true if the task is stopped because its host shuts down. Unless another kill
		// is requested as well, the task starts over after the boot; see after_shutdown.go.
		Shutdown bool `json:"shutdown,omitempty"`
	}

	// RestartRequested, StopRequested and StartRequested record a user's request to restart one process, to
	// stop and hold it, or to start it again.
	RestartRequested struct {
		Process string `json:"process"`
		By      string `json:"by"`
	}
	StopRequested struct {
		Process string `json:"process"`
		By      string `json:"by"`
	}
	StartRequested struct {
		Process string `json:"process"`
		By      string `json:"by"`

		// Retry is true if the record is not from a user, and has no effect. Releases 0.9 to 0.15 wrote
		// one before each retry of a step.
		Retry bool `json:"retry,omitempty"`
	}

	// SignalRequested records a user's request to send a signal to a run.
	SignalRequested struct {
		task.RunID
		Signal task.Signal `json:"signal"`
		By     string      `json:"by"`
	}

	// Cleaning records that the ordinary plan is over, and fixes the task's result. The processes
	// that are still alive are stopped next.
	Cleaning struct {
		Result   TaskState `json:"result"` // SUCCESS, FAILED, KILLED or LOST
		Reason   string    `json:"reason"`
		Deadline int64     `json:"by"` // the stop deadline
	}

	// Finalizing records that no ordinary process is alive anymore, so that the final plan is
	// next.
	Finalizing struct{}

	// Clearing records that all processes of the task are about to be killed.
	Clearing struct{}

	// Cleared records that the task has no live processes. It follows a Clearing.
	Cleared struct {
		// Delay is the time that was spent waiting for daemons of a task without cgroups. It postpones
		// the stop deadline, so that the final processes keep their time, but never extends the grace
		// period of a kill.
		Delay task.Duration `json:"delay,omitempty"`
	}

	// Finished records the task's terminal state. Of the known records, only Attached can follow
	// it.
	Finished struct {
		State  TaskState `json:"state"`
		Reason string    `json:"reason"`
	}

	// Unknown is a record of a type that this version does not know. It counts for the
	// sequence numbers and is otherwise ignored. A journal that has one cannot be
	// compacted.
	Unknown struct {
		Type string `json:"-"`
	}
)

// These names are stored in journals, so they must not follow a renamed type.
func (Created) record() string          { return "created" }
func (Attached) record() string         { return "taken up" }
func (Forking) record() string          { return "forking" }
func (Started) record() string          { return "started" }
func (Ready) record() string            { return "ready" }
func (Extended) record() string         { return "extended" }
func (Stopping) record() string         { return "stopping" }
func (Killing) record() string          { return "killing" }
func (Ended) record() string            { return "ended" }
func (OrphansExited) record() string    { return "emptied" }
func (KillRequested) record() string    { return "kill asked" }
func (RestartRequested) record() string { return "restart asked" }
func (StopRequested) record() string    { return "stop asked" }
func (StartRequested) record() string   { return "start asked" }
func (SignalRequested) record() string  { return "signal asked" }
func (Cleaning) record() string         { return "cleaning" }
func (Finalizing) record() string       { return "finalizing" }
func (Clearing) record() string         { return "clearing" }
func (Cleared) record() string          { return "cleared" }
func (Finished) record() string         { return "finished" }
func (Snapshot) record() string         { return "snapshot" }
func (SnapshotRest) record() string     { return "snapshot rest" }
func (u Unknown) record() string        { return u.Type }

// Rusage is the resource usage of a run, including the children that it has waited for.
type Rusage struct {
	User   int64 `json:"user"`   // nanoseconds
	System int64 `json:"system"` // nanoseconds
	MaxRSS int64 `json:"maxrss"` // bytes
}

// RunState is the state of a run. A process without a live run is WAITING.
type RunState string

const (
	Waiting    RunState = "WAITING"
	Forked     RunState = "FORKED"
	Running    RunState = "RUNNING"
	RunSuccess RunState = "SUCCESS"
	RunFailed  RunState = "FAILED"
	RunKilled  RunState = "KILLED"
	RunLost    RunState = "LOST"
)

// TaskState is the state of a task.
type TaskState string

const (
	Active          TaskState = "ACTIVE"
	StateCleaning   TaskState = "CLEANING"
	StateFinalizing TaskState = "FINALIZING"
	Success         TaskState = "SUCCESS"
	Failed          TaskState = "FAILED"
	Killed          TaskState = "KILLED"
	Lost            TaskState = "LOST"
)

// IsTerminal reports whether a task in this state has ended.
func (s TaskState) IsTerminal() bool {
	switch s {
	case Success, Failed, Killed, Lost:
		return true
	}
	return false
}

// Cause is the reason for which a run is stopped or killed.
type Cause string

const (
	CauseKill         Cause = "kill"      // the task ends as KILLED or LOST
	CauseCleanup      Cause = "cleanup"   // the task ends as SUCCESS or FAILED
	CauseRestart      Cause = "restart"   // a user requested a restart
	CauseStop         Cause = "stop"      // a user requested a stop
	CauseNotReady     Cause = "not ready" // ready_timeout has passed
	CauseRuntime      Cause = "runtime"   // max_runtime has passed
	CauseHealth       Cause = "health"    // one of its checks is unhealthy
	CauseDependency   Cause = "lost"      // an edge with on_lost is, or was, no longer satisfied
	CauseTimeout      Cause = "timeout"   // stop_timeout has passed since the stop signal
	CauseStopDeadline Cause = "budget"    // the task's stop deadline has passed; Decide clears the task instead of recording this
	CauseNextRun      Cause = "next run"  // orphans must be gone before the next run
)
