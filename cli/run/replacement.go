package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/why"
)

// ReplaceOperation is the name by which a worker knows Replacement.
const ReplaceOperation = "replacement"

// Replacement is the part of "dewar run --detach --replace" that runs in a worker.
type Replacement struct {
	Root           string
	Staged         task.Dir // see launch.StageDir
	Launch         []byte   // task.json of the new task
	Previous       task.Dir // "" if there is nothing to replace
	PreviousName   string
	Restorable     bool // Previous is active or waits to be resumed, and only this replacement stops it
	ReplacesServer bool // see isServing
	Periodic       bool // see isPeriodic
	Handover       launch.Handover
	ReusesID       bool
	Programs       launch.Programs
	CommandPID     int

	// The command's flags.
	RootFlag           string
	Ports              map[string]int
	JSON, Wait, Atomic bool
	Timeout, Watch     time.Duration

	opts           *options
	launch         task.Launch
	previous, next *launch.Pending
	undoFile       *launch.Undo // nil unless Restorable
	result         replacementResult
}

// replacementResult is the response to a Replacement.
type replacementResult struct {
	Dir           task.Dir // of the new task
	OccupiedPorts string   // see why.OccupiedPorts
	Restored      bool     // the previous task was started again
}

// Run stops the previous task and starts the new one. It starts the previous task again if the new
// one cannot be created or, with --atomic, does not become ready.
func (r *Replacement) Run(ctx context.Context, streams *cmdutil.IOStreams) (any, error) {
	r.opts = &options{json: r.JSON, wait: r.Wait, timeout: cmdutil.Duration(r.Timeout), Deps: Deps{
		IO:         streams,
		Finder:     &tasks.Finder{Root: r.RootFlag, Getenv: os.Getenv},
		Controller: &tasks.Controller{IO: streams, Getenv: os.Getenv},
	}}
	err := r.replace(ctx)
	interrupted := r.previous.Canceled() || r.next.Canceled() // a user's stop has removed the file, and a shutdown has not
	if err != nil && interrupted && !r.result.Restored && r.undoFile.Exists() {
		streams.Logf("the host is shutting down; the deployment will be undone after the boot")
	} else if removeErr := r.undoFile.Remove(); removeErr != nil { // before the result is reported
		err = errors.Join(err, removeErr)
	}
	for _, p := range []*launch.Pending{r.next, r.previous} {
		if err := p.Close(); err != nil {
			streams.Logf("warning: %v", err)
		}
	}
	return r.result, err
}

func (r *Replacement) replace(ctx context.Context) error {
	if err := r.stopPrevious(ctx); err != nil {
		return errors.Join(err, os.RemoveAll(string(r.Staged)))
	}
	err := tasks.Switch(r.Root, func() error { return r.startNext(ctx) }, r.previous)
	if errors.Is(err, tasks.ErrStartCanceled) {
		return errors.Join(err, os.RemoveAll(string(r.Staged)))
	}
	if err != nil {
		return errors.Join(err, r.restorePrevious(ctx))
	}
	r.opts.makeNewest(r.result.Dir, &r.launch)
	if !r.Atomic {
		_ = waitActive(ctx, r.result.Dir, tasks.RequestTimeout) // before the next replacement begins; the command reports errors
	} else if err := r.awaitSuccess(ctx); err != nil {
		return r.undo(ctx, err)
	}
	if r.Previous != "" && r.ReusesID {
		r.opts.printSandboxRemoved()
	} else if r.Previous != "" {
		r.opts.printOldSandbox(r.Previous)
	}
	return nil
}

func (r *Replacement) stopPrevious(ctx context.Context) (err error) {
	r.launch, err = task.ReadLaunch(r.Launch)
	if err != nil || r.Previous == "" {
		return err
	}
	staged, err := launch.MarkPending(r.Staged) // otherwise gc removes it during a long stop
	if err != nil {
		return err
	}
	defer staged.Close() // an error must not prevent the start
	r.previous, err = launch.MarkPending(r.Previous)
	if err != nil {
		return err
	}
	if r.Restorable {
		r.undoFile = r.previous.PrepareUndo(r.PreviousName, &r.launch)
		if err := tasks.Switch(r.Root, r.undoFile.Write, r.previous); err != nil {
			return err
		}
	}
	err = r.opts.Controller.StopPending(ctx, r.previous, tasks.ReplaceReason, false)
	if err != nil || !r.ReusesID { // a task that keeps its directory can finish its notifications
		return err
	}
	return r.opts.Controller.StopSupervisor(ctx, r.Previous)
}

