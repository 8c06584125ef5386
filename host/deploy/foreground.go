package deploy

import (
	"context"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/sandbox/mounts"
	"github.com/dewarhq/dewar/task"
)

// ReplaceInForeground implements --replace in the foreground. It stops the previous task, and creates
// the directory of the new one. It does not lock the name, so it cannot use a launch.Handover.
func (d *Deployer) ReplaceInForeground(ctx context.Context, request launch.Request, l task.Launch) (dir task.Dir, err error) {
	d.Controller.Turn = &taskctl.Turn{}
	defer func() { d.Controller.Turn = nil }()
	create := func() (err error) {
		dir, err = launch.CreateDir(request.Root, l, func(partial task.Dir) error {
			if err := d.Images.PopulateSandbox(ctx, partial, l); err != nil {
				return err
			}
			return d.stopForGood(ctx, request, &l) // last, so that it keeps running if a download fails
		})
		return err
	}
	err = create()
	if d.hasStopped && taskctl.IsRetryable(err) {
		err = d.Controller.Retry(ctx, create)
	}
	return dir, err
}

// stopForGood stops the previous task, if there is one. If the new task reuses its ID, it also removes it.
func (d *Deployer) stopForGood(ctx context.Context, request launch.Request, l *task.Launch) error {
	dir, err := d.findPrevious(ctx, request.Root, request.ID, l.Task.Name)
	if err != nil || dir == "" {
		return err
	}
	v, err := taskctl.ReadComplete(dir)
	if err != nil {
		return err
	}
	if err := taskctl.CheckSpace(v); err != nil {
		return err
	}
	d.reportChangedPorts(v, l, request.Ports)
	if deferral, err := launch.DeferResume(dir); err == nil { // it fails for another user's task, as the stop does
		d.Controller.Turn.Deferral = &deferral
	}
	if err := d.Controller.StopBeforeStart(ctx, dir, taskctl.KillOptions{Reason: replaceReason}); err != nil {
		return err
	}
	d.hasStopped = d.hasStopped || !v.Finished()
	if request.ID == "" {
		d.printOldSandbox(dir)
		return nil
	}
	d.Controller.Turn.Deferral = nil // the removal would cancel it
	err = d.Controller.Remove(ctx, dir)
	if mounts.IsMounted(err) {
		return d.Controller.FreeID(ctx, dir)
	}
	if err != nil {
		return err
	}
	d.printSandboxRemoved()
	return nil
}
