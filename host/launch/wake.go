package launch

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/inotify"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Start starts a task's shim, which starts the supervisor, which in turn starts or recovers the
// task. If two shims start concurrently, only one takes the task. Start returns the errors of
// CheckOwner if the caller may not start the task. Both programs get the caller's DetachedEnv and,
// with task.Launch.Private, a new session keyring, because the caller's is revoked at its logout.
func Start(dir task.Dir, p Programs) error {
	if err := CheckOwner(dir); err != nil {
		return err
	}
	l, _ := taskdir.ReadLaunch(dir) // the supervisor reports an unusable file
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so no other goroutine gets the keyring
		if l.Private {
			proc.JoinNewKeyring()
		}
		started <- client.StartShimWithEnv(dir, p.Shim, p.Supervisor, DetachedEnv(os.Environ()))
	}()
	return <-started
}

// StartInForeground is Start for a task that is meant to end with its caller. Both programs get the
// whole environment, and the caller's session keyring.
func StartInForeground(dir task.Dir, p Programs) error {
	if err := CheckOwner(dir); err != nil {
		return err
	}
	return client.StartShim(dir, p.Shim, p.Supervisor)
}

// Wake starts a task's shim unless a shim or supervisor is running; a supervisor without a shim
// starts one itself. If the task's systemd scope no longer exists, this process first enters a
// new one (see EnterScope). If that fails, scopeErr holds the reason and the task is started
// anyway, so that it can be inspected and killed. When one process wakes several tasks, each
// gets its own scope.
func Wake(ctx context.Context, dir task.Dir, p Programs) (started bool, scopeErr, err error) {
	holders, err := taskdir.ReadLockHolders(dir)
	if err != nil {
		return false, nil, err
	}
	if holders.Shim != 0 || holders.Supervisor != 0 {
		return false, nil, nil
	}
	if err := CheckOwner(dir); err != nil {
		return false, nil, err
	}
	scopeState.Lock()
	defer scopeState.Unlock()
	scopeErr = retryIfRequired(func() error { return reenterScope(ctx, dir) })
	if scopeErr != nil && scopeState.required {
		return false, nil, scopeErr
	}
	if err := Start(dir, p); err != nil {
		return false, scopeErr, err
	}
	return true, scopeErr, nil
}

// WaitForLockHolder returns the PID of the task's shim or, failing that, its supervisor. It waits up
// to a second for a newly started shim, and then returns 0.
func WaitForLockHolder(ctx context.Context, dir task.Dir) (pid int, err error) {
	err = waitForHolders(ctx, dir, func(holders taskdir.LockHolders) bool {
		if pid = holders.Shim; pid == 0 {
			pid = holders.Supervisor
		}
		return pid != 0
	})
	return pid, err
}

// waitForHolders waits up to a second until done returns true for the task's lock holders.
func waitForHolders(ctx context.Context, dir task.Dir, done func(taskdir.LockHolders) bool) (err error) {
	w, err := inotify.WatchDir(string(dir), dirEvents)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	delay := minRetryDelay
	for start := time.Now(); ; {
		holders, err := taskdir.ReadLockHolders(dir)
		if err != nil || done(holders) || time.Since(start) > shimLockTimeout {
			return err
		}
		if _, err := w.Wait(ctx, time.Now().Add(delay)); err != nil {
			return err
		}
		delay = min(2*delay, maxRetryDelay)
	}
}

// dirEvents are the inotify events on a task directory that indicate that its shim or
// supervisor may have started or stopped listening.
const dirEvents = unix.IN_CREATE | unix.IN_MOVED_TO | unix.IN_DELETE

// minRetryDelay and maxRetryDelay bound the delay between connection attempts: a socket may
// appear shortly before anything listens on it.
//
// shimLockTimeout is how long a new shim may take to acquire its lock.
const (
	shimLockTimeout = time.Second
	minRetryDelay   = 5 * time.Millisecond
	maxRetryDelay   = 640 * time.Millisecond
)

// Call sends a request to a task's supervisor and decodes the reply into response, unless that
// is nil. If no supervisor responds, Call waits for one until ctx is done. A shim that is
// backing off is told to start the next supervisor immediately. If there is neither a shim nor
// a supervisor, Call invokes wake, which can abort the wait by returning an error, for example
// because the task just finished. The error comes from wake or control.Do, and wraps
// control.ErrNoSupervisor if no supervisor responded.
func Call(ctx context.Context, dir task.Dir, path string, request, response any, wake func() error) error {
	w, err := inotify.WatchDir(string(dir), dirEvents)
	if err != nil {
		return err
	}
	err = callWithRetry(ctx, w, dir, path, request, response, wake)
	return errors.Join(err, w.Close())
}

func callWithRetry(ctx context.Context, w *inotify.DirWatcher, dir task.Dir, path string, request, response any, wake func() error) error {
	delay := minRetryDelay
	var lastWake, lastSignal time.Time
	for {
		err := control.Do(ctx, dir, path, request, response)
		if errors.Is(err, fs.ErrPermission) {
			return cmp.Or(CheckOwner(dir), err) // tell a user without access who owns the task
		}
		if err != nil && isTimeout(ctx, err) {
			return control.ErrNoSupervisor
		}
		if !errors.Is(err, control.ErrNoSupervisor) && !isSupervisorExiting(err) {
			return err
		}
		holders, err := taskdir.ReadLockHolders(dir)
		if err != nil {
			return err
		}
		if holders.Shim == 0 && holders.Supervisor == 0 && time.Since(lastWake) > shimLockTimeout {
			if err := wake(); err != nil {
				return err
			}
			lastWake = time.Now()
		}
		if holders.Shim != 0 && holders.Supervisor == 0 && time.Since(lastSignal) > shimLockTimeout {
			_, _ = client.SignalShim(dir, startSupervisorNow) // if this fails, the shim starts it after its back-off
			lastSignal = time.Now()
		}
		if _, err := w.Wait(ctx, time.Now().Add(delay)); err != nil {
			if ctx.Err() != nil {
				return control.ErrNoSupervisor
			}
			return err
		}
		delay = min(2*delay, maxRetryDelay)
	}
}

// startSupervisorNow tells a shim that a client is waiting for the next supervisor. It has no
// effect on a shim that does not know the signal or has not yet installed its handlers.
const startSupervisorNow = unix.SIGCONT

// isTimeout reports whether err indicates a timeout, which a socket may notice before ctx does.
func isTimeout(ctx context.Context, err error) bool {
	return !isRejected(err) &&
		(ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded))
}

// isSupervisorExiting reports whether err came from a supervisor that is about to exit, either
// to be replaced or because the task has finished.
func isSupervisorExiting(err error) bool {
	var rejected *control.RejectedError
	return errors.As(err, &rejected) && rejected.Code == 503
}
