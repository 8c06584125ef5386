package machine

import "github.com/dewarhq/dewar/task"

// Decision is a record to write, and the action to perform once the record is written and applied.
// Action is nil if there is only the record.
type Decision struct {
	Record Record
	Action Action
}

// Action is a side effect that the supervisor performs for the machine.
type Action interface{ act() }

type (
	// Spawn starts a run.
	Spawn struct{ task.RunID }

	// Stop sends a run its stop signal. Its record is a Stopping.
	Stop struct {
		task.RunID
		Signal task.Signal
		To     task.StopTo
	}

	// Signal sends a run a signal that a user requested.
	Signal struct {
		task.RunID
		Signal task.Signal
		To     task.StopTo
	}

	// Kill kills all processes of a run, including descendants in other sessions.
	Kill struct{ task.RunID }

	// Clear kills all processes of the task and waits until none is left. The loop then writes
	// a Cleared record.
	Clear struct{}

	// End tells the shim that it may exit, because the task is finished.
	End struct{}
)

func (Spawn) act()  {}
func (Stop) act()   {}
func (Signal) act() {}
func (Kill) act()   {}
func (Clear) act()  {}
func (End) act()    {}
