package taskctl

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/worker"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
)

// RestartOperation is the name by which a worker knows Restart.
const RestartOperation = "restart"

// Restart restarts the task that query refers to, of which v is a view.
func (c *Controller) Restart(finder *Finder, query string, v *taskdir.View, asJSON bool) error {
	if err := checkRestartable(v); err != nil && !IsFinished(err) { // a replacement may be about to start the next task
		return err
	}
	if _, err := c.Programs(); err != nil {
		return err
	}
	id := v.ID
	if query == v.Launch.Task.Name { // it may refer to another task after the wait
		id = ""
	}
	lock, err := c.LockName(filepath.Dir(string(v.Dir)), v.Launch.Task.Name, id)
	if err != nil {
		return err
	}
	defer lock.Close()
	v, err = finder.ViewActive(query)
	if err != nil {
		return err
	}
	if err := checkRestartable(v); err != nil {
		return err
	}
	c.WarnIfNested(v.ID)
	return worker.Call(c.IO, RestartOperation, &Restart{Dir: v.Dir, JSON: asJSON}, nil, lock)
}

// checkRestartable returns an error unless a task can be stopped and then started again.
func checkRestartable(v *taskdir.View) error {
	switch {
	case v.Container != nil:
		return cmdio.ConflictError(fmt.Errorf(`cannot restart task %s: it is managed by Mesos; use "dewar job restart"`, v.ID))
	case v.Quarantine != nil:
		return cmdio.ConflictError(fmt.Errorf("cannot restart task %s: %s", v.ID, v.Condition()))
	}
	if err := CheckLaunch(v); err != nil {
		return cmdio.ConflictError(fmt.Errorf("cannot restart task %s: %w", v.ID, err))
	}
	if err := launch.CheckOwner(v.Dir); err != nil {
		return err
	}
	if err := CheckOutside(v); err != nil {
		return err
	}
	if err := CheckActive(v); err != nil && !v.State.EndedByShutdown() {
		return fmt.Errorf(`%w; use "dewar start %s" to start it again`, err, v.ID)
	}
	return CheckSpaceForRestart(v)
}

// Restart is the part of "dewar restart" that runs in a worker.
type Restart struct {
	Dir  task.Dir
	JSON bool
}

// Run stops the task the way a host shutdown does, and resumes it.
func (r *Restart) Run(ctx context.Context, streams *cmdio.IOStreams) (_ any, err error) {
	controller := &Controller{IO: streams, Getenv: os.Getenv}
	if err := launch.EnterScope(ctx, launch.IsolationAuto, cgroup.Weights{}); err != nil { // the caller's unit may be stopped
		streams.Debugf("%v", err)
	}
	pending, err := launch.MarkPending(r.Dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, pending.Close()) }()
	controller.Turn = &Turn{NameLocks: worker.Locks(ctx), Marks: func() []*launch.Pending { return []*launch.Pending{pending} }}
	stop := KillOptions{Reason: health.RestartReason, Cause: health.KillCause{Kind: health.KillForRestart}, Shutdown: true}
	if err := controller.StopBeforeStart(ctx, r.Dir, stop); err != nil {
		return nil, err
	}
	if err := controller.Retry(ctx, func() error { return reactivate(ctx, controller, pending) }); err != nil {
		return nil, err
	}
	return nil, controller.ResumePending(ctx, r.Dir, RequestTimeout, r.JSON)
}

// reactivate makes a task that a restart has stopped active again, unless its mark is canceled.
func reactivate(ctx context.Context, c *Controller, pending *launch.Pending) error {
	dir := pending.Dir
	if err := c.StopSupervisor(ctx, dir); err != nil {
		return err
	}
	reset := func() error {
		v, err := ReadComplete(dir)
		if err != nil || !v.State.EndedByShutdown() {
			return err // Resume reports a task that has finished for another reason
		}
		return WrapLaunchError(launch.Reset(dir))
	}
	return c.RetryWhileLocked(ctx, dir, func() error { return Switch(filepath.Dir(string(dir)), reset, pending) })
}
