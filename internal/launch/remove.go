package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// Remove removes the directory of task id under root, and the files that its isolation has outside
// of it. It takes both locks, and then calls still to check that the task may be removed. If still
// returns an error, or if the task's disk quota cannot be released, nothing is removed. While a
// shim or a supervisor lives, the error is a *shim.HeldError; if there is no such task, it is
// fs.ErrNotExist (errors.Is). No links are followed, also not those of other users.
func Remove(root, id string, still func(task.Dir) error) error {
	r, err := os.OpenRoot(root)
	if err == nil {
		err = errors.Join(removeIn(r, id, still), r.Close())
	}
	if err != nil {
		return fmt.Errorf("remove task %s: %w", id, err)
	}
	return nil
}

// removeIn reaches the task only through the open root: the owner of a directory above it could
// otherwise replace it after each of the checks.
func removeIn(r *os.Root, id string, still func(task.Dir) error) error {
	top, err := r.Open(".")
	if err != nil {
		return err
	}
	defer top.Close()
	through := fmt.Sprintf("/proc/self/fd/%d/", top.Fd())
	if err := removeDir(r, id, task.Dir(through+id), still); err != nil {
		return &reachedError{err, through, r.Name() + "/"}
	}
	return nil
}

func removeDir(r *os.Root, id string, dir task.Dir, still func(task.Dir) error) error {
	release, err := lockBoth(dir)
	if err != nil {
		return err
	}
	err = still(dir)
	if err == nil {
		err = sandbox.ReleaseDisk(dir)
	}
	if err == nil {
		err = container.Clear(filepath.Join(r.Name(), id))
	}
	if err == nil {
		err = erase(r, id)
	}
	return errors.Join(err, release())
}

// reachedError is an error about files that were reached through an open directory. Its text has
// the paths that people know.
type reachedError struct {
	err           error
	through, root string
}

func (e *reachedError) Error() string { return strings.ReplaceAll(e.err.Error(), e.through, e.root) }
func (e *reachedError) Unwrap() error { return e.err }

func lockBoth(dir task.Dir) (release func() error, err error) {
	supervisor, err := shim.Lock(dir.Lock())
	if err != nil {
		return nil, err
	}
	resident, err := shim.Lock(dir.ShimLock())
	if err != nil {
		return nil, errors.Join(err, supervisor.Close())
	}
	return func() error { return errors.Join(resident.Close(), supervisor.Close()) }, nil
}

// erase first renames the directory, so that no reader sees half a task, and then removes it.
func erase(r *os.Root, name string) error {
	gone := name
	if !strings.Contains(name, halfMark) {
		gone = halfName(name)
		if err := r.Rename(name, gone); err != nil {
			return err
		}
	}
	err := r.RemoveAll(gone)
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 { // files of the user's subordinate ids
		return userns.RemoveAll(filepath.Join(r.Name(), gone))
	}
	return err
}

// DiskSize returns the disk space of a task's directory in bytes. Links are counted, not followed,
// and a file with several names is counted once.
func DiskSize(dir task.Dir) (int64, error) {
	root, err := os.OpenRoot(string(dir))
	if err != nil {
		return 0, fmt.Errorf("measure a task's directory: %w", err)
	}
	type inode struct{ dev, ino uint64 }
	seen := make(map[inode]bool) // files with several names
	var size int64
	err = fs.WalkDir(root.FS(), ".", func(_ string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
			return nil // removed meanwhile, or not readable for us
		}
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return nil
		}
		st, ok := info.Sys().(*syscall.Stat_t)
		if !ok {
			return nil
		}
		if one := (inode{st.Dev, st.Ino}); !e.IsDir() && st.Nlink > 1 {
			if seen[one] {
				return nil
			}
			seen[one] = true
		}
		size += st.Blocks * 512
		return nil
	})
	if err := errors.Join(err, root.Close()); err != nil {
		return 0, fmt.Errorf("measure a task's directory: %w", err)
	}
	return size, nil
}
