package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// CannotStartError reports why a finished task cannot be started again. The task is unchanged.
type CannotStartError struct{ Err error }

func (e *CannotStartError) Error() string { return e.Err.Error() }
func (e *CannotStartError) Unwrap() error { return e.Err }

// StartOver is like Reset for any finished task; l is its launch. The task keeps its ports and
// its ID range, so StartOver returns a *CannotStartError if one of them has been taken.
func StartOver(dir task.Dir, l *task.Launch) error {
	return replaceJournal(dir, true, func(m *machine.Machine, now machine.Instant) ([]machine.Record, error) {
		records, err := m.StartOver(now)
		if err == nil {
			err = checkPortsFree(l, nil)
		}
		if err != nil {
			return nil, &CannotStartError{err}
		}
		return records, prepareReturn(dir, m)
	})
}

// Restore is StartOver for a task whose replacement has failed; see machine.AfterUndo. It does not
// check the ports, which the task may have shared with another program.
func Restore(dir task.Dir, note, failedTask string) error {
	return replaceJournal(dir, true, func(m *machine.Machine, now machine.Instant) ([]machine.Record, error) {
		records, err := m.AfterUndo(now, note, failedTask)
		if err != nil {
			return nil, &CannotStartError{err}
		}
		return records, prepareReturn(dir, m)
	})
}

// CheckRestore returns an error if a task has lost something that it requires to start again. freedPorts
// count as free.
func CheckRestore(v *taskdir.View, freedPorts map[int]bool) error {
	errs := []error{checkPortsFree(v.Launch, freedPorts), CheckSecrets(v.Launch)}
	if _, err := os.Stat(v.Dir.Sandbox()); err != nil {
		errs = append(errs, fmt.Errorf("find the sandbox: %w", err))
	}
	for _, name := range slices.Sorted(maps.Keys(v.Launch.Images)) {
		if _, err := os.Stat(v.Launch.Images[name].Path); err != nil {
			errs = append(errs, fmt.Errorf("find image %s: %w", name, err))
		}
	}
	if v.Finished() { // otherwise a final process may just have started
		errs = append(errs, checkRunsRecorded(v.Dir, v.State))
	}
	return errors.Join(errs...)
}

// Reinstate is like Restore, but leaves the task waiting to be resumed.
func Reinstate(dir task.Dir, note string) error {
	return replaceJournal(dir, false, func(m *machine.Machine, _ machine.Instant) ([]machine.Record, error) {
		records, err := m.Reinstate(note)
		if err != nil {
			return nil, &CannotStartError{err}
		}
		return records, prepareReturn(dir, m)
	})
}

// prepareReturn gives a finished task back what other tasks may have taken since: its ID range and
// its name.
func prepareReturn(dir task.Dir, m *machine.Machine) error {
	err := checkRunsRecorded(dir, m.State())
	if err == nil {
		err = reclaimIDRange(dir)
	}
	if err != nil {
		return &CannotStartError{err}
	}
	return MakeNewest(dir, m.Name)
}

// MakeNewest makes a name refer to the task in dir, also if the clock has stepped back since another
// task with that name was launched.
func MakeNewest(dir task.Dir, name string) error {
	const margin = time.Second // some file systems store only seconds
	newest, err := taskdir.Locations{Root: filepath.Dir(string(dir))}.Newest(name)
	if err != nil || newest == "" || newest == dir {
		return err
	}
	launched := time.Now()
	if info, err := os.Lstat(newest.TaskJSON()); err == nil && !info.ModTime().Before(launched) {
		launched = info.ModTime().Add(margin)
	}
	return os.Chtimes(dir.TaskJSON(), time.Time{}, launched)
}

// checkRunsRecorded returns an error if a run exists that the journal does not know, as after a
// quarantine. Its number would be used again.
func checkRunsRecorded(dir task.Dir, state machine.State) error {
	for i := range state.Processes {
		p := &state.Processes[i]
		next := 0
		if last := p.Last(); last != nil {
			next = last.Run + 1
		}
		runs, err := os.ReadDir(filepath.Join(dir.Runs(), p.Name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, run := range runs {
			if n, err := strconv.Atoi(run.Name()); err == nil && n >= next {
				return fmt.Errorf("the journal has no record of run %s/%d", p.Name, n)
			}
		}
	}
	return nil
}

// checkPortsFree returns an error if a port of l is in use, unless it is ignored.
func checkPortsFree(l *task.Launch, ignored map[int]bool) error {
	if l.Task.Isolation.Enabled() && l.Task.Isolation.Network == task.NetworkNone {
		return nil
	}
	for _, port := range slices.Sorted(maps.Keys(l.Forwards())) {
		if !ignored[port] && portInUse(port) {
			return fmt.Errorf("port %d is in use", port)
		}
	}
	return nil
}

// reclaimIDRange reacquires the ID range of a task that has had one. No other range will do,
// because its IDs own the files in the sandbox.
func reclaimIDRange(dir task.Dir) error {
	claim, err := userns.Claimed(string(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return claim.Renew(string(dir))
}
