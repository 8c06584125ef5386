package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/dewarhq/dewar/sandbox/mounts"
	"github.com/dewarhq/dewar/task"
)

// Prune removes an old run: its logs, then its spec and status. Missing files are ignored. If the log
// directory contains a mount, it stays until the task is removed, and the error is a
// *mounts.MountedError.
func Prune(dir task.Dir, run task.RunID) error {
	return errors.Join(removeLogs(dir, run), removeUnder(string(dir), run.Dir()))
}

// removeLogs removes a run's log directory. The user controls it, so it is removed through an os.Root,
// from which a symlink cannot escape.
func removeLogs(dir task.Dir, run task.RunID) error {
	if err := mounts.CheckNone(dir.Logs(run)); err != nil {
		return fmt.Errorf("prune the logs of %s: %w", run, err)
	}
	return removeUnder(dir.Sandbox(), logsName+"/"+run.String())
}

func removeUnder(rootDir, name string) error {
	root, err := os.OpenRoot(rootDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("prune %s: %w", name, err)
	}
	defer root.Close()
	if err := root.RemoveAll(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("prune %s: %w", name, err)
	}
	return nil
}
