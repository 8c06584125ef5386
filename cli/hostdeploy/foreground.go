package hostdeploy

import (
	"context"

	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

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
	if err := d.Controller.Stop(ctx, dir, replaceReason); err != nil {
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
