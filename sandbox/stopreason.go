package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/dewarhq/dewar/task"
)

// StopReason is the file in the sandbox that says why something of the task was last stopped: one
// line, written before the first signal.
const StopReason = ".dewar-stop-reason"

// StopReasonEnv is the variable with the same text, for commands that run because of the stop: a
// pre_stop, and the final processes.
const StopReasonEnv = "DEWAR_STOP_REASON"

// WriteStopReason atomically replaces the file StopReason by one with the given reason that belongs
// to owner. If the user has put something else in its place, it is neither followed nor written to;
// a directory of that name is an error.
func WriteStopReason(dir task.Dir, owner User, reason string) error {
	root, err := os.OpenRoot(dir.Sandbox())
	if err != nil {
		return fmt.Errorf("open the task's sandbox: %w", err)
	}
	defer root.Close()
	// Not safefile.Replace: the sandbox is the user's, so every step goes through root, and the
	// file needs its owner before it has its name.
	const next = StopReason + ".new"
	if err := root.Remove(next); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove %s of the sandbox: %w", next, err)
	}
	f, err := root.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("make %s of the sandbox: %w", next, err)
	}
	_, err = f.WriteString(reason + "\n")
	if os.Geteuid() == 0 {
		err = errors.Join(err, f.Chown(owner.UID, owner.GID))
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = root.Rename(next, StopReason)
	}
	if err != nil {
		return fmt.Errorf("write %s of the sandbox: %w", StopReason, errors.Join(err, root.Remove(next)))
	}
	return nil
}
