package run

import (
	"context"
	"os"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/cli/worker"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// UndoOperation is the name by which a worker knows Undo.
const UndoOperation = "undo"

// Undo undoes an interrupted replacement. It runs in a worker because it may have to wake a task,
// which must not get the scope that the command has entered for the new one.
type Undo struct {
	Path string // of the undo file
}

// Run calls Controller.UndoInterrupted.
func (op *Undo) Run(ctx context.Context, streams *cmdutil.IOStreams) (any, error) {
	u, err := launch.ReadUndo(op.Path)
	if err != nil {
		return nil, err
	}
	if err := launch.EnterScope(ctx, launch.IsolationAuto, cgroup.Weights{}); err != nil {
		streams.Debugf("%v", err)
	}
	controller := &tasks.Controller{IO: streams, Getenv: os.Getenv}
	return nil, controller.UndoInterrupted(ctx, u)
}

// undoInterrupted settles the interrupted replacements of the task with an ID or, if id is empty, with
// a name. The new task then replaces the version that a resume would have started.
func (d *Deployer) undoInterrupted(root, id, name string) error {
	for _, u := range d.Controller.InterruptedReplacements(root) {
		var err error
		switch {
		case u.Previous == id, id == "" && u.Name == name:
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
