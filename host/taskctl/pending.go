package taskctl

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// LockName waits until no other restart or replacement concerns the tasks with a name, and keeps
// later ones waiting until the file is closed. Unless id is empty, only that task counts.
func (c *Controller) LockName(root, name, id string) (*os.File, error) {
	return launch.LockName(root, name, id, func() { c.IO.Logf("waiting for another restart or replacement of %s", name) })
}

// LockNameIfPossible is LockName for a resume, which must not fail because a lock file cannot be created.
func (c *Controller) LockNameIfPossible(root, name, id string) (unlock func()) {
	lock, err := c.LockName(root, name, id)
	if err != nil {
		c.IO.Debugf("%v", err)
		return func() {}
	}
	return func() { lock.Close() }
}

// CheckOutside returns an error if stopping a task would kill this process.
func CheckOutside(v *taskdir.View) error {
	if launch.InsideTask(v) {
		return cmdio.ConflictError(fmt.Errorf(`this command runs inside task %s and would be killed before it could start anything; run it outside the task, or use "dewar restart %[1]s PROCESS"`, v.ID))
	}
	return nil
}

// CheckNoStartRetry returns an error if a worker is retrying a start under a name, so that starting a task
// with that name would lead to two copies. The task in except, which may be "", does not count.
func CheckNoStartRetry(root, name string, except task.Dir) error {
	v, retry := launch.FindStartRetry(root, name)
	if retry == nil || v.Dir == except {
		return nil
	}
	return fmt.Errorf(`a restart or replacement of task %s is being retried by process %d (%s), and would start a second copy; use --replace, or run "dewar stop %[1]s" first`,
		v.ID, retry.PID, text.Printable(retry.Error))
}

// WarnIfNested warns if a task that this process starts in the background will end with another one.
func (c *Controller) WarnIfNested(id string) {
	if launch.InsideAnyTask() {
		c.IO.Logf("warning: task %s is started from inside another task and will be killed with it; to keep it running, start it from outside, for example over SSH", id)
	}
}

// FindToStop is FindAllActive for commands that stop tasks. It cancels the start that a restart or
// replacement of one of the tasks, or a resume that waits for space, has yet to perform.
func (f *Finder) FindToStop(queries []string) ([]task.Dir, error) {
	root, err := f.RootDir()
	if err != nil {
		return nil, err
	}
	defer launch.LockSwitch(root)()
	dirs, err := f.FindAllActive(queries)
	for _, dir := range dirs {
		_ = launch.CancelPending(dir)  // Kill tries again and reports the error
		_ = launch.CancelDeferral(dir) // if that fails, so does the stop
	}
	_ = launch.CancelUndos(dirs) // Kill repeats this too, and reports the error
	return dirs, err
}

// StopPending is Stop for a task that this process has marked. It makes one attempt; see StopBeforeStart.
func (c *Controller) StopPending(ctx context.Context, p *launch.Pending, reason string) error {
	return c.stop(ctx, p.Dir, KillOptions{Reason: reason, keepPending: true})
}

// Switch calls activate, which makes the next task active, unless another command has stopped one of
// the marked tasks meanwhile. It ignores nil marks.
func Switch(root string, activate func() error, marks ...*launch.Pending) error {
	defer launch.LockSwitch(root)()
	if err := checkMarks(marks); err != nil {
		return err
	}
	return activate()
}

// checkMarks returns an error that wraps ErrStartCanceled if one of the marks is canceled.
func checkMarks(marks []*launch.Pending) error {
	for _, p := range marks {
		if p.Canceled() {
			return cmdio.ConflictError(fmt.Errorf("%w: another command has stopped task %s", ErrStartCanceled, filepath.Base(string(p.Dir))))
		}
	}
	return nil
}

// ErrStartCanceled is wrapped by the error of a Switch that was canceled.
var ErrStartCanceled = errors.New("nothing was started")
