package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// choosePrevious records in r which task is to be replaced, and everything about it that the stop would
// change. It returns an error if the disk is full, if this command runs inside that task, or if an atomic
// deployment could not start it again.
func (d *Deployer) choosePrevious(ctx context.Context, r *Replacement, request launch.Request, l *task.Launch) (err error) {
	name := l.Task.Name
	r.Previous, err = d.findPrevious(ctx, request.Root, request.ID, name)
	if err != nil || r.Previous == "" {
		return err
	}
	v, err := taskctl.ReadComplete(r.Previous)
	if err != nil {
		return err
	}
	if v.Finished() && !v.State.EndedByShutdown() {
		return nil // only its ID is reused
	}
	if err := d.checkReplaceable(v); err != nil {
		return err
	}
	r.PreviousName = name
	if v.Launch != nil {
		r.PreviousName = v.Launch.Task.Name
	}
	r.Restorable = !isStoppedForGood(v) && v.Quarantine == nil && launch.CheckOwner(v.Dir) == nil
	r.Handover = launch.HandoverFrom(request.Root, v)
	r.PreviousSteps = succeededProcesses(v)
	if r.Restorable && !r.ReusesID {
		r.PreviousID = v.ID
	}
	d.reportChangedPorts(v, l, request.Ports)
	return nil
}

// checkReplaceable returns the errors that choosePrevious lists.
func (d *Deployer) checkReplaceable(v *taskdir.View) error {
	if err := taskctl.CheckSpace(v); err != nil {
		return err
	}
	if err := launch.CheckOwner(v.Dir); err != nil && d.Atomic {
		return fmt.Errorf("nothing was stopped, because an undo could not start the old task again: %w", err)
	}
	return taskctl.CheckOutside(v)
}

// isStoppedForGood reports whether something other than a host shutdown has asked a task to stop.
func isStoppedForGood(v *taskdir.View) bool {
	if kill := v.State.Kill; kill != nil {
		return !kill.Shutdown
	}
	return v.StopRequest != nil && !v.StopRequest.Shutdown
}

// findPrevious returns the task with the given ID or, if id is empty, the task with the given name that
// is active or else waits to be resumed. If there is none, it returns "" and reports on the last task of
// that name.
func (d *Deployer) findPrevious(ctx context.Context, root, id, name string) (task.Dir, error) {
	if isHostStopping(ctx) {
		return "", cmdio.ConflictError(errors.New("the host is shutting down, so nothing was replaced; deploy again after the boot"))
	}
	if err := d.settleEarlierReplacements(root, id, name); err != nil {
		return "", err
	}
	if id != "" {
		return FindByID(root, id)
	}
	dir, err := findActive(root, name)
	if err != nil {
		return "", err
	}
	waiting, err := taskdir.Locations{Root: root}.AwaitingResume(name)
	for _, other := range slices.Backward(waiting) {
		switch {
		case launch.CheckOwner(other) != nil: // only its owner resumes it
		case dir == "":
			dir = other
		default:
			d.IO.Logf(`warning: task %s is also named %s, and waits to be resumed; to keep it stopped, run "dewar stop %[1]s"`, filepath.Base(string(other)), name)
		}
	}
	if err != nil || dir != "" {
		return dir, err
	}
	newest, err := taskdir.Locations{Root: root}.Newest(name)
	if newest == "" {
		return "", err
	}
	d.printOldSandbox(newest)
	return "", err
}

func isHostStopping(ctx context.Context) bool {
	stopping, _ := scope.SystemStopping(ctx) // without a response from systemd, assume that it is not
	return stopping
}

// findActive returns the only active task with a name, or "" if there is none.
func findActive(root, name string) (task.Dir, error) {
	dir, err := taskdir.Locations{Root: root}.Active(name)
	if _, ambiguous := errors.AsType[*taskdir.NotFoundError](err); ambiguous { // Active returns it only for several matches
		return "", cmdio.UsageError(fmt.Errorf(`%w; stop all but one with "dewar kill"`, err))
	}
	return dir, err
}

// FindByID returns the directory of the task with exactly this ID, or "" if id is empty or
// there is no such task.
func FindByID(root, id string) (task.Dir, error) {
	if id == "" {
		return "", nil
	}
	if err := task.CheckID(id); err != nil {
		return "", cmdio.UsageError(err)
	}
	dir := filepath.Join(root, id)
	_, err := os.Lstat(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("look up task %s: %w", id, err)
	}
	return task.Dir(dir), nil
}
