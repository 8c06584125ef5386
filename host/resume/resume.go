// Package resume continues the tasks that have lost their shim and supervisor, as in a reboot. It first
// undoes the replacements that were interrupted, and waits for space if the disk is full.
package resume

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/deploy"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/host/worker"
	"github.com/dewarhq/dewar/taskdir"
)

// Resumer resumes tasks, and prints the result for each.
type Resumer struct {
	IO         *cmdio.IOStreams
	Finder     *taskctl.Finder
	Controller *taskctl.Controller
	JSON       bool

	atBoot bool // see launch.RequireScopes
}

// All resumes the caller's unfinished tasks.
func (r *Resumer) All(ctx context.Context) error {
	return r.resumeSelected(ctx, r.isResumable, taskctl.RequestTimeout)
}

// AtBoot runs Boot in a worker.
func (r *Resumer) AtBoot() error {
	return worker.Call(r.IO, BootOperation, &Boot{RootFlag: r.Finder.Root, JSON: r.JSON}, nil)
}

// BootOperation is the name by which a worker knows Boot.
const BootOperation = "resume"

// Boot is "dewar resume --boot". It runs in a worker because it enters the scope of each task. The
// command stays in its service, so that systemd's journal attributes the output to that.
type Boot struct {
	RootFlag string
	JSON     bool
}

// Run resumes the tasks that were running when the host went down.
func (b *Boot) Run(ctx context.Context, streams *cmdio.IOStreams) (any, error) {
	if err := launch.RequireScopes(); err != nil {
		return nil, err
	}
	r := &Resumer{
		IO:         streams,
		Finder:     &taskctl.Finder{Root: b.RootFlag, Getenv: os.Getenv},
		Controller: &taskctl.Controller{IO: streams, Getenv: os.Getenv},
		JSON:       b.JSON,
		atBoot:     true,
	}
	return nil, r.resumeSelected(ctx, r.isInterruptedByReboot, taskctl.BootTimeout)
}

// Named resumes tasks. For the new task of an interrupted replacement, it resumes the old one.
func (r *Resumer) Named(ctx context.Context, queries []string) error {
	dirs, err := r.Finder.FindAllActive(queries)
	if err != nil {
		return err
	}
	deferred := &Deferred{}
	for i, dir := range dirs {
		for _, u := range deploy.InterruptedReplacements(r.IO, filepath.Dir(string(dir))) {
			if !u.Concerns(dir) {
				continue
			}
			if err := undoInterrupted(ctx, r.Controller, u); err != nil {
				err = deferred.addUndo(u, err)
				return errors.Join(err, deferred.start(r.IO))
			}
			if _, err := os.Lstat(string(u.PreviousDir())); err == nil { // a user may have removed it
				dirs[i] = u.PreviousDir()
			}
		}
		r.Controller.WarnIfNested(filepath.Base(string(dirs[i])))
	}
	errs := r.Controller.ResumeAll(ctx, dirs, taskctl.RequestTimeout, r.JSON)
	for i, dir := range dirs {
		errs[i] = deferred.addTask(dir, errs[i])
	}
	errs = append(errs, deferred.start(r.IO))
	return errors.Join(errs...)
}

// resumeSelected undoes all interrupted replacements, and then resumes the selected tasks.
func (r *Resumer) resumeSelected(ctx context.Context, selects func(*taskdir.View) bool, timeout time.Duration) error {
	root, err := r.Finder.RootDir()
	if err != nil {
		return err
	}
	undos := deploy.InterruptedReplacements(r.IO, root)
	undoErrs := cmdio.Parallel(len(undos), func(i int) error { return undoInterrupted(ctx, r.Controller, undos[i]) })
	views, err := r.Finder.ListStandalone()
	if err != nil {
		return err
	}
	var selected []*taskdir.View
	for _, v := range views {
		if v.Unresumable != nil {
			r.IO.Logf("skipped: task %s cannot be resumed: %v", v.ID, v.Unresumable)
		}
		if selects(v) {
			r.Controller.WarnIfNested(v.ID)
			selected = append(selected, v)
		}
	}
	errs := r.Controller.ResumeUnlessReplaced(ctx, selected, timeout, r.JSON)
	deferred := &Deferred{AtBoot: r.atBoot}
	for i, v := range selected {
		// An undo that has failed still decides which of its two tasks runs.
		isUndecided := slices.ContainsFunc(undos, func(u *launch.Undo) bool { return u.Concerns(v.Dir) && u.Exists() })
		if !isUndecided {
			errs[i] = deferred.addTask(v.Dir, errs[i])
		}
	}
	for i, u := range undos {
		undoErrs[i] = deferred.addUndo(u, undoErrs[i])
	}
	errs = append(errs, deferred.start(r.IO))
	return errors.Join(append(undoErrs, errs...)...)
}

// undoInterrupted calls deploy.UndoInterrupted under the lock of the name.
func undoInterrupted(ctx context.Context, c *taskctl.Controller, u *launch.Undo) error {
	defer c.LockNameIfPossible(filepath.Dir(u.Path), u.Name, u.Previous)()
	return deploy.UndoInterrupted(ctx, c, u)
}

func (r *Resumer) isResumable(v *taskdir.View) bool {
	if !v.Unsupervised() && !v.State.EndedByShutdown() {
		return false
	}
	if ownerErr, ok := errors.AsType[*launch.OwnerError](launch.CheckOwner(v.Dir)); ok {
		r.IO.Logf("skipped: %v", ownerErr)
		return false
	}
	return true
}

// isInterruptedByReboot reports whether a task was running when the host went down, cleanly or not,
// unless a systemd service will restart it.
func (r *Resumer) isInterruptedByReboot(v *taskdir.View) bool {
	interrupted := v.State.EndedByShutdown() || (v.Unsupervised() && v.Rebooted)
	if !interrupted || launch.CheckOwner(v.Dir) != nil {
		return false
	}
	if service := launch.ServiceOf(v.Cgroups); service != "" {
		r.IO.Logf("skipped: task %s is managed by %s", v.ID, service)
		return false
	}
	return true
}
