package supervisor

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/task"
)

// acquireLock acquires the task's lock, waiting for a supervisor that is exiting.
func acquireLock(ctx context.Context, dir task.Dir) (*filelock.RecordLock, error) {
	var lock *filelock.RecordLock
	err := retryLock(ctx, func() (bool, error) {
		l, err := filelock.Lock(dir.Lock())
		if errors.As(err, new(*filelock.HeldError)) {
			return false, err
		}
		lock = l
		return true, err
	})
	switch {
	case errors.As(err, new(*filelock.HeldError)):
		return nil, fmt.Errorf("%w: %w", ErrLocked, err)
	case errors.Is(err, syscall.ENOENT):
		return nil, fmt.Errorf("%w: %w", ErrUsage, err)
	}
	return lock, err
}

// retryLock calls try until it is done or still fails after WaitTimeout. It polls because the
// kernel does not report lock releases.
func retryLock(ctx context.Context, try func() (done bool, err error)) error {
	const pollInterval = 5 * time.Millisecond
	deadline := time.Now().Add(WaitTimeout)
	for {
		done, err := try()
		timedOut := err != nil && time.Now().After(deadline)
		if done || timedOut {
			return err
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		}
	}
}
