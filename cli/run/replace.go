package run

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/cli/worker"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// minRestoreTimeout is the least time that the previous task gets to be ready after an undo. A short
// --timeout says nothing about that task.
const minRestoreTimeout = 30 * time.Second

// Replace implements --detach --replace. It does everything that can fail while the previous
// task still serves, and leaves the rest to a worker.
func (d *Deployer) Replace(ctx context.Context, request launch.Request, l task.Launch, programs launch.Programs) error {
	r := &Replacement{
		Deployer:   *d,
		Root:       request.Root,
		RootFlag:   d.Finder.Root,
		Programs:   programs,
		CommandPID: os.Getpid(),
		Ports:      request.Ports,
		Periodic:   d.Atomic && isPeriodic(request),
		ReusesID:   request.ID != "",
	}
	var locks []*os.File
	var err error
	r.Staged, err = launch.StageDir(request.Root, l.ID, func(staged task.Dir) (err error) {
		if err := d.Images.PopulateSandbox(ctx, staged, l); err != nil {
			return err
		}
		locks, err = d.lockNames(request, l.Task.Name)
		if err != nil {
			return err
		}
		r.Launch, err = l.Encode()
		if err != nil {
			return err
		}
		return d.choosePrevious(ctx, r, request, l.Task.Name)
	})
	if err != nil {
		return err
	}
	var result replacementResult
	err = worker.Call(d.IO, ReplaceOperation, r, &result, locks...)
	if result.Restored && d.Atomic {
		return d.reportUndo(ctx, r, err)
	}
	if err != nil || d.Atomic {
		return err
	}
	err = d.Detach(ctx, l, result.Dir, request.Ports, result.OccupiedPorts)
	if err == nil && d.Wait {
		d.syncSteps(result.Dir)
	}
	return err
}

// syncSteps makes the work of a running task's finished steps durable, because they are not repeated
// after a host crash. --timeout does not apply.
func (d *Deployer) syncSteps(dir task.Dir) {
	v, err := tasks.Read(dir)
	if err != nil || v.Launch == nil {
		return // it has finished and been removed
	}
	if v.Finished() || len(v.State.FinishedSteps()) == 0 {
		return
	}
	if err := sandbox.Sync(dir, v.Launch.Task.Storage); err != nil {
		d.IO.Logf("warning: a host crash may lose the files that the steps of task %s have written: %v", v.ID, err)
	}
}

// lockNames locks the names of the new task and, with --task-id, of the task with that ID.
func (d *Deployer) lockNames(request launch.Request, name string) (locks []*os.File, err error) {
	names := []string{name}
	if dir, _ := FindByID(request.Root, request.ID); dir != "" { // choosePrevious reports errors
		if v, err := tasks.Read(dir); err == nil && v.Launch != nil {
			names = append(names, v.Launch.Task.Name)
		}
	}
	slices.Sort(names) // a fixed order prevents deadlocks
	for _, name := range slices.Compact(names) {
		lock, err := d.Controller.LockName(request.Root, name, request.ID)
		if err != nil {
			return nil, err
		}
		locks = append(locks, lock)
	}
	return locks, nil
}

// choosePrevious records in r which task is to be replaced, and everything about it that the stop would
// change. It returns an error if the disk is full, if this command runs inside that task, or if an atomic
// deployment could not start it again.
func (d *Deployer) choosePrevious(ctx context.Context, r *Replacement, request launch.Request, name string) (err error) {
	r.Previous, err = d.findPrevious(ctx, request.Root, request.ID, name)
	if err != nil || r.Previous == "" {
		return err
	}
	v, err := tasks.Read(r.Previous)
	if err != nil {
		return err
	}
	if v.Finished() && !v.State.EndedByShutdown() {
		return nil // only its ID is reused
	}
	if err := tasks.CheckSpace(v); err != nil {
		return err
	}
	ownerErr := launch.CheckOwner(v.Dir)
	if ownerErr != nil && d.Atomic {
		return fmt.Errorf("nothing was stopped, because --atomic could not start the old task again: %w", ownerErr)
	}
	r.PreviousName = name
	if v.Launch != nil {
		r.PreviousName = v.Launch.Task.Name
	}
	r.Restorable = !isStoppedForGood(v) && v.Quarantine == nil && ownerErr == nil
	r.Handover = launch.HandoverFrom(request.Root, v)
	r.ReplacesServer = isServing(v)
	return tasks.CheckOutside(v)
}

