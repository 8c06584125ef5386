package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/host/worker"
	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/why"
)

// ReplaceOperation is the name by which a worker knows Replacement.
const ReplaceOperation = "replacement"

// replaceReason is the reason for the stop of a task that is being replaced.
const replaceReason = "replaced by a new task"

// Replacement is the part of Deployer.Replace that runs in a worker. The command sets the exported
// fields.
type Replacement struct {
	Deployer

	Root       string // the task root
	RootFlag   string // as the user has specified it, for hints
	Programs   launch.Programs
	CommandPID int

	Staged task.Dir       // the new task's directory; see launch.StageDir
	Launch []byte         // its task.json
	Ports  map[string]int // those that the user has specified

	// ReusesID is true with --task-id. The two tasks then take turns in one directory, and the one that
	// does not stay is removed, with its logs.
	ReusesID bool

	Previous     task.Dir // "" if there is nothing to replace
	PreviousName string
	Handover     launch.Handover

	// PreviousSteps names the processes that have succeeded in Previous; see task.PossibleStep.
	PreviousSteps []string

	// Restorable is true if an undo can start Previous again: it is the user's own, it is active (healthy
	// or not) or waits to be resumed, and only this replacement stops it.
	Restorable bool

	launch         task.Launch
	previous, next *launch.Pending // the marks; nil while there is no such task
	undoFile       *launch.Undo    // nil unless Restorable
	deadline       time.Time       // when Timeout expires; only with Atomic
	oldListeners   oldListeners
	inDoubt        bool // the trial has ended with a warning
	result         replacementResult
}

// replacementResult is the response to a Replacement.
type replacementResult struct {
	Dir           task.Dir // of the new task
	OccupiedPorts string   // see why.OccupiedPorts
	Failure       string   // of the new task, if it was undone, such as "did not become ready: CAUSE"
	Restored      bool     // the previous task was started again
	DirRemains    bool     // the directory that was set aside could not be removed
}

// Run stops the previous task and starts the new one. It starts the previous task again if the new
// one cannot be created or, with Atomic, is not accepted.
func (r *Replacement) Run(ctx context.Context, streams *cmdio.IOStreams) (any, error) {
	r.IO = streams
	r.Finder = &taskctl.Finder{Root: r.RootFlag, Getenv: os.Getenv}
	turn := &taskctl.Turn{NameLocks: worker.Locks(ctx), Marks: r.marks}
	r.Controller = &taskctl.Controller{IO: streams, Getenv: os.Getenv, Turn: turn}
	err := r.replace(ctx)
	switch {
	case r.isTakenOver(): // the undo file now belongs to a Restoration
		streams.Logf("the deployment was canceled, because another command is going back to an earlier task")
	case err != nil && r.needsUndoAfterBoot():
		streams.Logf("the host is shutting down; the deployment will be undone after the boot")
	default:
		if removeErr := r.undoFile.Remove(); removeErr != nil { // before the result is reported
			err = errors.Join(err, removeErr)
		}
	}
	accepted := err == nil && r.Atomic && !r.isTakenOver()
	for _, p := range r.marks() {
		if err := p.Close(); err != nil {
			streams.Logf("warning: %v", err)
			r.result.DirRemains = true
		}
	}
	if err == nil {
		r.reportOldSandbox()
	}
	if accepted {
		r.reportAccepted()
	}
	return r.result, err
}

func (r *Replacement) marks() []*launch.Pending { return []*launch.Pending{r.next, r.previous} }

// isTakenOver reports whether a Restoration has interrupted the replacement.
func (r *Replacement) isTakenOver() bool { return r.previous.TakenOver() || r.next.TakenOver() }

// canUndo reports whether there is a previous task to start again.
func (r *Replacement) canUndo() bool { return r.Restorable && !r.previous.Canceled() }

// needsUndoAfterBoot reports whether a shutdown has interrupted the replacement. Like a user's stop, it
// cancels a mark, but it leaves the undo file.
func (r *Replacement) needsUndoAfterBoot() bool {
	interrupted := r.previous.Canceled() || r.next.Canceled()
	return interrupted && !r.result.Restored && r.undoFile.Exists()
}

// replace performs phases 2 to 6; see the package comment.
func (r *Replacement) replace(ctx context.Context) error {
	staged, err := os.Lstat(string(r.Staged))
	if err == nil {
		err = r.stopPrevious(ctx)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(string(r.Staged)))
	}
	err = taskctl.Switch(r.Root, func() error { return r.startNext(ctx) }, r.previous)
	if errors.Is(err, taskctl.ErrStartCanceled) {
		return errors.Join(err, os.RemoveAll(string(r.Staged)))
	}
	if err != nil {
		return errors.Join(err, r.discardNext(ctx, staged), r.restorePrevious(ctx))
	}
	r.MakeNewest(r.result.Dir, &r.launch)
	if !r.Atomic {
		return r.awaitShim(ctx)
	}
	if err := r.awaitSuccess(ctx); err != nil {
		return r.undo(ctx, err)
	}
	return nil
}

