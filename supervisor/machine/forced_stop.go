package machine

import (
	"fmt"
	"time"
)

// StopPrecision is the accuracy of ForcedStop.Allowed. A stop is recorded shortly after its deadline
// is chosen.
const StopPrecision = time.Second / 10

// ForcedStop is a stop that ran out of time and ended with SIGKILL.
type ForcedStop struct {
	StopState
	subject string // what was killed
}

// ForcedStop returns the forced stop of a run of the named process, or of its orphans. ok is false
// if there was none. r must have exited, or be nil.
func (r *Run) ForcedStop(process string) (stop ForcedStop, ok bool) {
	switch {
	case r == nil:
	case r.stopTimedOut():
		return ForcedStop{StopState: *r.Stop, subject: process}, true
	case r.OrphanStop != nil && r.OrphanKill == CauseTimeout:
		return ForcedStop{StopState: *r.OrphanStop, subject: "a child process of " + process}, true
	}
	return ForcedStop{}, false
}

// stopTimedOut reports whether an exited run was killed because it outlasted its stop signal.
func (r *Run) stopTimedOut() bool {
	if r.Stop == nil || r.Stop.Signal.Number() == sigkill {
		return false
	}
	if r.Kill == CauseTimeout {
		return true
	}
	// At the task's stop deadline, all runs are killed together, without a record for each. The
	// signal describes only the main process, which may be a shell that died of the stop signal.
	return r.Signal != 0 && r.Ended.Boot >= r.Stop.Deadline
}

// Allowed returns the time between the stop signal and the kill.
func (s ForcedStop) Allowed() time.Duration { return max(0, time.Duration(s.Deadline-s.At.Boot)) }

// Describe returns a sentence about the stop.
func (s ForcedStop) Describe() string {
	return fmt.Sprintf("%s did not exit within %s of SIG%s, and was killed with SIGKILL", s.subject, s.Allowed().Round(StopPrecision), s.Signal)
}
