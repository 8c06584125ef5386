package container

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// shmMarkerName is a symlink in a ShmDir that names the task's directory, which may be deleted first.
const shmMarkerName = "task"

// HoldShm marks a task's ShmDir for SweepShm, and returns a lock that keeps SweepShm away. Each run
// holds one: unlike a PID or a path, a lock is visible from every namespace.
func HoldShm(taskDir string) (*os.File, error) {
	dir := ShmDir(taskDir)
	lock, err := filelock.Open(dir, filelock.Shared)
	if err != nil {
		return nil, err
	}
	// An earlier run may have created the marker. If /dev/shm is full, the task runs without it.
	_ = os.Symlink(taskDir, filepath.Join(dir, shmMarkerName))
	return lock, nil
}

// SweepShm removes the caller's marked ShmDirs that no run holds, if isGone reports that their task
// will never use them again. It is for tasks that were destroyed before they could call Clear.
func SweepShm(isGone func(taskDir string) bool) error {
	dirs, _ := filepath.Glob(filepath.Join(hostShmDir, shmPrefix+"*")) // the pattern is valid
	var errs []error
	for _, dir := range dirs {
		if err := sweepShmDir(dir, isGone); err != nil {
			errs = append(errs, fmt.Errorf("remove abandoned shared memory: %w", err))
		}
	}
	return errors.Join(errs...)
}

func sweepShmDir(dir string, isGone func(taskDir string) bool) error {
	if !isOwnDir(dir) {
		return nil
	}
	taskDir, err := os.Readlink(filepath.Join(dir, shmMarkerName))
	if err != nil || ShmDir(taskDir) != dir || !isGone(taskDir) {
		return nil
	}
	lock, err := filelock.Open(dir, filelock.Exclusive|filelock.NoWait)
	if errors.Is(err, syscall.EWOULDBLOCK) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	return removeShmDir(dir)
}

// isOwnDir reports whether path is a directory of the caller, and not a symlink.
func isOwnDir(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir() && safefile.Owner(info) == os.Geteuid()
}

// removeShmDir removes a ShmDir. The marker goes last, so that a sweep completes an interrupted removal.
func removeShmDir(dir string) error {
	if isOwnDir(dir) { // another user's could lead elsewhere
		if err := userns.RemoveAll(filepath.Join(dir, "shm")); err != nil {
			return err
		}
	}
	return userns.RemoveAll(dir)
}
