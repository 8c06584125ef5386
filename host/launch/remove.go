package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/mounts"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// Remove deletes the directory of task id under root, along with the task's isolation files
// outside it. It acquires both locks and then calls recheck to confirm that the task may be
// removed. Nothing is removed if recheck fails or the disk quota cannot be released. The error
// is a *filelock.HeldError if a shim or supervisor is running or the task is Pending, is a
// *mounts.MountedError if the directory contains a mount, and matches fs.ErrNotExist if the
// task does not exist. Symlinks are never followed, regardless of their owner.
func Remove(root, id string, recheck func(task.Dir) error) error {
	r, err := os.OpenRoot(root)
	if err == nil {
		err = errors.Join(removeIn(r, id, recheck), r.Close())
	}
	if err != nil {
		return fmt.Errorf("remove task %s: %w", id, err)
	}
	return nil
}

// removeIn accesses the task only through the open root. Otherwise the owner of a parent
// directory could swap it after any of the checks.
func removeIn(r *os.Root, id string, recheck func(task.Dir) error) error {
	top, err := r.Open(".")
	if err != nil {
		return err
	}
	defer top.Close()
	fdPath := fmt.Sprintf("/proc/self/fd/%d/", top.Fd())
	if err := removeDir(r, id, task.Dir(fdPath+id), recheck); err != nil {
		return &fdPathError{err, fdPath, r.Name() + "/"}
	}
	return nil
}

func removeDir(r *os.Root, id string, dir task.Dir, recheck func(task.Dir) error) error {
	release, err := lockBoth(dir)
	if err != nil {
		return err
	}
	err = recheck(dir)
	if err == nil {
		err = checkNotPending(dir)
	}
	if err == nil {
		err = mounts.CheckNone(string(dir))
	}
	if err == nil {
		err = releaseResources(dir, filepath.Join(r.Name(), id))
	}
	if err == nil {
		err = removeTree(r, id)
	}
	return errors.Join(err, release())
}

// releaseResources frees what a finished task may hold outside its directory, whose real path is
// path.
func releaseResources(dir task.Dir, path string) error {
	if err := sandbox.ReleaseDisk(dir); err != nil {
		return err
	}
	return errors.Join(container.Clear(path), sandbox.UnlinkTmpDir(task.Dir(path)))
}

// fdPathError wraps an error about files accessed through /proc/self/fd. Its message shows the
// real paths instead.
type fdPathError struct {
	err          error
	fdPath, root string
}

func (e *fdPathError) Error() string { return strings.ReplaceAll(e.err.Error(), e.fdPath, e.root) }
func (e *fdPathError) Unwrap() error { return e.err }

func lockBoth(dir task.Dir) (release func() error, err error) {
	supervisorLock, err := filelock.Lock(dir.Lock())
	if err != nil {
		return nil, err
	}
	shimLock, err := filelock.Lock(dir.ShimLock())
	if err != nil {
		return nil, errors.Join(err, supervisorLock.Close())
	}
	return func() error { return errors.Join(shimLock.Close(), supervisorLock.Close()) }, nil
}

// removeTree renames the directory before removing it, so that readers never see a partial
// task. It leaves a directory that contains a mount unchanged.
func removeTree(r *os.Root, name string) error {
	if err := mounts.CheckNone(filepath.Join(r.Name(), name)); err != nil {
		return err
	}
	partial := name
	if !strings.Contains(name, partialSep) {
		partial = partialName(name)
		if err := r.Rename(name, partial); err != nil {
			return err
		}
	}
	err := r.RemoveAll(partial)
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 { // read-only directories, or files of the user's subordinate IDs
		return userns.RemoveAll(filepath.Join(r.Name(), partial))
	}
	return err
}