// isStoppedForGood reports whether something other than a host shutdown has asked a task to stop.
func isStoppedForGood(v *taskdir.View) bool {
	if kill := v.State.Kill; kill != nil {
		return !kill.Shutdown
	}
	return v.StopRequest != nil && !v.StopRequest.Shutdown
}

// findPrevious returns the task with the given ID or, if id is empty, the task with the given name that
// is active or else waits to be resumed. If there is none, it returns "" and points to the last
// sandbox of that name.
func (d *Deployer) findPrevious(ctx context.Context, root, id, name string) (task.Dir, error) {
	if stopping, _ := scope.SystemStopping(ctx); stopping { // without an answer from systemd, assume that it is not
		return "", cmdutil.ConflictError(errors.New("the host is shutting down, so nothing was replaced; deploy again after the boot"))
	}
	if err := d.undoInterrupted(root, id, name); err != nil {
		return "", err
	}
	if id != "" {
		return FindByID(root, id)
	}
	dir, err := taskdir.Locations{Root: root}.Active(name)
	if _, ambiguous := errors.AsType[*taskdir.NotFoundError](err); ambiguous {
		return "", cmdutil.UsageError(fmt.Errorf(`%w; stop all but one with "dewar kill"`, err))
	}
	if err != nil {
		return "", err
	}
	waiting, err := taskdir.Locations{Root: root}.AwaitingResume(name)
	for _, other := range slices.Backward(waiting) {
		switch {
		case launch.CheckOwner(other) != nil: // only its owner resumes it
		case dir == "":
			dir = other
		default:
			d.IO.Logf(`warning: task %s is also named %s, and waits to be resumed; to keep it stopped, run "dewar stop %[1]s"`, filepath.Base(string(other)), name)
		}
	}
	if err != nil || dir != "" {
		return dir, err
	}
	newest, err := taskdir.Locations{Root: root}.Newest(name)
	if newest != "" {
		d.printOldSandbox(newest)
	}
	return "", err
}

// ReplaceInForeground implements --replace in the foreground. It stops the previous task, and creates
// the directory of the new one.
func (d *Deployer) ReplaceInForeground(ctx context.Context, request launch.Request, l task.Launch) (task.Dir, error) {
	var previous *taskdir.View
	staged, err := launch.StageDir(request.Root, l.ID, func(staged task.Dir) error {
		if err := d.Images.PopulateSandbox(ctx, staged, l); err != nil {
			return err
		}
		dir, err := d.findPrevious(ctx, request.Root, request.ID, l.Task.Name)
		if err != nil || dir == "" {
			return err
		}
		previous, err = tasks.Read(dir)
		return err
	})
	if err != nil {
		return "", err
	}
	if previous == nil {
		return launch.CommitDir(staged, l, launch.Handover{}, func(task.Dir) error { return nil })
	}
	stop := func(task.Dir) error { return d.stopForGood(ctx, previous, request.ID) }
	return launch.CommitDir(staged, l, launch.HandoverFrom(request.Root, previous), stop)
}

// stopForGood stops a task for good. If the new task reuses its ID, it also removes it.
func (d *Deployer) stopForGood(ctx context.Context, v *taskdir.View, id string) error {
	dir := v.Dir
	if err := tasks.CheckSpace(v); err != nil {
		return err
	}
	if err := d.Controller.Stop(ctx, dir, tasks.ReplaceReason); err != nil {
		return err
	}
	if id == "" {
		d.printOldSandbox(dir)
		return nil
	}
	if err := d.Controller.Remove(ctx, dir); err != nil {
		return err
	}
	d.printSandboxRemoved()
	return nil
}

