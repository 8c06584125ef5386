package taskctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/worker"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// A command that has stopped a task owes the host a start, and nothing else would make up for it. So each
// step from the stop to the start is repeated for as long as it fails because of the host. A step must be
// safe to repeat, and to resume halfway.

// RetryInterval is the time between two attempts of such a step.
const RetryInterval = time.Second

// maxCommandWait is how long a command waits for a fault to end before it fails, and leaves the work to its
// worker, if it has one. It waits for disk space without a limit.
const maxCommandWait = 30 * time.Second

// classifiedError is an error for which the state of the task, and not its cause, decides whether to retry.
type classifiedError struct {
	error
	retry bool
}

func (e *classifiedError) Unwrap() error { return e.error }

// retryable marks an error as one after which Retry continues, whatever its cause.
func retryable(err error) error { return &classifiedError{error: err, retry: true} }

// IsRetryable reports whether err is a failure of the host, which may end.
func IsRetryable(err error) bool {
	if classified, ok := errors.AsType[*classifiedError](err); ok {
		return classified.retry
	}
	isDiskError := disk.IsFull(err) || errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EIO)
	return isDiskError || taskdir.IsShortage(err)
}

// Retry calls step until it no longer fails because of the host, as for lack of space or descriptors. It
// ends with ErrStartCanceled if another command cancels the Turn, and gives up if the task's disk has failed.
func (c *Controller) Retry(ctx context.Context, step func() error) error {
	err := step()
	switch {
	case !IsRetryable(err):
		return err
	case disk.IsFull(err):
		c.IO.Logf("the disk is full; the task starts when there is space: %v", err)
	default:
		c.IO.Logf("the service may be down; retrying until this error ends: %v", err)
	}
	firstFailure := time.Now()
	defer c.Turn.recordRetry(nil)
	for IsRetryable(err) {
		c.Turn.recordRetry(err)
		if !disk.IsFull(err) && time.Since(firstFailure) > maxCommandWait {
			if c.Turn.isOnFailedDisk() {
				return abandonedError(err)
			}
			if !worker.Release(ctx, fmt.Errorf("%w; the service may be down; the operation continues in the background until this error ends", err)) {
				return err
			}
			c.Turn.isUnattended = true
		}
		if waitErr := c.awaitNextAttempt(ctx); waitErr != nil {
			return waitErr
		}
		err = step()
	}
	return err
}

// abandonedError returns the error with which a worker gives up on a failed disk. To repair such a disk, the
// operator must unmount it, which the worker's open files would prevent, and no stop could cancel the worker.
// The journal and the undo file already say what a resume has to start.
func abandonedError(cause error) error {
	err := fmt.Errorf(`%w; the service may be down; repair the disk, and then run "dewar resume --all"`, cause)
	return &classifiedError{error: err, retry: false}
}

// awaitNextAttempt returns an error if there must be none.
func (c *Controller) awaitNextAttempt(ctx context.Context) error {
	if c.Turn.isUnattended {
		if err := c.Turn.yield(); err != nil {
			return err
		}
	}
	if !worker.Sleep(ctx, RetryInterval) {
		return context.Cause(ctx)
	}
	if c.Turn.isUnattended {
		if err := c.Turn.regain(); err != nil {
			return err
		}
	}
	return c.Turn.check()
}

// StopBeforeStart stops a task gracefully, and waits until it has finished. It behaves like Retry, but ends if
// the task turns out to be running without a stop: either none has begun, or someone has started it again.
func (c *Controller) StopBeforeStart(ctx context.Context, dir task.Dir, opts KillOptions) error {
	opts.keepPending = c.Turn.Marks != nil
	opts.isRetried = true
	var stopErr error
	checkStopping := func() error {
		v, err := ReadComplete(dir)
		if err != nil || opts.MustStop || v.Finished() || v.Stopping() {
			return err
		}
		return &classifiedError{error: stopErr, retry: false}
	}
	return c.Retry(ctx, func() error {
		if stopErr != nil {
			if err := checkStopping(); err != nil {
				return err
			}
		}
		stopErr = c.stop(ctx, dir, opts)
		if cmdio.ExitCode(stopErr) != cmdio.ExitSystem {
			return stopErr
		}
		return cmp.Or(checkStopping(), retryable(stopErr))
	})
}

// ResumePending is Resume for a task that this process has just made active. It behaves like Retry for as
// long as the task has neither a shim nor a supervisor; a shim retries by itself.
func (c *Controller) ResumePending(ctx context.Context, dir task.Dir, timeout time.Duration, asJSON bool) error {
	return c.Retry(ctx, func() error {
		resumeErr := c.Resume(ctx, []task.Dir{dir}, timeout, asJSON)
		if cmdio.ExitCode(resumeErr) != cmdio.ExitSystem {
			return resumeErr
		}
		if v, err := ReadComplete(dir); err == nil && v.Unsupervised() {
			return retryable(resumeErr)
		}
		return resumeErr
	})
}

// ReadComplete is like Read, but fails if a shortage has left the view incomplete.
func ReadComplete(dir task.Dir) (*taskdir.View, error) {
	v, err := Read(dir)
	if err != nil {
		return nil, err
	}
	return v, v.Shortage()
}
