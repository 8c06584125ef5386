package tasks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// ReplaceReason is the reason for the stop of a task that is being replaced.
const ReplaceReason = "replaced by a new task"

// InterruptedReplacements returns the replacements under root that neither finished nor are in
// progress, as after a reboot.
func (c *Controller) InterruptedReplacements(root string) (interrupted []*launch.Undo) {
	undos, err := launch.ListUndos(root)
	if err != nil {
		c.IO.Logf("warning: %v", err)
	}
	for _, u := range undos {
		if u.Interrupted() {
			interrupted = append(interrupted, u)
		}
	}
	return interrupted
}

// UndoInterrupted stops the next task of an interrupted replacement, and leaves the previous one
// waiting to be resumed. It can be repeated if it is interrupted itself. The caller should hold the
// lock of the previous task's name.
func (c *Controller) UndoInterrupted(ctx context.Context, u *launch.Undo) error {
	if !u.Exists() {
		return nil
	}
	previous, err := u.MarkPrevious()
	if errors.Is(err, fs.ErrNotExist) {
		return u.Remove()
	}
	if err == nil {
		err = errors.Join(c.reinstate(ctx, u, previous), previous.Close())
	}
	if err != nil {
		return fmt.Errorf("undo the interrupted replacement of task %s: %w", u.Previous, err)
	}
	return nil
}

func (c *Controller) reinstate(ctx context.Context, u *launch.Undo, previous *launch.Pending) (err error) {
	var next *launch.Pending
	if dir := u.NextDir(); dir != "" {
		next, err = launch.MarkPending(dir)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, next.Close()) }()
		if err := c.StopPending(ctx, next, "its deployment was interrupted before it was ready, and was undone", false); err != nil {
			return err
		}
	} else if v, err := Read(previous.Dir); err == nil && !v.Finished() && (v.State.Kill != nil || v.StopRequest != nil) {
		if err := c.StopPending(ctx, previous, ReplaceReason, false); err != nil {
			return err
		}
	}
	if v, err := Read(previous.Dir); err == nil && v.Finished() { // if the ID is reused, that is the next task
		if err := c.StopSupervisor(ctx, previous.Dir); err != nil {
			return err
		}
	}
	return Switch(filepath.Dir(u.Path), func() error {
		if !u.Exists() {
			return nil // a user has stopped one of the tasks
		}
		if err := c.PutBack(ctx, previous, next); err != nil {
			return err
		}
		v, err := Read(previous.Dir)
		if err == nil && v.State.State == machine.Killed { // otherwise it was never stopped, is back already, or has its own result
			note := fmt.Sprintf("the deployment of task %s was interrupted before that task was ready, and was undone", u.Next)
			c.IO.Logf("%s", note)
			err = launch.Reinstate(v.Dir, note)
		}
		if err != nil {
			return err
		}
		return u.Remove()
	})
}

// PutBack returns its ID to a task that was set aside. next, which may be nil, must have finished.
func (c *Controller) PutBack(ctx context.Context, previous, next *launch.Pending) error {
	if next != nil && next.Dir == previous.Dir {
		if err := c.RetryWhileLocked(ctx, next.Dir, next.SetAside); err != nil {
			return err
		}
	}
	return previous.PutBack()
}