// MakeNewest makes the name of a new task refer to it, instead of to the task that it has replaced.
// It reads all tasks, so it must follow the start.
func (d *Deployer) MakeNewest(dir task.Dir, l *task.Launch) {
	if err := launch.MakeNewest(dir, l.Task.Name); err != nil {
		d.IO.Debugf("%v", err) // it matters only if the clock has stepped back
	}
}

func (d *Deployer) printOldSandbox(previous task.Dir) {
	d.IO.Logf("the new task has a new, empty sandbox; the old one is %s", previous.Sandbox())
}

func (d *Deployer) printSandboxRemoved() {
	d.IO.Logf("the new task has a new, empty sandbox; the old one was removed because the task ID is reused")
}

// reportUndo waits until the task that an undo has started is ready, and adds the result to the error
// of the replacement.
func (d *Deployer) reportUndo(ctx context.Context, r *Replacement, failure error) error {
	id := filepath.Base(string(r.Previous))
	if !d.awaitRestored(ctx, r.Previous) {
		return fmt.Errorf("%w, and the service is down: task %s was started again, but is not ready", failure, id)
	}
	d.IO.Logf("task %s is ready again", id)
	switch {
	case cmdutil.ExitCode(failure) != cmdutil.ExitFailed: // the new task was not created
		return failure
	case r.ReusesID:
		return fmt.Errorf("%w and was undone; the new task and its logs were removed because the task ID is reused", failure)
	}
	return fmt.Errorf("%w and was undone", failure)
}

// awaitRestored reports whether a task becomes ready, and otherwise prints why not.
func (d *Deployer) awaitRestored(ctx context.Context, dir task.Dir) bool {
	v, err := tasks.Read(dir)
	isHeld := func(p machine.ProcessState) bool { return p.HeldBy != "" && !p.Ephemeral }
	if err == nil && !slices.ContainsFunc(v.State.Processes, isHeld) { // a stopped process keeps the task from being ready
		ctx, cancel := context.WithTimeout(ctx, restoreTimeout(v, d.Timeout))
		defer cancel()
		v, err = d.Controller.WaitReady(ctx, dir)
	}
	if err != nil {
		d.IO.Logf("warning: %v", err)
		return false
	}
	if tasks.ReportReadiness(d.IO, d.Finder, v) != cmdutil.ExitSuccess {
		return false
	}
	for _, step := range taskview.ToleratedSteps(v) {
		d.IO.Logf("warning: %s", text.Printable(step))
	}
	return true
}

// restoreTimeout returns how long a task may take to be ready after an undo. The retries of its steps
// do not use up that time.
func restoreTimeout(v *taskdir.View, timeout time.Duration) time.Duration {
	timeout = max(timeout, minRestoreTimeout)
	for _, p := range v.State.Processes {
		if p.Tolerable {
			timeout += time.Duration(machine.StepRetryTime)
		}
	}
	return timeout
}

// CheckSecrets reports secrets that the new task could not read. That is an error only with --atomic,
// because a secret may be installed later.
func (d *Deployer) CheckSecrets(l *task.Launch) error {
	err := launch.CheckSecrets(l)
	if err != nil && d.Atomic {
		return cmdutil.UsageError(fmt.Errorf("%w; nothing was stopped", err))
	}
	if err != nil {
		d.IO.Logf("warning: %v", err)
	}
	return nil
}

// FindByID returns the directory of the task with exactly this ID, or "" if id is empty or
// there is no such task.
func FindByID(root, id string) (task.Dir, error) {
	if id == "" {
		return "", nil
	}
	if err := task.CheckID(id); err != nil {
		return "", cmdutil.UsageError(err)
	}
	dir := filepath.Join(root, id)
	_, err := os.Lstat(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("look up task %s: %w", id, err)
	}
	return task.Dir(dir), nil
}
