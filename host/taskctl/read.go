package taskctl

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Read reads a task. It fails if the caller lacks permission or if dir is not a task
// directory.
func Read(dir task.Dir) (*taskdir.View, error) {
	v, err := ReadAny(dir)
	if err == nil && errors.Is(v.Quarantine, taskdir.ErrNotTask) {
		err = cmdio.UsageError(&launch.NotTaskError{Dir: dir})
	}
	return v, err
}

// ReadAny is like Read but also accepts a directory that holds no task.
func ReadAny(dir task.Dir) (*taskdir.View, error) {
	v, err := taskdir.Read(dir)
	if err == nil && errors.Is(v.Quarantine, fs.ErrPermission) {
		err = fmt.Errorf("task %s belongs to another user: %w", v.ID, v.Quarantine)
	}
	return v, WrapPermissionError(dir, err)
}

// WrapPermissionError gives err the status ExitConflict if it is a permission error and the
// task belongs to another user. It returns other errors unchanged.
func WrapPermissionError(dir task.Dir, err error) error {
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	if _, ok := errors.AsType[*launch.OwnerError](launch.CheckOwner(dir)); ok {
		return cmdio.ConflictError(err)
	}
	return err
}

// WrapLaunchError sets the exit status for an error from package launch.
func WrapLaunchError(err error) error {
	if _, ok := errors.AsType[*launch.NotTaskError](err); ok {
		return cmdio.UsageError(err)
	}
	if _, ok := errors.AsType[*launch.VolumeInUseError](err); ok {
		return cmdio.ConflictError(err)
	}
	return err
}

// FinishedError reports that a request failed because the task had already finished.
type FinishedError struct {
	ID     string
	State  machine.TaskState
	Reason string
}

func (e *FinishedError) Error() string {
	msg := fmt.Sprintf("task %s already finished: %s", e.ID, e.State)
	if e.Reason != "" {
		msg += ": " + e.Reason
	}
	return msg
}

// IsFinished reports whether err wraps a *FinishedError.
func IsFinished(err error) bool {
	_, ok := errors.AsType[*FinishedError](err)
	return ok
}

// CheckActive returns a *FinishedError with the status ExitConflict if the task has finished.
func CheckActive(v *taskdir.View) error {
	if !v.Finished() {
		return nil
	}
	return cmdio.ConflictError(&FinishedError{v.ID, v.State.State, v.State.Reason})
}

// CheckProcess returns a usage error unless the task has a process with the given name.
func CheckProcess(v *taskdir.View, name string) error {
	var names []string
	for _, p := range v.State.Processes {
		if p.Name == name {
			return nil
		}
		names = append(names, p.Name)
	}
	hint := ""
	if nearest := task.Nearest(name, names); nearest != "" {
		hint = fmt.Sprintf(" (did you mean %s?)", task.Quote(nearest))
	}
	return cmdio.UsageError(fmt.Errorf("task %s has no process %s%s", v.ID, task.Quote(name), hint))
}

// checkRemovable returns an error unless the task has finished. The caller must hold the
// task's locks.
func checkRemovable(dir task.Dir) error {
	v, err := taskdir.ReadLocked(dir)
	if err == nil && !v.Finished() {
		err = errors.New("task is still active")
	}
	return err
}

// QualifiedCheckName returns the name by which commands refer to a health check, such as web/liveness.
// process is empty for a task-level check.
func QualifiedCheckName(process, check string) string {
	if process == "" {
		return check
	}
	return process + "/" + check
}

// CheckLaunch returns nil if v.Launch is set, and otherwise the reason why task.json is unusable.
func CheckLaunch(v *taskdir.View) error {
	if v.Launch != nil {
		return nil
	}
	reason := v.Quarantine
	if v.Finished() { // only an unfinished task is quarantined
		reason = errors.Join(v.Problems...)
	}
	if reason == nil {
		return fmt.Errorf("%s cannot be read", v.Dir.TaskJSON())
	}
	return reason
}

// WrapRequestError gives its exit status to an error of launch.Prepare or of a comparison.
func WrapRequestError(err error) error {
	if _, ok := errors.AsType[*launch.SystemError](err); ok {
		return err
	}
	return cmdio.UsageError(err)
}
