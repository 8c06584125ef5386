package manage

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/cli/worker"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// A resume runs once per boot, and must not hold that up. So if the disk is too full to resume a task, the
// command fails, and leaves a worker for that task which waits for space.

// DeferredResumeOperation is the name by which a worker knows DeferredResume.
const DeferredResumeOperation = "deferred-resume"

// DeferredResume resumes one task when there is space. It ends early if its Deferral is canceled, if another
// command starts, replaces or removes the task, if it isSuperseded, and at a shutdown.
type DeferredResume struct {
	Dir      task.Dir
	Name     string // of the task
	Deferral launch.Deferral
	UndoPath string // the undo file to settle first, which then has the Deferral; or ""
	AtBoot   bool   // see launch.RequireScopes

	// namesakes has the caller's other tasks with that name when the resume was deferred, and the Unix time
	// in nanoseconds at which each had finished for good, or 0.
	namesakes map[task.Dir]int64
}

// lacksSpace reports whether a full disk has caused err, an error of a resume under root. A shim that
// cannot create its files only exits, so the error itself may not say so.
func lacksSpace(root string, err error) bool {
	return cmdutil.ExitCode(err) == cmdutil.ExitSystem && (disk.IsFull(err) || disk.ProbeFull(root))
}

// awaitsResume reports whether nothing but a resume would start the task in dir.
func awaitsResume(dir task.Dir) bool {
	v, err := taskdir.Read(dir)
	return err == nil && (v.State.EndedByShutdown() || v.Unsupervised() || v.Shortage() != nil)
}

// deferTask defers the resume of a task if that has failed with cause for lack of space. It returns cause,
// joined with any error from deferring.
func (o *resumeOptions) deferTask(dir task.Dir, cause error) error {
	if !lacksSpace(filepath.Dir(string(dir)), cause) || !awaitsResume(dir) {
		return cause
	}
	op := &DeferredResume{Dir: dir}
	if v, err := taskdir.Read(dir); err == nil && v.Launch != nil {
		op.Name = v.Launch.Task.Name
	}
	var err error
	op.Deferral, err = launch.DeferResume(dir)
	if err == nil {
		err = o.startDeferred(op)
	}
	return errors.Join(cause, err)
}

// deferUndo is deferTask for an undo, and for the resume of its previous task.
func (o *resumeOptions) deferUndo(u *launch.Undo, cause error) error {
	if !lacksSpace(filepath.Dir(u.Path), cause) {
		return cause
	}
	deferral, err := u.Defer()
	if err == nil {
		err = o.startDeferred(&DeferredResume{Dir: u.PreviousDir(), Name: u.Name, Deferral: deferral, UndoPath: u.Path})
	}
	return errors.Join(cause, err)
}

func (o *resumeOptions) startDeferred(op *DeferredResume) error {
	op.AtBoot = o.boot
	if err := worker.Call(o.IO, DeferredResumeOperation, op, nil); err != nil {
		return err
	}
	o.IO.Logf("the disk is full; task %s is resumed when there is space", filepath.Base(string(op.Dir)))
	return nil
}

// Run releases its caller once it no longer depends on that, and then waits.
func (d *DeferredResume) Run(ctx context.Context, streams *cmdutil.IOStreams) (any, error) {
	if err := d.enterScope(ctx, streams); err != nil {
		return nil, err
	}
	var err error
	d.namesakes, err = d.readNamesakes()
	if err != nil {
		return nil, err
	}
	worker.Release(ctx, nil)
	c := &tasks.Controller{IO: streams, Getenv: os.Getenv}
	for d.awaitSpace(ctx) {
		if err := d.attempt(ctx, c); !lacksSpace(d.root(), err) {
			return nil, err
		}
	}
	return nil, nil
}

func (d *DeferredResume) root() string { return filepath.Dir(string(d.Dir)) }

// enterScope leaves the caller's unit, which may end before there is space.
func (d *DeferredResume) enterScope(ctx context.Context, streams *cmdutil.IOStreams) error {
	if d.AtBoot {
		return launch.EnterRequiredScope(ctx)
	}
	if err := launch.EnterScope(ctx, launch.IsolationAuto, cgroup.Weights{}); err != nil {
		streams.Debugf("%v", err)
	}
	return nil
}

// awaitSpace reports whether an attempt is due, or else that none is wanted any more. It takes no lock,
// so that other commands can act on the task meanwhile.
func (d *DeferredResume) awaitSpace(ctx context.Context) bool {
	for worker.Sleep(ctx, tasks.RetryInterval) {
		if d.Deferral.Canceled() {
			return false
		}
		if d.UndoPath == "" && !awaitsResume(d.Dir) {
			return false
		}
		if !disk.ProbeFull(d.root()) {
			return !d.isSuperseded()
		}
	}
	return false
}

// isSuperseded reports whether the caller has created another task with the same name since the resume has
// failed, as "dewar resume NAME || dewar run FILE" does, or has started an earlier release again. The resume
// would then start a second copy, or undo a stop of that task.
func (d *DeferredResume) isSuperseded() bool {
	current, _ := d.readNamesakes() // if the root cannot be read, the attempt fails too
	for dir, finishedAt := range current {
		before, existed := d.namesakes[dir]
		wasStartedAgain := before != 0 && finishedAt != before
		if !existed || wasStartedAgain {
			return true
		}
	}
	return false
}

// readNamesakes returns the current value for d.namesakes. A task that a shutdown has stopped has not finished for
// good, because tasks that ran side by side all come back.
func (d *DeferredResume) readNamesakes() (map[task.Dir]int64, error) {
	named, err := taskdir.Locations{Root: d.root()}.Named(d.Name)
	namesakes := map[task.Dir]int64{}
	for _, t := range named {
		if t.Dir == d.Dir || launch.CheckOwner(t.Dir) != nil {
			continue
		}
		v, readErr := taskdir.Read(t.Dir)
		switch {
		case readErr != nil:
			namesakes[t.Dir] = d.namesakes[t.Dir]
		case v.Finished() && !v.State.EndedByShutdown():
			namesakes[t.Dir] = v.State.Since.Wall
		default:
			namesakes[t.Dir] = 0
		}
	}
	return namesakes, err
}

// attempt settles the undo, if there still is one, and resumes the task.
func (d *DeferredResume) attempt(ctx context.Context, c *tasks.Controller) error {
	if d.UndoPath != "" {
		u, err := launch.ReadUndo(d.UndoPath)
		if err != nil {
			return err
		}
		if err := undoInterrupted(ctx, c, u); err != nil {
			return err
		}
		d.UndoPath = ""
		d.Deferral, err = launch.DeferResume(d.Dir)
		if err != nil {
			return err
		}
	}
	return c.ResumeDeferred(ctx, d.Dir, d.Deferral)
}
