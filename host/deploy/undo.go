package deploy

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// minRestoreTimeout is the least time that the previous task gets to be ready after an undo. A short
// --timeout says nothing about that task.
const minRestoreTimeout = 30 * time.Second

// undo stops the new task, which has failed with cause, and restores the previous one. A task that
// another command has stopped did not fail.
func (r *Replacement) undo(ctx context.Context, cause error) error {
	if r.isNextStopped() {
		return cause
	}
	var kills []taskview.ChildKill
	if v, err := taskctl.Read(r.result.Dir); err == nil { // otherwise the stop reports the error
		taskctl.WarnAboutOOMKills(r.IO, v, nil)
		kills = taskview.ChildKills(v)
	}
	if cause.Error() != "" {
		r.IO.Logf("%v", cause)
	}
	if err := taskctl.Switch(r.Root, r.undoFile.Write, r.previous, r.next); err != nil { // a task that was ready has removed it
		r.IO.Debugf("%v", err)
	}
	undo := r.describeFailure(cause, kills)
	r.result.Failure = undo.Verdict + ": " + undo.Finding()
	stop := taskctl.KillOptions{Reason: undo.Reason(), Cause: health.KillCause{Kind: health.KillForUndo, Undo: undo}, MustStop: r.canUndo()}
	err := stopWithProgress(ctx, r.Controller, r.next, stop)
	if err == nil {
		err = r.restorePrevious(ctx)
	}
	switch {
	case r.isTakenOver(): // that command reports whether the service is back
		err = errors.New("the deployment failed")
	case err != nil:
		err = fmt.Errorf("the deployment failed, and the service is down: %w", err)
	case r.result.Restored:
		err = errors.New("the deployment failed") // see reportUndo
	default:
		err = errors.New("the deployment failed, and the service is down: there is no previous task to start again")
	}
	return &cmdio.ExitError{Code: cmdio.ExitFailed, Err: err}
}

// describeFailure returns how the new task has failed, and why, which its stop makes impossible to find out
// later. An OOM kill comes first, because a failed check is often only its effect.
func (r *Replacement) describeFailure(cause error, kills []taskview.ChildKill) health.Undo {
	undo := health.Undo{Verdict: "did not become ready", Failure: cause.Error(), HadPrevious: r.Restorable}
	if rejection, ok := errors.AsType[*rejectionError](cause); ok {
		undo.Failure = text.Printable(rejection.finding)
		if rejection.inWatch {
			undo.Verdict = "failed its watch"
		}
	}
	if r.explainedCause != "" {
		undo.Failure = r.explainedCause
		undo.Output = r.explainedOutput
	}
	if len(kills) > 0 {
		undo.Failure = kills[0].String() + "; " + undo.Failure
	}
	return undo
}

// isNextStopped reports whether another command, or a shutdown, has stopped the new task.
func (r *Replacement) isNextStopped() bool {
	if v, err := taskctl.Read(r.result.Dir); err == nil && v.State.Kill != nil {
		return true
	}
	return r.next.Canceled()
}

// restorePrevious starts the previous task again, if this replacement has stopped it. The new task
// must have finished or not exist.
func (r *Replacement) restorePrevious(ctx context.Context) error {
	if !r.Restorable {
		if r.previous != nil && r.next == nil { // it may have given up its ID in vain
			return r.previous.PutBack()
		}
		return nil
	}
	controller := r.Controller.WithIO(r.IO.Redirect(r.IO.ErrOut, r.IO.ErrOut))
	err := restore(ctx, controller, r.previous, r.next, health.UndoNote(r.launch.ID), r.launch.ID, r.previous, r.next)
	r.result.Restored = err == nil
	return err
}

// restore starts a finished task again, unless one of the marks is canceled. next, which may be nil, is a
// task that may have taken its ID. For note and failedTask, see machine.Machine.AfterUndo.
func restore(ctx context.Context, c *taskctl.Controller, previous, next *launch.Pending, note, failedTask string, marks ...*launch.Pending) error {
	dir := previous.Dir
	activate := func() error {
		if err := putBack(ctx, c, previous, next); err != nil {
			return err
		}
		return c.RetryWhileLocked(ctx, dir, func() error { return launch.Restore(dir, note, failedTask) })
	}
	attempted := false
	err := c.Retry(ctx, func() error {
		if attempted && isActive(dir) {
			return nil // the last attempt failed only after it had replaced the journal
		}
		attempted = true
		if err := c.StopSupervisor(ctx, dir); err != nil { // if the ID is reused, that is the next task's
			return err
		}
		return taskctl.Switch(filepath.Dir(string(dir)), activate, marks...)
	})
	if err == nil {
		err = c.ResumePending(ctx, dir, taskctl.BootTimeout, false)
	}
	if err != nil {
		return fmt.Errorf("start task %s again: %w", filepath.Base(string(dir)), err)
	}
	return nil
}

