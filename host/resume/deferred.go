package resume

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/host/worker"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// A resume runs once per boot, and must not hold that up. So if the disk is too full to resume some tasks,
// the command fails, and leaves one worker for all of them, which waits for space.

// DeferredOperation is the name by which a worker knows Deferred.
const DeferredOperation = "deferred-resume"

// Deferred resumes tasks of one task root when there is space. It ends when none of them waits any
// more, and at a shutdown.
type Deferred struct {
	Tasks  []*deferredTask
	AtBoot bool // see launch.RequireScopes
}

// deferredTask is a task that waits for space. It stops waiting if its Deferral is canceled, if another
// command starts, replaces or removes it, and if it isSuperseded.
type deferredTask struct {
	Dir      task.Dir
	Name     string // of the task
	Deferral launch.Deferral
	UndoPath string // the undo file to settle first, which then has the Deferral; or ""

	// namesakes has the caller's other tasks with that name when the resume was deferred, and the Unix time
	// in nanoseconds at which each had finished for good, or 0.
	namesakes map[task.Dir]int64
}

// lacksSpace reports whether a full disk has caused err, an error of a resume under root. A shim that
// cannot create its files only exits, so the error itself may not say so.
func lacksSpace(root string, err error) bool {
	return cmdio.ExitCode(err) == cmdio.ExitSystem && (disk.IsFull(err) || disk.ProbeFull(root))
}

// awaitsResume reports whether nothing but a resume would start the task in dir.
func awaitsResume(dir task.Dir) bool {
	v, err := taskdir.Read(dir)
	return err == nil && (v.State.EndedByShutdown() || v.Unsupervised() || v.Shortage() != nil)
}

// addTask adds a task if its resume has failed with cause for lack of space. It returns cause, joined with
// any error from deferring.
func (d *Deferred) addTask(dir task.Dir, cause error) error {
	if !lacksSpace(filepath.Dir(string(dir)), cause) || !awaitsResume(dir) {
		return cause
	}
	deferral, err := launch.DeferResume(dir)
	if err != nil {
		return errors.Join(cause, err)
	}
	t := &deferredTask{Dir: dir, Deferral: deferral}
	if v, err := taskdir.Read(dir); err == nil && v.Launch != nil {
		t.Name = v.Launch.Task.Name
	}
	d.Tasks = append(d.Tasks, t)
	return cause
}

// addUndo is addTask for an undo, and for the resume of its previous task.
func (d *Deferred) addUndo(u *launch.Undo, cause error) error {
	if !lacksSpace(filepath.Dir(u.Path), cause) {
		return cause
	}
	deferral, err := u.Defer()
	if err != nil {
		return errors.Join(cause, err)
	}
	d.Tasks = append(d.Tasks, &deferredTask{Dir: u.PreviousDir(), Name: u.Name, Deferral: deferral, UndoPath: u.Path})
	return cause
}

// start starts the worker, unless no task was added.
func (d *Deferred) start(streams *cmdio.IOStreams) error {
	if len(d.Tasks) == 0 {
		return nil
	}
	if err := worker.Call(streams, DeferredOperation, d, nil); err != nil {
		return err
	}
	for _, t := range d.Tasks {
		streams.Logf("the disk is full; task %s is resumed when there is space", filepath.Base(string(t.Dir)))
	}
	return nil
}

