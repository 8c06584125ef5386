package cmdio

import (
	"errors"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// Exit statuses. They are documented and must not change.
const (
	ExitSuccess  = 0
	ExitFailed   = 1
	ExitKilled   = 3
	ExitLost     = 4
	ExitConflict = 5   // in use, owned by another user, or already finished
	ExitCanaries = 6   // "job run" only: healthy canaries are waiting to be promoted
	ExitUsage    = 100 // invalid input; do not retry
	ExitSystem   = 111 // system failure; a retry may succeed
)

// ExitError is an error with an exit status. If Err is nil, nothing is printed.
type ExitError struct {
	Code int
	Err  error
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return ""
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }

// UsageError wraps err with the status ExitUsage.
func UsageError(err error) error { return &ExitError{Code: ExitUsage, Err: err} }

// ConflictError wraps err with the status ExitConflict.
func ConflictError(err error) error { return &ExitError{Code: ExitConflict, Err: err} }

// SilentExit returns an error that makes the program exit with code and print nothing.
// It returns nil for ExitSuccess.
func SilentExit(code int) error {
	if code == ExitSuccess {
		return nil
	}
	return &ExitError{Code: code}
}

// ExitCode returns the exit status for err. The default is ExitSystem.
func ExitCode(err error) int {
	if err == nil {
		return ExitSuccess
	}
	if e, ok := errors.AsType[*ExitError](err); ok {
		return e.Code
	}
	if _, ok := errors.AsType[*launch.OwnerError](err); ok {
		return ExitConflict
	}
	return ExitSystem
}

// StateExitCode returns the exit status of run and wait for a task's terminal state.
func StateExitCode(s machine.TaskState) int {
	switch s {
	case machine.Success:
		return ExitSuccess
	case machine.Failed:
		return ExitFailed
	case machine.Killed:
		return ExitKilled
	case machine.Lost:
		return ExitLost
	}
	return ExitSystem
}
