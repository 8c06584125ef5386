package taskctl

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// resumeResult is the output of "dewar resume --json" for one task.
type resumeResult struct {
	ID      string `json:"id"`
	Started bool   `json:"started"` // false if the shim or supervisor was still running

	shimPID, supervisorPID int
}

// Resume resumes tasks in parallel and prints the results in order. It waits for each supervisor
// to respond, but only up to timeout for one that is failing.
func (c *Controller) Resume(ctx context.Context, dirs []task.Dir, timeout time.Duration, asJSON bool) error {
	return errors.Join(c.ResumeAll(ctx, dirs, timeout, asJSON)...)
}

// ResumeAll is like Resume, but returns the errors by index.
func (c *Controller) ResumeAll(ctx context.Context, dirs []task.Dir, timeout time.Duration, asJSON bool) []error {
	return c.resumeEach(len(dirs), asJSON, func(i int) (resumeResult, error) { return c.resumeTask(ctx, dirs[i], timeout) })
}

// ResumeUnlessReplaced is like ResumeAll for tasks that were waiting when views were read. It skips those
// that a deployment has replaced since, or is replacing.
func (c *Controller) ResumeUnlessReplaced(ctx context.Context, views []*taskdir.View, timeout time.Duration, asJSON bool) []error {
	return c.resumeEach(len(views), asJSON, func(i int) (resumeResult, error) {
		v := views[i]
		if v.Launch != nil {
			defer c.LockNameIfPossible(filepath.Dir(string(v.Dir)), v.Launch.Task.Name, v.ID)()
		}
		v, err := Read(v.Dir)
		if errors.Is(err, fs.ErrNotExist) || (err == nil && v.Finished() && !v.State.EndedByShutdown()) {
			return resumeResult{}, nil
		}
		return c.resumeTask(ctx, views[i].Dir, timeout)
	})
}

// resumeEach calls resume n times in parallel, and prints the results that have an ID.
func (c *Controller) resumeEach(n int, asJSON bool, resume func(i int) (resumeResult, error)) []error {
	results := make([]resumeResult, n)
	errs := cmdio.Parallel(n, func(i int) (err error) {
		results[i], err = resume(i)
		return err
	})
	for i, result := range results {
		if errs[i] == nil && result.ID != "" {
			errs[i] = c.printResumeResult(result, asJSON)
		}
	}
	return errs
}

// ResumeDeferred resumes a task, unless the deferral is canceled or the task no longer waits.
func (c *Controller) ResumeDeferred(ctx context.Context, dir task.Dir, deferral launch.Deferral) error {
	root := filepath.Dir(string(dir))
	v, err := ReadComplete(dir)
	if err != nil {
		return err
	}
	if v.Launch != nil {
		defer c.LockNameIfPossible(root, v.Launch.Task.Name, v.ID)()
	}
	if err := c.StopSupervisor(ctx, dir); err != nil {
		return err
	}
	err = Switch(root, func() error {
		if deferral.Canceled() {
			return cmdio.ConflictError(ErrStartCanceled)
		}
		v, err := ReadComplete(dir)
		if err != nil || !v.State.EndedByShutdown() {
			return err
		}
		return WrapLaunchError(launch.ResetAtBoot(dir))
	})
	if err != nil {
		return err
	}
	return c.Resume(ctx, []task.Dir{dir}, BootTimeout, false)
}

// StartOver starts a finished task from the beginning, waits for its supervisor to respond, and
// prints the result.
func (c *Controller) StartOver(ctx context.Context, v *taskdir.View, asJSON bool) error {
	if err := launch.CheckOwner(v.Dir); err != nil {
		return WrapLaunchError(err)
	}
	if _, err := c.Programs(); err != nil { // before the task is changed
		return err
	}
	if err := c.RetryWhileLocked(ctx, v.Dir, func() error { return launch.StartOver(v.Dir, v.Launch) }); err != nil {
		return err
	}
	result, err := c.resumeTask(ctx, v.Dir, BootTimeout)
	if err != nil {
		return err
	}
	if asJSON {
		return c.IO.PrintJSON(result)
	}
	return c.IO.Printf("task %s started\n", result.ID)
}

