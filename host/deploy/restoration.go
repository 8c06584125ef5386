package deploy

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/why"
)

// RestoreOperation is the name by which a worker knows Restoration.
const RestoreOperation = "restoration"

// Restoration is the part of Deployer.GoBack that runs in a worker. It is an undo in which the target is
// the previous task. The command sets the exported fields.
//
// A deployment holds the lock of the name for as long as its broken release runs, so a Restoration cannot
// wait for its turn. It takes over the marks instead, which cancels the holder as a stop would, and stops
// each task that becomes active until it has the lock. A later stop cancels it through the same marks.
type Restoration struct {
	Target task.Dir
	Name   string

	controller *taskctl.Controller
	marks      map[task.Dir]*launch.Pending
	result     restorationResult
}

// restorationResult is the response to a Restoration.
type restorationResult struct {
	goBackResult

	OccupiedPorts string // see why.OccupiedPorts
	Canceled      bool   // a later command, or a shutdown, has prevented the start
}

// Run stops the current task and starts the target, unless that is the current task.
func (r *Restoration) Run(ctx context.Context, streams *cmdio.IOStreams) (any, error) {
	r.controller = &taskctl.Controller{
		IO:     streams.Redirect(streams.ErrOut, streams.ErrOut),
		Getenv: os.Getenv,
		Turn:   &taskctl.Turn{Marks: r.heldMarks},
	}
	r.marks = make(map[task.Dir]*launch.Pending)
	r.result.ID = filepath.Base(string(r.Target))
	if err := launch.EnterScope(ctx, launch.IsolationAuto, cgroup.Weights{}); err != nil { // the caller's unit may be stopped
		streams.Debugf("%v", err)
	}
	lock, err := r.lockName(ctx)
	if err == nil {
		defer lock.Close()
		r.controller.Turn.NameLocks = []*os.File{lock}
		err = r.startTarget(ctx)
	}
	r.result.Canceled = errors.Is(err, taskctl.ErrStartCanceled)
	if !r.result.Canceled { // a stop has removed the undo file, and a shutdown requires it
		err = errors.Join(err, launch.CancelUndos([]task.Dir{r.Target}))
	}
	for _, mark := range r.marks {
		err = errors.Join(err, mark.Close())
	}
	return r.result, err
}

func (r *Restoration) root() string { return filepath.Dir(string(r.Target)) }

func (r *Restoration) reason() string { return "a user went back to task " + r.result.ID }

func (r *Restoration) heldMarks() []*launch.Pending { return slices.Collect(maps.Values(r.marks)) }

// lockName locks the name, and meanwhile interrupts each operation that holds the lock.
func (r *Restoration) lockName(ctx context.Context) (*os.File, error) {
	var lock *os.File
	locked := make(chan error, 1)
	go func() { // the wait cannot be canceled, so after an error it ends with the worker
		var err error
		lock, err = launch.LockName(r.root(), r.Name, "", func() {
			r.controller.IO.Logf("taking over from another restart or replacement of %s", r.Name)
		})
		locked <- err
	}()
	for {
		select {
		case err := <-locked:
			return lock, err
		case <-time.After(observeInterval):
		}
		if err := r.stopCurrent(ctx); err != nil {
			return nil, err
		}
	}
}

// startTarget makes the target the active task. The caller must hold the lock of the name.
func (r *Restoration) startTarget(ctx context.Context) error {
	if err := r.stopCurrent(ctx); err != nil {
		return err
	}
	target := r.marks[r.Target]
	if target == nil { // it is active, but may have lost its supervisor
		return r.controller.Resume(ctx, []task.Dir{r.Target}, taskctl.BootTimeout, false)
	}
	r.result.Started = true
	if v, err := taskctl.Read(r.Target); err == nil && v.Launch != nil { // otherwise restore fails
		r.result.OccupiedPorts = why.OccupiedPorts(r.Target, v.Launch)
	}
	if err := restore(ctx, r.controller, target, nil, r.reason(), "", r.heldMarks()...); err != nil {
		return err
	}
	return r.controller.Retry(ctx, func() error { return r.startHeldProcesses(ctx) })
}

// startHeldProcesses starts the processes of the target that a user had stopped, as deploying that
// release again would. Ephemeral ones stay stopped, because the task is ready without them.
func (r *Restoration) startHeldProcesses(ctx context.Context) error {
	v, err := taskctl.ReadComplete(r.Target)
	if err != nil {
		return err
	}
	for _, p := range v.State.Processes {
		if !isHeld(p) {
			continue
		}
		r.controller.IO.Logf("starting %s, which was stopped by %s", p.Name, text.Printable(p.HeldBy))
		action := taskctl.Action{Command: "start", Process: p.Name}
		if _, err := r.controller.Send(ctx, v, control.PathStart, control.Process{Process: p.Name}, action); err != nil {
			return err
		}
	}
	return nil
}

// stopCurrent stops the current task, if there is one. If that is the target, it only completes a stop
// that has begun.
func (r *Restoration) stopCurrent(ctx context.Context) error {
	var current *taskdir.View
	takeOver := func() error {
		return taskctl.Switch(r.root(), func() (err error) {
			current, err = r.takeOver()
			return err
		}, r.heldMarks()...)
	}
	var err error
	if len(r.marks) == 0 { // nothing has been stopped or canceled yet
		err = takeOver()
	} else {
		err = r.controller.Retry(ctx, takeOver)
	}
	if err != nil || current == nil {
		return err
	}
	if current.Dir != r.Target {
		r.result.Previous = current.ID
	}
	return stopWithProgress(ctx, r.controller, r.marks[current.Dir], taskctl.KillOptions{Reason: r.reason()})
}

// takeOver marks the target and the current task, and makes the target the one that a resume starts. It
// returns the task to stop, or nil. If the target stays active, it does nothing.
func (r *Restoration) takeOver() (*taskdir.View, error) {
	current, err := findCurrent(r.root(), r.Name)
	if err != nil {
		return nil, err
	}
	if current != nil && current.Dir == r.Target && staysActive(current) {
		return nil, nil
	}
	dirs := []task.Dir{r.Target}
	if current != nil {
		dirs = append(dirs, current.Dir)
	}
	if err := launch.RedirectUndo(r.Target, r.Name, current); err != nil { // first, so that an error cancels nothing
		return nil, err
	}
	for _, dir := range dirs {
		if r.marks[dir] != nil {
			continue
		}
		r.marks[dir], err = launch.TakeOverPending(dir)
		if err != nil {
			return nil, err
		}
	}
	return current, nil
}
