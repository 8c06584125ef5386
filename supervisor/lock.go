package supervisor

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// takeLock takes the task's lock. It waits for another supervisor that is just ending.
func takeLock(ctx context.Context, dir task.Dir) (*shim.LockFile, error) {
	var lock *shim.LockFile
	err := retryLock(ctx, func() (bool, error) {
		l, err := shim.Lock(dir.Lock())
		if errors.As(err, new(*shim.HeldError)) {
			return false, err
		}
		lock = l
		return true, err
	})
	switch {
	case errors.As(err, new(*shim.HeldError)):
		return nil, fmt.Errorf("%w: %w", ErrHeld, err)
	case errors.Is(err, syscall.ENOENT):
		return nil, fmt.Errorf("%w: %w", ErrMisuse, err)
	}
	return lock, err
}

// retryLock calls try until it is done, or still fails after Patience. It has to poll: the
// kernel does not announce that a lock was released.
func retryLock(ctx context.Context, try func() (done bool, err error)) error {
	const pause = 5 * time.Millisecond
	end := time.Now().Add(Patience)
	for {
		done, err := try()
		if done || err != nil && time.Now().After(end) {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		}
	}
}
