package jobutil

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/client"
)

// WithExitCode attaches the exit status that corresponds to an error response of the scheduler.
// It returns other errors unchanged.
func WithExitCode(err error) error {
	switch code := client.StatusCode(err); {
	case code == http.StatusConflict:
		return cmdio.ConflictError(err)
	case code >= 400 && code < 500:
		return cmdio.UsageError(err)
	}
	return err
}

// UsageErrorf formats an error with the exit status cmdio.ExitUsage.
func UsageErrorf(format string, args ...any) error {
	return cmdio.UsageError(fmt.Errorf(format, args...))
}

// ConflictErrorf formats an error with the exit status cmdio.ExitConflict.
func ConflictErrorf(format string, args ...any) error {
	return cmdio.ConflictError(fmt.Errorf(format, args...))
}

// FailureErrorf formats an error with the exit status cmdio.ExitFailed.
func FailureErrorf(format string, args ...any) error {
	return &cmdio.ExitError{Code: cmdio.ExitFailed, Err: fmt.Errorf(format, args...)}
}

// JoinDistinct is like errors.Join, but keeps only the first of several errors with the same
// message, such as those for an unreachable scheduler.
func JoinDistinct(errs ...error) error {
	var distinct []error
	seen := map[string]bool{}
	for _, err := range errs {
		if err != nil && !seen[err.Error()] {
			seen[err.Error()] = true
			distinct = append(distinct, err)
		}
	}
	return errors.Join(distinct...)
}