// startNext creates and starts the new task. After an error, that task does not exist.
func (r *Replacement) startNext(ctx context.Context) error {
	dir, err := launch.CommitDir(r.Staged, r.launch, r.Handover, func(task.Dir) error {
		if r.previous == nil || !r.ReusesID {
			return nil
		}
		return r.opts.Controller.RetryWhileLocked(ctx, r.Previous, r.previous.SetAside)
	})
	if err != nil {
		return tasks.WrapLaunchError(err)
	}
	r.result.Dir = dir
	if r.Wait {
		r.result.OccupiedPorts = why.OccupiedPorts(dir, &r.launch)
	}
	next, err := launch.MarkPending(dir)
	if err == nil {
		err = launch.MoveToCtl(dir, r.launch.Groups, r.CommandPID)
	}
	if err == nil {
		err = launch.Start(dir, r.Programs)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(string(dir)))
	}
	r.next = next
	r.opts.IO.Debugf("started %s for %s", r.Programs.Shim, dir)
	return nil
}

// awaitSuccess returns an error unless the new task becomes ready in time and passes its trial. The
// cause is either printed or part of the error.
func (r *Replacement) awaitSuccess(ctx context.Context) error {
	deadline := time.Now().Add(r.Timeout)
	v, err := r.awaitReady(ctx, deadline)
	if err != nil || v.Launch == nil {
		return err
	}
	if err := r.confirm(ctx, v, deadline); err != nil {
		return err
	}
	r.opts.syncSteps(v.Dir)
	return nil
}

// awaitReady returns the view in which the new task is first ready or has succeeded.
func (r *Replacement) awaitReady(ctx context.Context, deadline time.Time) (v *taskdir.View, err error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	err = r.opts.reportActive(ctx, r.launch, r.result.Dir, r.Ports)
	if err == nil {
		v, err = r.opts.waitReady(ctx, r.result.Dir, r.result.OccupiedPorts)
	}
	if err == nil || ctx.Err() == nil {
		return v, err
	}
	v, err = tasks.Read(r.result.Dir)
	if err != nil || tasks.ReportReadiness(r.opts.IO, r.opts.Finder, v) == cmdutil.ExitSuccess {
		return v, err
	}
	return nil, fmt.Errorf("task %s was not ready within %v", v.ID, r.Timeout)
}

// undo stops the new task, which has failed with cause, and restores the previous one. A task that
// another command has stopped did not fail.
func (r *Replacement) undo(ctx context.Context, cause error) error {
	if v, err := tasks.Read(r.result.Dir); r.next.Canceled() || (err == nil && v.State.Kill != nil) {
		return cause
	}
	if cause.Error() != "" {
		r.opts.IO.Logf("%v", cause)
	}
	if err := tasks.Switch(r.Root, r.undoFile.Write, r.previous, r.next); err != nil { // a task that was ready has removed it
		r.opts.IO.Debugf("%v", err)
	}
	reason := "did not become ready"
	if errors.Is(cause, errFailedWatch) {
		reason = "failed its watch"
	}
	err := r.opts.Controller.StopPending(ctx, r.next, reason+", so the deployment was undone", false)
	if err == nil {
		err = r.restorePrevious(ctx)
	}
	switch {
	case err != nil:
		err = fmt.Errorf("the deployment failed, and the service is down: %w", err)
	case r.result.Restored:
		err = errors.New("the deployment failed") // see reportUndo
	default:
		err = errors.New("the deployment failed, and the service is down: there is no previous task to start again")
	}
	return &cmdutil.ExitError{Code: cmdutil.ExitFailed, Err: err}
}

// restorePrevious starts the previous task again, if this replacement has stopped it. The new task
// must have finished or not exist.
func (r *Replacement) restorePrevious(ctx context.Context) error {
	if !r.Restorable {
		if r.previous != nil && r.next == nil {
			return r.previous.PutBack()
		}
		return nil
	}
	controller := r.opts.Controller.WithIO(r.opts.IO.Redirect(r.opts.IO.ErrOut, r.opts.IO.ErrOut))
	if err := controller.StopSupervisor(ctx, r.Previous); err != nil { // with ReusesID, that is the new task's
		return err
	}
	note := fmt.Sprintf("the deployment of task %s failed, and was undone", r.launch.ID)
	restore := func() error {
		if err := controller.PutBack(ctx, r.previous, r.next); err != nil {
			return err
		}
		return controller.RetryWhileLocked(ctx, r.Previous, func() error { return launch.Restore(r.Previous, note) })
	}
	err := controller.RetryWhileFull(ctx, func() error { return tasks.Switch(r.Root, restore, r.previous, r.next) })
	if err == nil {
		err = controller.Resume(ctx, []task.Dir{r.Previous}, tasks.BootTimeout, false)
	}
	if err != nil {
		return fmt.Errorf("start task %s again: %w", filepath.Base(string(r.Previous)), err)
	}
	r.result.Restored = true
	return nil
}
