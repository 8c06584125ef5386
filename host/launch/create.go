package launch

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
)

// ErrExists is returned when a task with the same ID already exists.
var ErrExists = errors.New("a task with that ID already exists")

// CreateDir creates the directory for l under root, creating root if needed. On success the
// directory has its final name and a complete task.json, both synced to disk. The error wraps
// ErrExists if the name is taken, or a *VolumeInUseError. Nothing but empty volumes is left
// behind on failure. populate adds to the directory while it has a temporary
// name. Its error is returned unchanged.
func CreateDir(root string, l task.Launch, populate func(task.Dir) error) (task.Dir, error) {
	partial, err := StageDir(root, &l, func(task.Dir) error { return nil })
	if err != nil {
		return "", err
	}
	return CommitDir(partial, l, Handover{}, populate)
}

// StageDir is the first half of CreateDir. It returns the populated directory under its temporary
// name, which another process may pass to CommitDir.
func StageDir(root string, l *task.Launch, populate func(task.Dir) error) (task.Dir, error) {
	if err := createRoot(root); err != nil {
		return "", fmt.Errorf("create the task root: %w", err)
	}
	partial := filepath.Join(root, partialName(l.ID))
	if err := os.Mkdir(partial, 0o711); err != nil {
		return "", fmt.Errorf("create task directory in %s: %w", root, err)
	}
	if err := populatePartial(partial, l, populate); err != nil {
		return "", errors.Join(err, os.RemoveAll(partial))
	}
	return task.Dir(partial), nil
}

func populatePartial(partial string, l *task.Launch, populate func(task.Dir) error) error {
	if err := os.Chmod(partial, 0o711); err != nil { // independent of the umask
		return fmt.Errorf("set task directory permissions: %w", err)
	}
	if err := sandbox.CloseNewDir(task.Dir(partial), l); err != nil {
		return err
	}
	lock, err := filelock.Lock(task.Dir(partial).Lock())
	if err != nil {
		return fmt.Errorf("lock new task directory: %w", err)
	}
	err = populate(task.Dir(partial))
	if err == nil {
		err = os.Chtimes(partial, time.Time{}, time.Now()) // CommitDir has maxCreateTime to lock it again
	}
	return errors.Join(err, lock.Close())
}

// CommitDir is the second half of CreateDir. It removes the partial directory on failure.
func CommitDir(partial task.Dir, l task.Launch, handover Handover, populate func(task.Dir) error) (task.Dir, error) {
	dir, err := commitPartial(filepath.Dir(string(partial)), string(partial), l, handover, populate)
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(string(partial)))
	}
	return dir, nil
}

// commitPartial populates a partial directory and renames it to its final name. Until then, the
// directory's lock shows that its creator is alive.
func commitPartial(root, partial string, l task.Launch, handover Handover, populate func(task.Dir) error) (dir task.Dir, err error) {
	lock, err := filelock.Lock(task.Dir(partial).Lock())
	if err != nil {
		return "", fmt.Errorf("lock new task directory: %w", err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := inheritIdentities(root, task.Dir(partial), &l, handover); err != nil { // populate may remove the previous task
		return "", err
	}
	if err := populate(task.Dir(partial)); err != nil {
		return "", err
	}
	release, err := claimVolumes(root, task.Dir(partial), &l, handover)
	if err != nil {
		return "", err
	}
	defer release()
	if err := sandbox.AttachStorage(task.Dir(partial), &l); err != nil {
		return "", err
	}
	if err := writeLaunch(task.Dir(partial), l); err != nil {
		return "", err
	}
	name := filepath.Join(root, l.ID)
	if err := renameNoReplace(partial, name); err != nil {
		return "", fmt.Errorf("create task directory %s: %w", name, err)
	}
	if err := safefile.SyncDir(root); err != nil {
		return "", errors.Join(err, os.RemoveAll(name))
	}
	return task.Dir(name), nil
}

// writeLaunch writes task.json, and syncs it and its directory to disk.
func writeLaunch(dir task.Dir, l task.Launch) error {
	data, err := l.Encode()
	if err != nil {
		return err
	}
	if err := safefile.Replace(dir.TaskJSON(), data, 0o640, safefile.Sync); err != nil {
		return fmt.Errorf("write task.json: %w", err)
	}
	return nil
}

// renameNoReplace renames a directory without replacing an existing one. On file systems
// without RENAME_NOREPLACE, the rename fails because the target is not empty.
func renameNoReplace(from, to string) error {
	err := unix.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_NOREPLACE)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOSYS) {
		err = unix.Rename(from, to)
	}
	if errors.Is(err, unix.EEXIST) || errors.Is(err, unix.ENOTEMPTY) {
		return ErrExists
	}
	return err
}

// randomString returns n random letters and digits.
func randomString(n int) string { return strings.ToLower(rand.Text()[:n]) }
