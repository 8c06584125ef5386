package taskctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

const (
	exitTimeout   = 3 * time.Second // how long to wait for a finished task's shim and supervisor to exit
	maxShimStarts = 5               // consecutive attempts to start a shim that keeps exiting
)

// ErrStopMonitoring, returned by the onUnsupervised callback of Watch, stops the monitoring
// of the task's shim and supervisor. Watch continues to report changes.
var ErrStopMonitoring = errors.New("stop monitoring the shim and supervisor")

// Watch calls onChange for every change of a task, always from the same goroutine, until the
// task finishes or onChange fails. It calls onUnsupervised whenever the task has had no shim
// or supervisor for a second. The background functions run concurrently until their context
// is canceled. Watch returns after all its goroutines have returned.
func Watch(ctx context.Context, dir task.Dir, onUnsupervised func() error, onChange func(taskdir.Change) error, background ...func(context.Context) error) error {
	g, ctx := errgroup.WithContext(ctx)
	errFinished := errors.New("task finished")
	g.Go(cmdio.RestoreOnPanic(ctx, func() error {
		err := taskdir.Follow(ctx, dir, func(c taskdir.Change) (bool, error) {
			return !c.View.Finished(), onChange(c)
		})
		if err == nil {
			err = errFinished
		}
		return err
	}))
	g.Go(cmdio.RestoreOnPanic(ctx, func() error { return monitorSupervision(ctx, dir, onUnsupervised) }))
	for _, fn := range background {
		g.Go(cmdio.RestoreOnPanic(ctx, func() error { return fn(ctx) }))
	}
	if err := g.Wait(); !errors.Is(err, errFinished) {
		return err
	}
	return nil
}

func monitorSupervision(ctx context.Context, dir task.Dir, onUnsupervised func() error) error {
	for attempts := 0; attempts < maxShimStarts; {
		pid, err := launch.WaitForLockHolder(ctx, dir)
		switch {
		case err != nil:
			return err
		case pid != 0:
			attempts = 0
			err = client.WaitForExit(ctx, pid)
		default:
			attempts++
			err = onUnsupervised()
		}
		if IsFinished(err) || errors.Is(err, ErrStopMonitoring) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return shimExitedError(dir)
}

// shimExitedError returns the error for a shim that exits right after it starts, including
// the last line it wrote.
func shimExitedError(dir task.Dir) error {
	const maxTailSize = 4096
	err := fmt.Errorf("the shim of task %s exited immediately", filepath.Base(string(dir)))
	f, openErr := safefile.Open(string(dir), dir.Console())
	if openErr != nil {
		return err
	}
	defer f.Close()
	if tail, readErr := safefile.End(f, maxTailSize); readErr == nil {
		if line := taskview.LastLine(string(tail)); line != "" {
			return fmt.Errorf("%w; last line of %s: %s", err, dir.Console(), line)
		}
	}
	return err
}

// Wait waits until a task has finished and its shim and supervisor have exited, and returns
// the final view. It does not start a shim: if the task has none, it prints a hint once and
// keeps waiting.
func (c *Controller) Wait(ctx context.Context, dir task.Dir) (*taskdir.View, error) {
	return c.waitPassively(ctx, dir, func(*taskdir.View) {})
}

// waitPassively is Wait, and calls observe with every view of the task.
func (c *Controller) waitPassively(ctx context.Context, dir task.Dir, observe func(*taskdir.View)) (*taskdir.View, error) {
	onUnsupervised := func() error {
		v, err := Read(dir)
		if err != nil || !v.Unsupervised() {
			return err
		}
		if v.Container != nil {
			return containerExitedError(v.Container)
		}
		c.IO.Logf(`task %s has no shim or supervisor; run "dewar resume %s" to continue it`, v.ID, v.ID)
		return ErrStopMonitoring
	}
	reporter := &ProblemReporter{IO: c.IO, Storage: true}
	v, err := c.wait(ctx, dir, onUnsupervised, func(v *taskdir.View) {
		reporter.Report(v)
		observe(v)
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, waitTimeoutError(dir)
	}
	return v, err
}

// wait is Wait with the callback of Watch. It calls observe with every view of the task.
func (c *Controller) wait(ctx context.Context, dir task.Dir, onUnsupervised func() error, observe func(*taskdir.View)) (*taskdir.View, error) {
	var last *taskdir.View
	err := Watch(ctx, dir, onUnsupervised, func(change taskdir.Change) error {
		last = change.View
		observe(last)
		return nil
	})
	if err != nil {
		return nil, WrapPermissionError(dir, err)
	}
	return last, c.WaitForCleanup(ctx, dir)
}

// WaitForCleanup waits up to three seconds for a finished task's shim and supervisor to exit,
// then removes any cgroups that they could not.
func (c *Controller) WaitForCleanup(ctx context.Context, dir task.Dir) error {
	ctx, cancel := context.WithTimeout(ctx, exitTimeout)
	defer cancel()
	for {
		holders, err := taskdir.ReadLockHolders(dir)
		if err != nil {
			return err
		}
		pid := cmp.Or(holders.Supervisor, holders.Shim)
		if pid == 0 {
			c.RemoveCgroups(ctx, dir)
			return nil
		}
		err = client.WaitForExit(ctx, pid)
		if errors.Is(err, context.DeadlineExceeded) {
			c.syncJournal(dir) // the supervisor may be waiting for the disk
			return nil         // the task has finished regardless
		}
		if err != nil {
			return err
		}
	}
}

// syncJournal makes what a command has read from a journal durable before the command reports it.
func (c *Controller) syncJournal(dir task.Dir) {
	f, err := safefile.Open(string(dir), dir.Journal())
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if err != nil {
		c.IO.Debugf("%v", err) // the supervisor logs the errors of the disk
	}
}

// ProblemReporter prints each problem with a task's shim or supervisor once, when it appears.
type ProblemReporter struct {
	IO      *cmdio.IOStreams
	Storage bool // also report why the task is waiting for its storage

	killing bool // a kill is in progress, so do not suggest one
	last    string
}

// Report prints the task's current problem, if it differs from the previous one.
func (r *ProblemReporter) Report(v *taskdir.View) {
	var problem string
	switch {
	case errors.Is(v.Quarantine, taskdir.ErrNotTask):
		problem = v.Quarantine.Error()
	case v.Quarantine != nil && !r.killing:
		problem = fmt.Sprintf(`quarantined: %v; the task can only be killed: run "dewar kill %s"`, v.Quarantine, v.ID)
	default:
		problem = v.SupervisorFailure()
	}
	if r.Storage && !v.Finished() {
		problem = cmp.Or(problem, v.State.StorageWait)
	}
	if problem != "" && problem != r.last {
		r.IO.Logf("! task %s: %s", v.ID, text.Printable(problem))
	}
	r.last = problem
}