// isActive reports whether a task is known to be unfinished.
func isActive(dir task.Dir) bool {
	v, err := taskctl.ReadComplete(dir)
	return err == nil && !v.Finished()
}

// reportUndo waits until the task that an undo has started is ready, and adds the result to the error
// of the replacement.
func (d *Deployer) reportUndo(ctx context.Context, r *Replacement, failure error) error {
	id := filepath.Base(string(r.Previous))
	if !d.awaitRestored(ctx, r.Previous, "") {
		return fmt.Errorf("%w, and the service is down: task %s was started again, but is not ready", failure, id)
	}
	d.IO.Logf("task %s is ready again", id)
	switch {
	case cmdio.ExitCode(failure) != cmdio.ExitFailed: // the new task was not created
		return failure
	case r.ReusesID && !r.result.DirRemains:
		return fmt.Errorf("%w and was undone; the new task and its logs were removed because the task ID is reused", failure)
	}
	return fmt.Errorf("%w and was undone", failure)
}

// isHeld reports whether a user has stopped a process without which its task is not ready.
func isHeld(p machine.ProcessState) bool { return p.HeldBy != "" && !p.Ephemeral }

// awaitRestored reports whether a task becomes ready, and otherwise prints why not.
func (d *Deployer) awaitRestored(ctx context.Context, dir task.Dir, occupiedPorts string) bool {
	v, err := taskctl.Read(dir)
	if err == nil {
		d.warnAboutBypassedCopies(v)
	}
	if err == nil && !slices.ContainsFunc(v.State.Processes, isHeld) {
		v, err = d.waitReadyAfterUndo(ctx, dir)
	}
	if err != nil {
		d.IO.Logf("warning: %v", err)
		return false
	}
	v = d.awaitBind(ctx, v, occupiedPorts)
	if d.reportReadiness(v) != cmdio.ExitSuccess {
		return false
	}
	for _, step := range taskview.ToleratedSteps(v) {
		d.IO.Logf("warning: %s", text.Printable(step))
	}
	return true
}

// waitReadyAfterUndo is WaitReady with the timeout of an undo. The retries of steps must not use that up.
// If there were any, the task gets the time for beginning them, and the timeout again for the last ones.
func (d *Deployer) waitReadyAfterUndo(ctx context.Context, dir task.Dir) (*taskdir.View, error) {
	waitReady := func(ctx context.Context) (*taskdir.View, error) {
		defer d.reportWait(dir, taskctl.TimeoutAdvice(ctx))()
		return d.Controller.WaitReady(ctx, dir)
	}
	timeout := max(d.Timeout, minRestoreTimeout)
	first, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	v, err := waitReady(first)
	if err == nil || first.Err() == nil {
		return v, err
	}
	retried := countRetriedSteps(dir)
	if retried == 0 {
		return nil, err
	}
	second, cancel := context.WithTimeout(ctx, timeout+time.Duration(retried)*time.Duration(machine.StepRetryTime))
	defer cancel()
	return waitReady(second)
}

// countRetriedSteps returns how many steps have been given a retry since a task started over.
func countRetriedSteps(dir task.Dir) (count int) {
	v, err := taskctl.Read(dir)
	if err != nil {
		return 0
	}
	for _, p := range v.State.Processes {
		isStep := p.Tolerable || p.Retired == machine.RetiredFinished
		if isStep && p.Failures > 0 {
			count++
		}
	}
	return count
}

// putBack returns its ID to a task that was set aside. next, which may be nil, must have finished.
func putBack(ctx context.Context, c *taskctl.Controller, previous, next *launch.Pending) error {
	if next != nil && next.Dir == previous.Dir {
		if err := c.RetryWhileLocked(ctx, next.Dir, next.SetAside); err != nil {
			return err
		}
	}
	return previous.PutBack()
}
