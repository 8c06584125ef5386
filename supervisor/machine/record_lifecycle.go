package machine

import "github.com/dewarhq/dewar/task"

// Records of what happens before a stop signal: the lifecycle calls of a task that ends,
// and the pre_stop of a run that is to be stopped.

type (
	// Calling records that a lifecycle call is about to be made.
	Calling struct {
		Step             LifecycleStep `json:"step"`
		Deadline         int64         `json:"by"`        // boot time until which the processes may act on the call, if it is Delivered
		ResponseDeadline int64         `json:"answer_by"` // boot time until which to wait for the response; not before Deadline
	}

	// Called records that a lifecycle call got a response, or cannot get one.
	Called struct {
		Step      LifecycleStep `json:"step"`
		Delivered bool          `json:"heard,omitempty"` // a process may act on it, so the wait continues
		Result    string        `json:"said"`            // the result, as the end of a sentence: "returned 404"
	}

	// CallsDone records that the lifecycle calls are over. The stop signals come next.
	CallsDone struct{}

	// PreStopping records that the run's pre_stop is about to begin.
	PreStopping struct {
		task.RunID
		Cause    Cause `json:"cause"` // of the stop
		Deadline int64 `json:"by"`    // boot time at which the stop signal is sent even if the pre_stop is not over
	}

	// PreStopped records that the run's pre_stop is over.
	PreStopped struct {
		task.RunID
		Failure string `json:"failure,omitempty"` // a sentence; empty: it succeeded
	}
)

func (Calling) record() string     { return "calling" }
func (Called) record() string      { return "called" }
func (CallsDone) record() string   { return "parted" }
func (PreStopping) record() string { return "pre-stopping" }
func (PreStopped) record() string  { return "pre-stopped" }

// LifecycleStep identifies one of the lifecycle calls. They are made in the order below.
type LifecycleStep string

const (
	WithdrawAnnouncement LifecycleStep = "leave"             // calls no process, but removes the task from ZooKeeper
	GracefulShutdown     LifecycleStep = "graceful shutdown" // asks the processes to finish their current work
	Shutdown             LifecycleStep = "shutdown"          // asks them to exit now
)

type (
	// Call makes a lifecycle call. The loop then writes a Called. WithdrawAnnouncement is never
	// Delivered, because there is nothing to wait for once it is done.
	Call struct {
		Step     LifecycleStep
		Port     task.Port // WithdrawAnnouncement has no port and no endpoint
		Endpoint string
		Deadline int64 // boot time at which it times out
	}

	// PreStop runs a run's pre_stop. The loop then writes a PreStopped.
	PreStop struct {
		task.RunID
		Deadline int64 // boot time at which it times out
	}
)

func (Call) act()    {}
func (PreStop) act() {}

// LifecycleCall is a lifecycle call that was made or is in progress.
type LifecycleCall struct {
	Calling
	At        Instant `json:"at"`
	Endpoint  string  `json:"endpoint,omitempty"`
	Completed bool    `json:"over,omitempty"`  // a Called was recorded
	Delivered bool    `json:"heard,omitempty"` // see Called
	Result    string  `json:"said,omitempty"`  // the result, as the end of a sentence
}

// nextDue returns the boot time at which the machine stops waiting for this call and moves on.
func (c *LifecycleCall) nextDue() int64 {
	switch {
	case !c.Completed:
		return c.ResponseDeadline
	case c.Delivered:
		return c.Deadline
	}
	return past
}

// PreStopState is the state of a run's pre_stop.
type PreStopState struct {
	Cause     Cause   `json:"cause"` // of the stop
	Deadline  int64   `json:"by"`    // boot time at which the stop signal is sent even if the pre_stop is not over
	At        Instant `json:"at"`
	Completed bool    `json:"over,omitempty"`    // it has exited, or has timed out
	Failure   string  `json:"failure,omitempty"` // a sentence
}