// RetryWhileLocked calls change, which needs the locks of a finished task, once the task's shim and
// supervisor have exited.
func (c *Controller) RetryWhileLocked(ctx context.Context, dir task.Dir, change func() error) error {
	const maxAttempts = int(90 * time.Second / exitTimeout) // a supervisor sends notifications for up to a minute
	for attempt := 1; ; attempt++ {
		if err := c.WaitForCleanup(ctx, dir); err != nil {
			return err
		}
		err := change()
		var held *filelock.HeldError
		if !errors.As(err, &held) {
			return err
		}
		if current, readErr := Read(dir); readErr != nil || !current.Finished() {
			return err // another command has started or removed it
		}
		if attempt == maxAttempts {
			return retryable(err)
		}
		if attempt == 1 {
			c.IO.Logf("waiting for the previous supervisor of task %s to exit", filepath.Base(string(dir)))
		}
	}
}

func (c *Controller) resumeTask(ctx context.Context, dir task.Dir, timeout time.Duration) (resumeResult, error) {
	v, err := ReadComplete(dir)
	if err != nil {
		return resumeResult{}, err
	}
	v, err = c.resetAfterShutdown(ctx, v)
	if err != nil {
		return resumeResult{}, err
	}
	result := resumeResult{ID: v.ID, shimPID: v.Shim, supervisorPID: v.Supervisor}
	if err := CheckActive(v); err != nil {
		return result, err
	}
	if v.Shim != 0 || v.Supervisor != 0 {
		return result, nil
	}
	if v.Launch != nil {
		c.WarnAboutNetwork(ctx, v.Launch)
	}
	result.Started, err = c.startShim(ctx, dir)
	if err != nil {
		return result, err
	}
	c.WarnAboutLogout(ctx, v.ID)
	// Until the shim holds its lock, a request would start a second one.
	if _, err := launch.WaitForLockHolder(ctx, dir); err != nil {
		return result, err
	}
	if err := c.waitForSupervisor(ctx, dir, timeout); err != nil && !IsFinished(err) {
		return result, fmt.Errorf("resume task %s: %w", v.ID, err)
	}
	return result, nil
}

// waitForSupervisor waits up to timeout for a new supervisor to respond. On a busy host it starts
// late, so it gets another BootTimeout unless it has failed meanwhile.
func (c *Controller) waitForSupervisor(ctx context.Context, dir task.Dir, timeout time.Duration) error {
	starts := 0
	call := func(timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return launch.Call(ctx, dir, control.PathStatus, nil, nil, func() error {
			starts++
			if c.Turn != nil && starts > maxShimStarts { // Retry takes over, and lets other operations go first
				return shimExitedError(dir)
			}
			return c.ShimStarter(ctx, dir)()
		})
	}
	start := time.Now()
	err := call(timeout)
	if !errors.Is(err, control.ErrNoSupervisor) || ctx.Err() != nil {
		return err
	}
	if v, readErr := Read(dir); readErr != nil || (v.CrashLoop != nil && v.CrashLoop.At.After(start)) {
		return err
	}
	return call(BootTimeout)
}

// resetAfterShutdown prepares a task that a host shutdown stopped to start from the
// beginning. If the host went down before the stop completed, it completes the stop first.
func (c *Controller) resetAfterShutdown(ctx context.Context, v *taskdir.View) (*taskdir.View, error) {
	if kill := v.State.Kill; v.Unsupervised() && v.Quarantine == nil && kill != nil && kill.Shutdown {
		stopCtx, cancel := context.WithTimeout(ctx, DefaultGrace)
		defer cancel()
		reporter := &ProblemReporter{IO: c.IO, killing: true}
		stopped, err := c.wait(stopCtx, v.Dir, c.ShimStarter(stopCtx, v.Dir), reporter.Report)
		if err != nil {
			return nil, fmt.Errorf("complete the interrupted shutdown of task %s: %w", v.ID, err)
		}
		v = stopped
	}
	if !v.State.EndedByShutdown() {
		return v, nil
	}
	if v.Supervisor != 0 { // it may still be sending notifications
		if err := c.StopSupervisor(ctx, v.Dir); err != nil {
			return nil, err
		}
	}
	if err := launch.ResetAtBoot(v.Dir); err != nil {
		return nil, errors.Join(WrapLaunchError(err), ctx.Err())
	}
	return Read(v.Dir)
}

func (c *Controller) printResumeResult(result resumeResult, asJSON bool) error {
	switch {
	case asJSON:
		return c.IO.PrintJSON(result)
	case result.Started:
		return c.IO.Printf("task %s resumed\n", result.ID)
	}
	return c.IO.Printf("task %s is already running: shim %d, supervisor %d\n", result.ID, result.shimPID, result.supervisorPID)
}
