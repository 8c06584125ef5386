package launch

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/inotify"
	"github.com/dewarhq/dewar/internal/taskdir"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// Start starts the shim of a task. The shim starts the supervisor, which recovers the task or
// begins it. If another shim has been started at the same time, only one of them keeps the task. If
// the caller must not start it, the error is as MayKeep's.
func Start(dir task.Dir, p Programs) error {
	if err := MayKeep(dir); err != nil {
		return err
	}
	return client.StartShim(dir, p.Shim, p.Supervisor)
}

// Wake starts the shim of a task unless a shim or a supervisor lives: a supervisor without a shim
// starts one itself. If the task had a systemd scope that no longer exists, this process enters a
// new one first (see EnterScope). If that fails, noScope is the reason, and the task is started all
// the same, so that it can be shown and killed. If one process wakes several tasks, each gets a
// scope of its own.
func Wake(ctx context.Context, dir task.Dir, p Programs) (started bool, noScope, err error) {
	k, err := taskdir.ReadHolders(dir)
	if err != nil {
		return false, nil, err
	}
	if k.Shim != 0 || k.Supervisor != 0 {
		return false, nil, nil
	}
	if err := MayKeep(dir); err != nil {
		return false, nil, err
	}
	scopeState.Lock()
	defer scopeState.Unlock()
	noScope = reenterScope(ctx, dir)
	if noScope != nil && scopeState.must {
		return false, nil, noScope
	}
	if err := Start(dir, p); err != nil {
		return false, noScope, err
	}
	return true, noScope, nil
}

// AwaitKeeper returns the pid of the task's shim or else supervisor. If there is none, because a
// shim was just started, it waits for up to a second; then pid is 0.
func AwaitKeeper(ctx context.Context, dir task.Dir) (pid int, err error) {
	err = awaitKeepers(ctx, dir, func(k taskdir.Holders) bool {
		if pid = k.Shim; pid == 0 {
			pid = k.Supervisor
		}
		return pid != 0
	})
	return pid, err
}

// awaitKeepers waits until enough returns true for the task's keepers, or a second has passed.
func awaitKeepers(ctx context.Context, dir task.Dir, enough func(taskdir.Holders) bool) (err error) {
	w, _, err := inotify.Open(string(dir), nameEvents)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	retry := firstRetry
	for begun := time.Now(); ; {
		k, err := taskdir.ReadHolders(dir)
		if err != nil || enough(k) || time.Since(begun) > lockTime {
			return err
		}
		if _, err := w.Wait(ctx, time.Now().Add(retry)); err != nil {
			return err
		}
		retry = min(2*retry, lastRetry)
	}
}

// nameEvents are the events in a task's directory that mean that its shim or supervisor may have
// begun or ended to listen.
const nameEvents = unix.IN_CREATE | unix.IN_MOVED_TO | unix.IN_DELETE

// firstRetry and lastRetry bound the time after which a socket is tried again: its name may appear
// a moment before a program listens on it.
//
// lockTime is how long a new shim may need to take its lock.
const (
	lockTime   = time.Second
	firstRetry = 5 * time.Millisecond
	lastRetry  = 640 * time.Millisecond
)

// Ask sends a request to a task's supervisor, and stores the response in answer unless that is nil.
// If no supervisor answers, Ask waits for one until ctx ends. A shim in a back-off is told to start
// the next supervisor at once. If there is neither a shim nor a supervisor, Ask calls wake; the
// task may also have just finished, and an error of wake ends the waiting. The error is wake's, or
// as control.Do's; it wraps control.ErrNoSupervisor if no supervisor answered.
func Ask(ctx context.Context, dir task.Dir, path string, request, answer any, wake func() error) error {
	w, _, err := inotify.Open(string(dir), nameEvents)
	if err != nil {
		return err
	}
	err = ask(ctx, w, dir, path, request, answer, wake)
	return errors.Join(err, w.Close())
}

func ask(ctx context.Context, w *inotify.Watcher, dir task.Dir, path string, request, answer any, wake func() error) error {
	retry := firstRetry
	var woken, hurried time.Time
	for {
		err := control.Do(ctx, dir, path, request, answer)
		if errors.Is(err, fs.ErrPermission) {
			return cmp.Or(MayKeep(dir), err) // a user without access is told whose task it is
		}
		if err != nil && tooLate(ctx, err) {
			return control.ErrNoSupervisor
		}
		if !errors.Is(err, control.ErrNoSupervisor) && !leaving(err) {
			return err
		}
		k, err := taskdir.ReadHolders(dir)
		if err != nil {
			return err
		}
		if k.Shim == 0 && k.Supervisor == 0 && time.Since(woken) > lockTime {
			if err := wake(); err != nil {
				return err
			}
			woken = time.Now()
		}
		if k.Shim != 0 && k.Supervisor == 0 && time.Since(hurried) > lockTime {
			_, _ = signalShim(dir, startSupervisorNow) // if this fails, the shim starts it after its back-off
			hurried = time.Now()
		}
		if _, err := w.Wait(ctx, time.Now().Add(retry)); err != nil {
			if ctx.Err() != nil {
				return control.ErrNoSupervisor
			}
			return err
		}
		retry = min(2*retry, lastRetry)
	}
}

// startSupervisorNow tells a shim that a program waits for its next supervisor. It has no effect on a
// shim that does not know the signal, or does not catch signals yet.
const startSupervisorNow = unix.SIGCONT

// tooLate says that an error means that time ran out, which a socket may notice before ctx does.
func tooLate(ctx context.Context, err error) bool {
	return !refused(err) &&
		(ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded))
}

// leaving says that the answer came from a supervisor that is about to exit: either another one
// follows, or the task has finished.
func leaving(err error) bool {
	var refused *control.Refused
	return errors.As(err, &refused) && refused.Code == 503
}
