package machine

import "github.com/dewarhq/dewar/task"

// Records of what happens before a stop signal: the life-cycle calls of a task that ends,
// and the pre_stop of a run that is to be stopped.

type (
	// Calling says that a life-cycle call is about to be made.
	Calling struct {
		Step     Step  `json:"step"`
		By       int64 `json:"by"`        // boot time until which to wait for its effect, if it was Heard
		AnswerBy int64 `json:"answer_by"` // boot time until which to wait for its answer; not before By
	}

	// Called says that a life-cycle call was answered, or that it cannot be.
	Called struct {
		Step  Step   `json:"step"`
		Heard bool   `json:"heard,omitempty"` // a process may act on it, so the wait continues
		Said  string `json:"said"`            // the result, as the end of a sentence: "was answered 404"
	}

	// HooksDone says that the life-cycle calls are over; the stop signals come next.
	HooksDone struct{}

	// PreStopping says that the run's pre_stop is about to begin.
	PreStopping struct {
		task.RunID
		Cause Cause `json:"cause"` // of the stop
		By    int64 `json:"by"`    // boot time at which the stop signal is sent even if the pre_stop is not over
	}

	// PreStopped says that the run's pre_stop is over.
	PreStopped struct {
		task.RunID
		Failure string `json:"failure,omitempty"` // a sentence; empty: it succeeded
	}
)

func (Calling) record() string     { return "calling" }
func (Called) record() string      { return "called" }
func (HooksDone) record() string   { return "parted" }
func (PreStopping) record() string { return "pre-stopping" }
func (PreStopped) record() string  { return "pre-stopped" }

// Step is one of the life-cycle calls.
type Step string

const (
	Leave            Step = "leave"             // comes first and calls no process: takes back the task's announcement
	GracefulShutdown Step = "graceful shutdown" // the first call: asks the processes to finish their present work
	Shutdown         Step = "shutdown"          // the second call: asks them to end now
)

type (
	// Call makes a life-cycle call. The loop answers it with a Called. The answer to Leave
	// is never Heard, because there is nothing to wait for once it is done.
	Call struct {
		Step     Step
		Port     task.Port // Leave has no port and no endpoint
		Endpoint string
		By       int64 // boot time at which it is given up
	}

	// PreStop runs a run's pre_stop. The loop answers it with a PreStopped.
	PreStop struct {
		task.RunID
		By int64 // boot time at which it is given up
	}
)

func (Call) act()    {}
func (PreStop) act() {}

// LifecycleCall is a life-cycle call that was made or is in progress.
type LifecycleCall struct {
	Calling
	At       Instant `json:"at"`
	Endpoint string  `json:"endpoint,omitempty"`
	Over     bool    `json:"over,omitempty"`  // it was answered, or cannot be
	Heard    bool    `json:"heard,omitempty"` //
	Said     string  `json:"said,omitempty"`  // the result, as the end of a sentence
}

// until returns the boot time at which the next step is due.
func (c *LifecycleCall) until() int64 {
	switch {
	case !c.Over:
		return c.AnswerBy
	case c.Heard:
		return c.By
	}
	return past
}

// PreStopState is the state of a run's pre_stop.
type PreStopState struct {
	Cause   Cause   `json:"cause"` // of the stop
	By      int64   `json:"by"`    // boot time at which the stop signal is sent even if the pre_stop is not over
	At      Instant `json:"at"`
	Over    bool    `json:"over,omitempty"`
	Failure string  `json:"failure,omitempty"` // a sentence
}