// discardNext removes the directory of a new task that could not be started, which staged identifies. The
// fault that prevented the start may have prevented that too. The task would then count as active, or keep
// the ID of the previous one.
func (r *Replacement) discardNext(ctx context.Context, staged fs.FileInfo) error {
	dir := filepath.Join(r.Root, r.launch.ID)
	if info, err := os.Lstat(dir); err != nil || !os.SameFile(info, staged) {
		return nil
	}
	return r.Controller.Retry(ctx, func() error { return os.RemoveAll(dir) })
}

// awaitShim waits for the new task of a replacement without Atomic, so that the next replacement finds it
// active. If the previous task was stopped for it, and its shim exits, it starts others until one stays.
// The command reports all other errors.
func (r *Replacement) awaitShim(ctx context.Context) error {
	dir := r.result.Dir
	if waitActive(ctx, dir, taskctl.RequestTimeout) == nil || r.Previous == "" {
		return nil
	}
	if v, err := taskctl.ReadComplete(dir); err == nil && !v.Unsupervised() {
		return nil
	}
	toStderr := r.Controller.WithIO(r.IO.Redirect(r.IO.ErrOut, r.IO.ErrOut))
	if err := toStderr.ResumePending(ctx, dir, taskctl.RequestTimeout, false); !taskctl.IsFinished(err) {
		return err
	}
	return nil
}

// reportOldSandbox prints what has become of the previous task's sandbox.
func (r *Replacement) reportOldSandbox() {
	switch {
	case r.Previous == "":
	case !r.ReusesID:
		r.printOldSandbox(r.Previous)
	case !r.result.DirRemains:
		r.printSandboxRemoved()
	}
}

// stopPrevious marks the previous task, writes the undo file, and then stops that task gracefully.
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
	if _, held := errors.AsType[*filelock.HeldError](err); held { // only a Restoration marks without the lock of the name
		return cmdio.ConflictError(fmt.Errorf("%w: another command is going back to an earlier task", taskctl.ErrStartCanceled))
	}
	if err != nil {
		return err
	}
	if r.Restorable {
		r.undoFile = r.previous.PrepareUndo(r.PreviousName, &r.launch)
		if err := taskctl.Switch(r.Root, r.undoFile.Write, r.previous); err != nil {
			return err
		}
	}
	err = stopWithProgress(ctx, r.Controller, r.previous, taskctl.KillOptions{Reason: replaceReason})
	if err != nil || !r.ReusesID { // a task that keeps its directory can finish its notifications
		return err
	}
	return r.Controller.Retry(ctx, func() error { return r.Controller.StopSupervisor(ctx, r.Previous) })
}

// startNext creates and starts the new task. After an error, it tries to remove that task.
func (r *Replacement) startNext(ctx context.Context) error {
	dir, err := launch.CommitDir(r.Staged, r.launch, r.Handover, func(task.Dir) error {
		if r.previous == nil || !r.ReusesID {
			return nil
		}
		return r.Controller.RetryWhileLocked(ctx, r.Previous, r.previous.SetAside)
	})
	if err != nil {
		return taskctl.WrapLaunchError(err)
	}
	r.result.Dir = dir
	if r.Wait {
		r.result.OccupiedPorts = why.OccupiedPorts(dir, &r.launch)
	}
	if r.result.OccupiedPorts != "" { // it is empty for a private network
		r.oldListeners = findOldListeners(&r.launch)
	}
	r.deadline = time.Now().Add(r.Timeout)
	if r.Atomic && r.Restorable {
		undo := taskdir.PendingUndo{Previous: r.PreviousID, Deadline: r.deadline}
		if err := undo.Write(dir); err != nil {
			r.IO.Debugf("%v", err) // it is only for display
		}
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
	r.IO.Debugf("started %s for %s", r.Programs.Shim, dir)
	return nil
}

// awaitSuccess returns an error unless the new task becomes ready in time and passes its trial. The
// cause is either printed or part of the error.
func (r *Replacement) awaitSuccess(ctx context.Context) error {
	v, err := r.awaitReady(ctx)
	if err != nil || v.Launch == nil {
		return err
	}
	if err := r.confirm(ctx, v); err != nil {
		return err
	}
	r.syncSteps(v.Dir)
	return nil
}

// awaitReady returns the view in which the new task is first ready or has succeeded.
func (r *Replacement) awaitReady(ctx context.Context) (v *taskdir.View, err error) {
	ctx, cancel := context.WithDeadline(ctx, r.deadline)
	defer cancel()
	err = r.reportActive(ctx, r.launch, r.result.Dir, r.Ports)
	if err == nil {
		v, err = r.waitReady(ctx, r.result.Dir, r.result.OccupiedPorts, r.readyOutlook)
	}
	if v != nil && v.Launch != nil && !v.Finished() { // the second try may already be ready
		if process := findStoppedBeforeSuccess(v); process != "" {
			return nil, fmt.Errorf("%s gets no second try, because it has never passed a probe", process)
		}
	}
	if err == nil || ctx.Err() == nil {
		return v, err
	}
	v, err = taskctl.Read(r.result.Dir)
	if err != nil || r.reportReadiness(v) == cmdio.ExitSuccess {
		return v, err
	}
	return nil, fmt.Errorf("task %s was not ready within %v (--timeout)", v.ID, r.Timeout)
}
