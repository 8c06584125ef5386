package taskctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/claim"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// DefaultGrace is the minimum grace period of a kill unless the user specifies one.
const DefaultGrace = time.Duration(control.DefaultGrace)

// KillOptions configures Controller.Kill.
type KillOptions struct {
	Grace    time.Duration
	Exact    bool // the task's finalization_wait does not extend Grace
	Now      bool // kill immediately; overrides Grace
	Reason   string
	Cause    health.KillCause // zero for a plain request
	Shutdown bool             // the host is shutting down, so the task may be resumed later
	NoWait   bool
	JSON     bool

	// MustStop makes StopBeforeStart retry even if the stop has not begun, because another task is already
	// down, and can start only after this one.
	MustStop bool

	keepPending bool // the stop is part of the restart or replacement that has marked the task
	isRetried   bool // Retry repeats the stop, so a shortage must fail it instead of delaying it
}

// GracePeriod returns the time a task gets to stop: Grace, or the task's finalization_wait if
// that is longer.
func (o *KillOptions) GracePeriod(dir task.Dir) time.Duration {
	if o.Now {
		return 0
	}
	if !o.Exact {
		if v, err := Read(dir); err == nil && v.Launch != nil {
			return max(o.Grace, time.Duration(v.Launch.Task.FinalizationWait))
		}
	}
	return o.Grace
}

// killResult is the output of "dewar kill --json" for one task.
type killResult struct {
	ID              string            `json:"id"`
	State           machine.TaskState `json:"state"` // may not be terminal with --no-wait
	AlreadyFinished bool              `json:"before"`
	Acknowledged    bool              `json:"answered"` // by a supervisor; otherwise the request is stored in the task directory

	Survivors     []int `json:"survivors,omitempty"` // the PIDs of an orphan that was stopped
	survivorNames string
}

// Kill sends a stop request to all tasks in parallel, then waits for each and prints the
// results in order.
func (c *Controller) Kill(ctx context.Context, dirs []task.Dir, opts KillOptions) error {
	results := make([]killResult, len(dirs))
	requests := make([]taskdir.StopRequest, len(dirs))
	orphans := make([]*claim.OrphanedTask, len(dirs))
	if !opts.keepPending && !opts.Shutdown {
		if err := launch.CancelUndos(dirs); err != nil {
			c.IO.Logf("warning: %v", err)
		}
	}
	errs := cmdio.Parallel(len(dirs), func(i int) (err error) {
		requests[i] = taskdir.StopRequest{
			Grace: opts.GracePeriod(dirs[i]), By: c.Requester("dewar kill"), Reason: opts.Reason, Cause: opts.Cause, At: time.Now(), Shutdown: opts.Shutdown,
		}
		if !opts.keepPending {
			if err := launch.CancelPending(dirs[i]); err != nil {
				c.IO.Logf("warning: a restart or replacement in progress may start a task: %v", err)
			}
		}
		if opts.keepPending && !opts.Shutdown {
			storeIfUnsupervised(dirs[i], requests[i])
		}
		results[i], orphans[i], err = c.requestKill(ctx, dirs[i], requests[i])
		if orphans[i] != nil {
			opts.prepareOrphan(orphans[i], &results[i])
		}
		return err
	})
	for i, err := range StopOrphans(ctx, orphans) {
		errs[i] = cmp.Or(errs[i], err)
	}
	for i, dir := range dirs {
		if errs[i] != nil {
			continue
		}
		if !results[i].AlreadyFinished && !opts.NoWait {
			v, err := c.waitForStop(ctx, dir, requests[i], opts)
			if err != nil {
				errs[i] = err
				continue
			}
			results[i].State = v.State.State
			c.warnAboutForcedStops(v, requests[i].At)
		}
		if !opts.Shutdown {
			errs[i] = c.PreventResume(ctx, dir, opts.Reason)
		}
		if errs[i] == nil {
			errs[i] = c.printKillResult(results[i], opts)
		}
	}
	return errors.Join(errs...)
}

// waitForStop waits until a task that has received a stop request has finished.
func (c *Controller) waitForStop(ctx context.Context, dir task.Dir, request taskdir.StopRequest, opts KillOptions) (*taskdir.View, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	resend := c.resendIfLost(dir, request)
	return c.wait(ctx, dir, c.shimStarterForKill(ctx, dir), func(v *taskdir.View) {
		if err := v.Shortage(); err != nil && opts.isRetried {
			fail(err)
			return
		}
		resend(v)
	})
}

// warnAboutForcedStops names the processes that have run out of time since a stop was requested.
func (c *Controller) warnAboutForcedStops(v *taskdir.View, requested time.Time) {
	for _, stop := range taskview.ForcedStops(v) {
		if stop.At.After(requested) {
			c.IO.Logf("warning: task %s: %s", v.ID, text.Printable(stop.String()))
		}
	}
}

// storeIfUnsupervised stores a stop request for a task that must be woken to be stopped. Otherwise its
// supervisor would start the processes again before the request arrives.
func storeIfUnsupervised(dir task.Dir, request taskdir.StopRequest) {
	if v, err := Read(dir); err == nil && v.Unsupervised() {
		_ = launch.Shutdown(dir, request) // the request is also sent
	}
}

// Stop stops a task gracefully as one step of another command, and waits for it. The result
// goes to stderr.
func (c *Controller) Stop(ctx context.Context, dir task.Dir, reason string) error {
	return c.stop(ctx, dir, KillOptions{Reason: reason})
}

