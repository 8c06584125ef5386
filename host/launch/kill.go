package launch

import (
	"context"
	"errors"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Kill requests that a task stop, without waiting for it. If a supervisor responds within
// timeout, delivered is true. Otherwise Kill stores the request in the task directory (see
// Shutdown). See Call for wake.
func Kill(ctx context.Context, dir task.Dir, req taskdir.StopRequest, timeout time.Duration, wake func() error) (delivered bool, err error) {
	callCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var wakeErr error
	grace := task.Duration(req.Grace)
	err = Call(callCtx, dir, control.PathKill, control.Kill{Grace: &grace, Reason: req.Reason, Cause: req.Cause, Shutdown: req.Shutdown}, nil, func() error {
		wakeErr = wake()
		return wakeErr
	})
	switch {
	case err == nil:
		return true, nil
	case ctx.Err() != nil, wakeErr != nil, isRejected(err):
		return false, err
	}
	// The supervisor is missing, unresponsive, or died during the request. Repeating the
	// request is harmless.
	if err := Shutdown(dir, req); err != nil {
		return false, err
	}
	holders, err := taskdir.ReadLockHolders(dir)
	if err == nil && holders.Shim == 0 && holders.Supervisor == 0 {
		err = wake()
	}
	return false, err
}

func isRejected(err error) bool {
	var rejected *control.RejectedError
	return errors.As(err, &rejected)
}