// Run releases its caller once it no longer depends on that, and then waits. It holds no lock meanwhile, so
// that other commands can act on the tasks.
func (d *Deferred) Run(ctx context.Context, streams *cmdio.IOStreams) (any, error) {
	if d.AtBoot {
		if err := launch.RequireScopes(); err != nil {
			return nil, err
		}
	}
	if err := launch.EnterEmptyScope(ctx); err != nil { // the caller's unit may end before there is space
		if d.AtBoot {
			return nil, err
		}
		streams.Debugf("%v", err)
	}
	for _, t := range d.Tasks {
		var err error
		t.namesakes, err = t.readNamesakes()
		if err != nil {
			return nil, err
		}
	}
	worker.Release(ctx, nil)
	c := &taskctl.Controller{IO: streams, Getenv: os.Getenv}
	for len(d.Tasks) > 0 && worker.Sleep(ctx, taskctl.RetryInterval) {
		d.Tasks = slices.DeleteFunc(d.Tasks, (*deferredTask).isCanceled)
		if len(d.Tasks) > 0 && !disk.ProbeFull(d.Tasks[0].root()) {
			d.attemptAll(ctx, c)
		}
	}
	return nil, nil
}

// attemptAll tries to resume the tasks, and keeps those that still lack space.
func (d *Deferred) attemptAll(ctx context.Context, c *taskctl.Controller) {
	due := slices.DeleteFunc(d.Tasks, (*deferredTask).isSuperseded)
	stillWaits := make([]bool, len(due))
	cmdio.Parallel(len(due), func(i int) error {
		err := due[i].attempt(ctx, c)
		stillWaits[i] = lacksSpace(due[i].root(), err) // now, before the disk changes
		return err
	})
	d.Tasks = nil
	for i, t := range due {
		if stillWaits[i] {
			d.Tasks = append(d.Tasks, t)
		}
	}
	if len(d.Tasks) > 0 {
		_ = launch.EnterEmptyScope(ctx) // otherwise it keeps waiting in the scope of the last task
	}
}

func (t *deferredTask) root() string { return filepath.Dir(string(t.Dir)) }

// isCanceled reports whether another command has stopped, started, replaced or removed the task, or has
// deferred its resume again.
func (t *deferredTask) isCanceled() bool {
	return t.Deferral.Canceled() || (t.UndoPath == "" && !awaitsResume(t.Dir))
}

// isSuperseded reports whether the caller has created another task with the same name since the resume has
// failed, as "dewar resume NAME || dewar run FILE" does, or has started an earlier release again. The resume
// would then start a second copy, or undo a stop of that task.
func (t *deferredTask) isSuperseded() bool {
	current, _ := t.readNamesakes() // if the root cannot be read, the attempt fails too
	for dir, finishedAt := range current {
		before, existed := t.namesakes[dir]
		wasStartedAgain := before != 0 && finishedAt != before
		if !existed || wasStartedAgain {
			return true
		}
	}
	return false
}

// readNamesakes returns the current value for t.namesakes. A task that a shutdown has stopped has not finished for
// good, because tasks that ran side by side all come back.
func (t *deferredTask) readNamesakes() (map[task.Dir]int64, error) {
	named, err := taskdir.Locations{Root: t.root()}.Named(t.Name)
	namesakes := map[task.Dir]int64{}
	for _, ref := range named {
		if ref.Dir == t.Dir || launch.CheckOwner(ref.Dir) != nil {
			continue
		}
		v, readErr := taskdir.Read(ref.Dir)
		switch {
		case readErr != nil:
			namesakes[ref.Dir] = t.namesakes[ref.Dir]
		case v.Finished() && !v.State.EndedByShutdown():
			namesakes[ref.Dir] = v.State.Since.Wall
		default:
			namesakes[ref.Dir] = 0
		}
	}
	return namesakes, err
}

// attempt settles the undo, if there still is one, and resumes the task.
func (t *deferredTask) attempt(ctx context.Context, c *taskctl.Controller) error {
	if t.UndoPath != "" {
		u, err := launch.ReadUndo(t.UndoPath)
		if err != nil {
			return err
		}
		if err := undoInterrupted(ctx, c, u); err != nil {
			return err
		}
		t.UndoPath = ""
		t.Deferral, err = launch.DeferResume(t.Dir)
		if err != nil {
			return err
		}
	}
	return c.ResumeDeferred(ctx, t.Dir, t.Deferral)
}