func (c *Controller) stop(ctx context.Context, dir task.Dir, opts KillOptions) error {
	opts.Grace = DefaultGrace
	toStderr := c.WithIO(c.IO.Redirect(c.IO.ErrOut, c.IO.ErrOut))
	return toStderr.Kill(ctx, []task.Dir{dir}, opts)
}

// requestKill asks the task's supervisor to stop it. If the task is an orphan, the caller must.
func (c *Controller) requestKill(ctx context.Context, dir task.Dir, request taskdir.StopRequest) (killResult, *claim.OrphanedTask, error) {
	v, err := Read(dir)
	if err != nil {
		return killResult{}, nil, err
	}
	if v.Orphan == nil {
		result, err := c.sendKill(ctx, v, request)
		return result, nil, err
	}
	if err := launch.CheckOwner(dir); err != nil {
		return killResult{}, nil, WrapLaunchError(err)
	}
	return killResult{ID: v.ID, State: v.State.State, AlreadyFinished: true}, v.Orphan, nil
}

func (c *Controller) sendKill(ctx context.Context, v *taskdir.View, request taskdir.StopRequest) (_ killResult, err error) {
	dir := v.Dir
	result := killResult{ID: v.ID, State: v.State.State, AlreadyFinished: v.Finished()}
	if result.AlreadyFinished {
		return result, nil
	}
	if v.Shim != 0 && disk.IsReadOnly(string(dir)) {
		return result, stopUnrecorded(ctx, v, request)
	}
	result.Acknowledged, err = launch.Kill(ctx, dir, request, RequestTimeout, c.ShimStarter(ctx, dir))
	if finished, ok := errors.AsType[*FinishedError](err); ok {
		result.AlreadyFinished = true
		result.State = finished.State
		return result, nil
	}
	if err != nil {
		// The supervisor of a task that has just finished rejects the request while it sends notifications.
		if current, readErr := Read(dir); readErr == nil && current.Finished() {
			result.AlreadyFinished = true
			result.State = current.State.State
			return result, nil
		}
		return result, fmt.Errorf("kill task %s: %w", v.ID, WrapLaunchError(err))
	}
	if !result.Acknowledged {
		c.IO.Logf("task %s: supervisor is not responding; the stop request is stored, and the shim will kill the task if no supervisor starts within 30s", v.ID)
	}
	return result, nil
}

// PreventResume keeps a task that was killed from starting again after a reboot. A host shutdown may
// have stopped it first, and the supervisor of an earlier release does not sync its end.
func (c *Controller) PreventResume(ctx context.Context, dir task.Dir, reason string) error {
	v, err := Read(dir)
	if err != nil || v.Container != nil {
		return nil // it was removed meanwhile, or is never resumed
	}
	if !v.State.EndedByShutdown() {
		c.syncJournal(dir)
		return nil
	}
	if err := c.WaitForCleanup(ctx, dir); err != nil {
		return err
	}
	err = launch.KeepStopped(dir, reason)
	if disk.IsFull(err) {
		return fmt.Errorf("%w; the task stays stopped until the next boot or resume; stop it again when there is space", err)
	}
	return err
}

// resendIfLost returns an observer that repeats the request once if the task's journal
// becomes unreadable, or its disk read-only. The supervisor recorded the first request in the
// journal, where neither the next supervisor nor the shim would see it.
func (c *Controller) resendIfLost(dir task.Dir, request taskdir.StopRequest) func(*taskdir.View) {
	reporter := &ProblemReporter{IO: c.IO, killing: true}
	resent := false
	return func(v *taskdir.View) {
		reporter.Report(v)
		quarantined := v.Quarantine != nil && !errors.Is(v.Quarantine, taskdir.ErrNotTask)
		if resent || v.Finished() || (!quarantined && !v.ReadOnly) {
			return
		}
		resent = true
		if err := launch.Shutdown(dir, request); err != nil {
			c.IO.Logf("task %s may need to be killed again: %v", v.ID, err)
		}
	}
}

// shimStarterForKill is like ShimStarter, but fails if the previous shim has already killed
// all processes because no supervisor would start, or if maxShimStarts shims have not finished
// the task.
func (c *Controller) shimStarterForKill(ctx context.Context, dir task.Dir) func() error {
	startShim := c.ShimStarter(ctx, dir)
	starts := 0
	return func() error {
		v, err := Read(dir)
		if err != nil {
			return err
		}
		if v.Unsupervised() && v.CrashLoop != nil && v.StopRequest != nil {
			return fmt.Errorf("the shim killed all processes of task %s, but the result is not recorded: %s; kill the task again once the supervisor can start", v.ID, v.CrashLoop)
		}
		if v.Unsupervised() && starts >= maxShimStarts {
			return fmt.Errorf("cannot kill task %s: %d shims exited without finishing it; see %s", v.ID, starts, dir.SupervisorLog())
		}
		starts++
		return startShim()
	}
}

func (c *Controller) printKillResult(result killResult, opts KillOptions) error {
	switch {
	case opts.JSON:
		return c.IO.PrintJSON(result)
	case len(result.Survivors) > 0:
		return c.IO.Printf("task %s was orphaned; stopped %s\n", result.ID, text.Printable(result.survivorNames))
	case result.AlreadyFinished:
		return c.IO.Printf("task %s already finished: %s\n", result.ID, result.State)
	case opts.NoWait:
		return c.IO.Printf("task %s is stopping\n", result.ID)
	}
	return c.IO.Printf("task %s %s\n", result.ID, result.State)
}
