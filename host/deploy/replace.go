package deploy

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/host/worker"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/taskview"
)

// Replace implements --detach --replace. It does everything that can fail while the previous
// task still serves, and leaves the rest to a worker.
func (d *Deployer) Replace(ctx context.Context, request launch.Request, l task.Launch, programs launch.Programs) error {
	d.Replaces = true
	r := &Replacement{
		Deployer:   *d,
		Root:       request.Root,
		RootFlag:   d.Finder.Root,
		Programs:   programs,
		CommandPID: os.Getpid(),
		Ports:      request.Ports,
		ReusesID:   request.ID != "",
	}
	var locks []*os.File
	var err error
	r.Staged, err = launch.StageDir(request.Root, &l, func(staged task.Dir) (err error) {
		if err := d.Images.PopulateSandbox(ctx, staged, l); err != nil {
			return err
		}
		locks, err = d.lockNames(request, l.Task.Name)
		if err != nil {
			return err
		}
		if err := d.checkPlan(ctx, request); err != nil {
			return err
		}
		r.Launch, err = l.Encode()
		if err != nil {
			return err
		}
		return d.choosePrevious(ctx, r, request, &l)
	})
	if err != nil {
		closeLocks(locks)
		return err
	}
	if r.PreviousID != "" {
		d.IO.Logf("replacing task %s; %s", r.PreviousID, taskview.GoBackAdvice(r.PreviousID, d.Finder.Flags()))
	}
	defer r.reportInterrupt("the deployment")()
	result := &r.result
	err = worker.Call(d.IO, ReplaceOperation, r, result, locks...)
	d.recordResult(r, &l)
	if result.Restored && d.Atomic {
		err = d.reportUndo(ctx, r, err)
	}
	if err != nil && result.Failure != "" { // the undo may have pushed the explanation off the screen
		return fmt.Errorf("%w; the new task %s", err, text.Printable(result.Failure))
	}
	if err != nil || d.Atomic {
		return err
	}
	err = r.Detach(ctx, l, result.Dir, request.Ports, result.OccupiedPorts)
	if err == nil && d.Wait {
		d.syncSteps(result.Dir)
	}
	return err
}

// syncSteps makes the work of a running task's finished steps durable, because they are not repeated
// after a host crash. --timeout does not apply.
func (d *Deployer) syncSteps(dir task.Dir) {
	v, err := taskctl.Read(dir)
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
	d.reportEarlierDeployment(request, name)
	names := []string{name}
	if dir, _ := FindByID(request.Root, request.ID); dir != "" { // choosePrevious reports errors
		if v, err := taskctl.Read(dir); err == nil && v.Launch != nil {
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

// CheckSecrets reports secrets that the new task could not read. That is an error only with --atomic,
// because a secret may be installed later.
func (d *Deployer) CheckSecrets(l *task.Launch) error {
	err := launch.CheckSecrets(l)
	if err != nil && d.Atomic {
		return cmdio.UsageError(fmt.Errorf("%w; nothing was stopped", err))
	}
	if err != nil {
		d.IO.Logf("warning: %v", err)
	}
	return nil
}
