package taskctl

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/sandbox/mounts"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Remove deletes the directory of a finished standalone task, after waiting for its shim and
// supervisor to exit.
func (c *Controller) Remove(ctx context.Context, dir task.Dir) error {
	v, err := Read(dir)
	switch {
	case err != nil:
		return err
	case v.Container != nil:
		return cmdio.ConflictError(fmt.Errorf("cannot remove task %s: its directory is managed by the Mesos agent", v.ID))
	case !v.Finished():
		return cmdio.ConflictError(fmt.Errorf(`cannot remove active task %s; run "dewar stop %s" first`, v.ID, v.ID))
	}
	if err := c.StopSupervisor(ctx, dir); err != nil {
		return err
	}
	err = launch.Remove(filepath.Dir(string(dir)), v.ID, checkRemovable)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // removed concurrently
	}
	return err
}

// ErrAwaitsResume is wrapped by the error of RemoveExpired for a task that a resume would start.
var ErrAwaitsResume = errors.New("task waits to be resumed")

// RemoveExpired deletes the directory of a finished task without waiting. It fails if the task is
// active or locked, or waits to be resumed.
func RemoveExpired(root, id string) error {
	return launch.Remove(root, id, func(dir task.Dir) error {
		if v, err := taskdir.ReadLocked(dir); err == nil && v.State.EndedByShutdown() {
			return ErrAwaitsResume
		}
		return checkRemovable(dir)
	})
}

// FreeID sets aside a finished task that Remove has rejected because of a mount, and prints a warning.
func (c *Controller) FreeID(ctx context.Context, dir task.Dir) error {
	p, err := launch.MarkPending(dir)
	if err != nil {
		return err
	}
	err = c.RetryWhileLocked(ctx, dir, p.SetAside)
	return errors.Join(err, c.ClosePending(p))
}

// ClosePending closes a mark. If a mount keeps a task that was set aside from being removed, that is
// only a warning.
func (c *Controller) ClosePending(p *launch.Pending) error {
	err := p.Close()
	if mounts.IsMounted(err) {
		c.IO.Logf("warning: %v", err)
		return nil
	}
	return err
}

// StopSupervisor waits for the shim and supervisor of a finished task to exit, before its directory
// is removed or reused. A supervisor that lingers is still retrying notifications, and is told to
// give up.
func (c *Controller) StopSupervisor(ctx context.Context, dir task.Dir) error {
	if err := c.WaitForCleanup(ctx, dir); err != nil {
		return err
	}
	if v, err := Read(dir); err != nil || !v.Finished() {
		return nil // it was removed or started meanwhile, which the caller's next step finds out
	}
	requestCtx, cancel := context.WithTimeout(ctx, exitTimeout)
	defer cancel()
	err := control.Do(requestCtx, dir, control.PathKill, control.Kill{}, nil)
	if err != nil && !errors.Is(err, control.ErrNoSupervisor) {
		c.IO.Debugf("%v", err) // the task has finished, so the kill itself is rejected
	}
	return c.WaitForCleanup(ctx, dir)
}

// RemoveCgroups removes the remaining cgroups of a finished task. If that fails, "dewar gc"
// tries again.
func (c *Controller) RemoveCgroups(ctx context.Context, dir task.Dir) {
	if err := launch.RemoveCgroups(ctx, dir, checkRemovable); err != nil {
		c.IO.Debugf("%v", err)
	}
}
