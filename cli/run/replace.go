package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/cli/worker"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

const (
	replaceReason        = "replaced by a new task"
	defaultAtomicTimeout = 10 * time.Minute
)

// replaceDetached implements --detach --replace. It does everything that can fail while the previous
// task still serves, and leaves the rest to a worker.
func (o *options) replaceDetached(ctx context.Context, request launch.Request, l task.Launch, programs launch.Programs) error {
	r := &Replacement{
		Root: request.Root, ReusesID: request.ID != "", Programs: programs, CommandPID: os.Getpid(),
		RootFlag: o.Finder.Root, Ports: request.Ports, JSON: o.json, Wait: o.wait, Atomic: o.atomic, Timeout: time.Duration(o.timeout),
	}
	var locks []*os.File
	var err error
	r.Staged, err = launch.StageDir(request.Root, l.ID, func(staged task.Dir) (err error) {
		if err := o.Images.PopulateSandbox(ctx, staged, l); err != nil {
			return err
		}
		locks, err = o.lockNames(request, l.Task.Name)
		if err != nil {
			return err
		}
		r.Launch, err = l.Encode()
		if err != nil {
			return err
		}
		return o.choosePrevious(r, request, l.Task.Name)
	})
	if err != nil {
		return err
	}
	var result replacementResult
	err = worker.Call(o.IO, ReplaceOperation, r, &result, locks...)
	if result.Restored && o.atomic {
		o.awaitRestored(ctx, r.Previous)
	}
	if err != nil || o.atomic {
		return err
	}
	return o.detachWhenActive(ctx, l, result.Dir, request.Ports, result.OccupiedPorts)
}

// lockNames locks the names of the new task and, with --task-id, of the task with that ID.
func (o *options) lockNames(request launch.Request, name string) (locks []*os.File, err error) {
	names := []string{name}
	if dir, _ := findByID(request.Root, request.ID); dir != "" { // choosePrevious reports errors
		if v, err := tasks.Read(dir); err == nil && v.Launch != nil {
			names = append(names, v.Launch.Task.Name)
		}
	}
	slices.Sort(names) // a fixed order prevents deadlocks
	for _, name := range slices.Compact(names) {
		lock, err := o.Controller.LockName(request.Root, name, request.ID)
		if err != nil {
			return nil, err
		}
		locks = append(locks, lock)
	}
	return locks, nil
}

// choosePrevious records in r which task is to be replaced.
func (o *options) choosePrevious(r *Replacement, request launch.Request, name string) (err error) {
	r.Previous, err = o.findPrevious(request.Root, request.ID, name)
	if err != nil || r.Previous == "" {
		return err
	}
	v, err := tasks.Read(r.Previous)
	if err != nil || v.Finished() {
		return err
	}
	if err := tasks.CheckSpace(v); err != nil {
		return err
	}
	ownerErr := launch.CheckOwner(v.Dir)
	if ownerErr != nil && o.atomic {
		return fmt.Errorf("nothing was stopped, because --atomic could not start the old task again: %w", ownerErr)
	}
	isStopping := v.State.Kill != nil || v.StopRequest != nil
	r.Restorable = !isStopping && v.Quarantine == nil && ownerErr == nil
	return tasks.CheckOutside(v)
}

// findPrevious returns the task with the given ID or, if id is empty, the active task with the
// given name. If there is none, it returns "" and points to the last sandbox of that name.
func (o *options) findPrevious(root, id, name string) (task.Dir, error) {
	if id != "" {
		return findByID(root, id)
	}
	dir, err := taskdir.Locations{Root: root}.Active(name)
	if _, ambiguous := errors.AsType[*taskdir.NotFoundError](err); ambiguous {
		return "", cmdutil.UsageError(fmt.Errorf(`%w; stop all but one with "dewar kill"`, err))
	}
	if err != nil || dir != "" {
		return dir, err
	}
	newest, err := taskdir.Locations{Root: root}.Newest(name)
	if newest != "" {
		o.printOldSandbox(newest)
	}
	return "", err
}

// stopPrevious implements --replace in the foreground.
func (o *options) stopPrevious(ctx context.Context, root, id, name string) error {
	dir, err := o.findPrevious(root, id, name)
	if err != nil || dir == "" {
		return err
	}
	v, err := tasks.Read(dir)
	if err != nil {
		return err
	}
	if err := tasks.CheckSpace(v); err != nil {
		return err
	}
	if err := o.Controller.Stop(ctx, dir, replaceReason); err != nil {
		return err
	}
	if id == "" {
		o.printOldSandbox(dir)
		return nil
	}
	if err := o.Controller.Remove(ctx, dir); err != nil {
		return err
	}
	o.printSandboxRemoved()
	return nil
}

func (o *options) printOldSandbox(previous task.Dir) {
	o.IO.Logf("the new task has a new, empty sandbox; the old one is %s", previous.Sandbox())
}

func (o *options) printSandboxRemoved() {
	o.IO.Logf("the new task has a new, empty sandbox; the old one was removed because the task ID is reused")
}

// awaitRestored waits until the task that an undo has started is ready, and reports the result.
func (o *options) awaitRestored(ctx context.Context, dir task.Dir) {
	ctx, cancel := tasks.WithTimeout(ctx, o.timeout)
	defer cancel()
	v, err := o.Controller.WaitReady(ctx, dir)
	switch {
	case err != nil:
		o.IO.Logf("warning: %v", err)
	case tasks.ReportReadiness(o.IO, o.Finder, v) == cmdutil.ExitSuccess:
		o.IO.Logf("task %s is ready again", v.ID)
	default:
		o.IO.Logf("warning: the previous task, %s, is failing too", v.ID)
	}
}

// checkSecrets reports secrets that the new task could not read. That is an error only with --atomic,
// because a secret may be installed later.
func (o *options) checkSecrets(l *task.Launch) error {
	err := launch.CheckSecrets(l)
	if err != nil && o.atomic {
		return cmdutil.UsageError(fmt.Errorf("%w; nothing was stopped", err))
	}
	if err != nil {
		o.IO.Logf("warning: %v", err)
	}
	return nil
}
