package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/host/worker"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// UndoOperation is the name by which a worker knows Undo.
const UndoOperation = "undo"

// Undo undoes an interrupted replacement. It runs in a worker because it may have to wake a task,
// which must not get the scope that the command has entered for the new one.
type Undo struct {
	Path string // of the undo file
}

// Run calls UndoInterrupted.
func (op *Undo) Run(ctx context.Context, streams *cmdio.IOStreams) (any, error) {
	u, err := launch.ReadUndo(op.Path)
	if err != nil {
		return nil, err
	}
	if err := launch.EnterScope(ctx, launch.IsolationAuto, cgroup.Weights{}); err != nil {
		streams.Debugf("%v", err)
	}
	controller := &taskctl.Controller{IO: streams, Getenv: os.Getenv}
	return nil, UndoInterrupted(ctx, controller, u)
}

// settleEarlierReplacements settles the interrupted replacements of the task with an ID or, if id is empty, with
// a name. The new task then replaces the version that a resume would have started.
func (d *Deployer) settleEarlierReplacements(root, id, name string) error {
	for _, u := range InterruptedReplacements(d.IO, root) {
		var err error
		matchesName := id == "" && u.Name == name
		switch {
		case u.Previous == id || matchesName:
			err = worker.Call(d.IO, UndoOperation, &Undo{Path: u.Path}, nil)
		case u.Next == id: // the user has chosen that version
			err = u.Remove()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// InterruptedReplacements returns the replacements under root that neither finished nor are in
// progress, as after a reboot.
func InterruptedReplacements(streams *cmdio.IOStreams, root string) (interrupted []*launch.Undo) {
	undos, err := launch.ListUndos(root)
	if err != nil {
		streams.Logf("warning: %v", err)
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
func UndoInterrupted(ctx context.Context, c *taskctl.Controller, u *launch.Undo) error {
	if !u.Exists() {
		return nil
	}
	previous, err := u.MarkPrevious()
	if errors.Is(err, fs.ErrNotExist) {
		return u.Remove()
	}
	if err == nil {
		err = errors.Join(reinstate(ctx, c, u, previous), c.ClosePending(previous))
	}
	if err != nil {
		return fmt.Errorf("undo the interrupted replacement of task %s: %w", u.Previous, err)
	}
	return nil
}

// reinstate finishes the stop of whichever task may still be running, and then makes the previous task
// wait to be resumed.
func reinstate(ctx context.Context, c *taskctl.Controller, u *launch.Undo, previous *launch.Pending) (err error) {
	var next *launch.Pending
	if dir := u.NextDir(); dir != "" {
		next, err = launch.MarkPending(dir)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, c.ClosePending(next)) }()
		if err := c.StopPending(ctx, next, "its deployment was interrupted before it was ready, and was undone"); err != nil {
			return err
		}
	} else if v, err := taskctl.Read(previous.Dir); err == nil && v.Stopping() {
		if err := c.StopPending(ctx, previous, replaceReason); err != nil {
			return err
		}
	}
	if v, err := taskctl.Read(previous.Dir); err == nil && v.Finished() { // if the ID is reused, that is the next task
		if err := c.StopSupervisor(ctx, previous.Dir); err != nil {
			return err
		}
	}
	return taskctl.Switch(filepath.Dir(u.Path), func() error {
		if !u.Exists() {
			return nil // a user has stopped one of the tasks
		}
		if err := putBack(ctx, c, previous, next); err != nil {
			return err
		}
		v, err := taskctl.Read(previous.Dir)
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
