package launch

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/task"
)

// Pending marks a task whose stop will be followed by a start, of the same task or another one.
// The mark is a locked file in the task's directory. It protects the task from removal, and a later
// stop cancels the start by deleting it.
type Pending struct {
	Dir task.Dir

	current task.Dir // differs from Dir while the task is set aside
	aside   task.Dir // where SetAside moves it
	undo    *Undo    // nil unless the task is being replaced
	lock    *filelock.RecordLock
	file    fs.FileInfo // identifies the mark; see TakenOver
	self    proc.Stat   // identifies this process; see RecordRetry
}

// MarkPending marks a task until Close is called or this process exits.
func MarkPending(dir task.Dir) (*Pending, error) {
	lock, err := filelock.Lock(dir.PendingStart())
	if err != nil {
		return nil, err
	}
	// If one of these fails, other commands may not see a retry, which does not justify rejecting the operation.
	self, _ := proc.ReadStat(os.Getpid())
	_ = unix.Fallocate(lock.Fd(), unix.FALLOC_FL_KEEP_SIZE, 0, startRetrySize)

	file, _ := os.Lstat(dir.PendingStart()) // nil if it is already canceled
	return &Pending{Dir: dir, current: dir, aside: task.Dir(partialName(string(dir))), lock: lock, file: file, self: self}, nil
}

// TakeOverPending is like MarkPending, but first cancels the mark of any other process. The caller must
// hold LockSwitch.
func TakeOverPending(dir task.Dir) (*Pending, error) {
	if err := CancelPending(dir); err != nil {
		return nil, err
	}
	return MarkPending(dir)
}

// CancelPending cancels the start that was to follow the stop of a task, if any.
func CancelPending(dir task.Dir) error {
	if _, err := os.Lstat(dir.PendingStart()); err != nil {
		return nil // without access to the directory, the stop itself fails
	}
	if err := os.Remove(dir.PendingStart()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Canceled reports whether CancelPending was called. The result holds until LockSwitch is released. p
// may be nil.
func (p *Pending) Canceled() bool {
	if p == nil {
		return false
	}
	_, err := os.Lstat(p.current.PendingStart())
	return errors.Is(err, fs.ErrNotExist) || p.TakenOver()
}

// TakenOver reports whether another process has replaced the mark with its own. p may be nil.
func (p *Pending) TakenOver() bool {
	if p == nil {
		return false
	}
	file, err := os.Lstat(p.current.PendingStart())
	return err == nil && !os.SameFile(file, p.file)
}

// Unlock makes the mark look like that of a process that has died, until Relock. Another operation on the
// task can then adopt the mark, and cancels it when it has finished. p may be nil.
func (p *Pending) Unlock() error {
	if p == nil {
		return nil
	}
	return p.lock.Unlock()
}

// Relock undoes Unlock. The caller must hold the lock of the name. p may be nil.
func (p *Pending) Relock() error {
	if p == nil {
		return nil
	}
	return p.lock.Relock()
}

// SetAside frees the ID of a finished task by giving its directory a temporary name. The error is a
// *filelock.HeldError if a shim or supervisor is running. A second call does nothing.
func (p *Pending) SetAside() error {
	if p.current != p.Dir {
		return nil
	}
	release, err := lockBoth(p.Dir)
	if err != nil {
		return err
	}
	err = releaseResources(p.Dir, string(p.Dir)) // now, because they are found by the directory's path
	if err == nil {
		err = p.move(p.aside)
	}
	return errors.Join(err, release())
}

// PutBack undoes SetAside, if it was called.
func (p *Pending) PutBack() error {
	if p.current == p.Dir {
		return nil
	}
	return p.move(p.Dir)
}

func (p *Pending) move(to task.Dir) error {
	if err := renameNoReplace(string(p.current), string(to)); err != nil {
		return fmt.Errorf("rename %s: %w", p.current, err)
	}
	p.current = to
	return nil
}

// Close removes the mark, and the whole task if it is set aside and no undo file needs it. p may be nil.
// If that task contains a mount, it stays set aside, and the error is a *mounts.MountedError.
func (p *Pending) Close() error {
	if p == nil {
		return nil
	}
	if p.current == p.Dir || p.undo.Exists() {
		return errors.Join(p.removeMark(), p.lock.Close())
	}
	root, err := os.OpenRoot(filepath.Dir(string(p.Dir)))
	if err == nil {
		err = errors.Join(removeTree(root, filepath.Base(string(p.current))), root.Close())
	}
	if err != nil {
		err = fmt.Errorf(`a directory of task %s is left for "dewar gc": %w`, filepath.Base(string(p.Dir)), err)
	}
	return errors.Join(err, p.lock.Close())
}

// removeMark removes the mark, unless it has been taken over. The caller must not hold LockSwitch.
func (p *Pending) removeMark() error {
	defer LockSwitch(filepath.Dir(string(p.Dir)))()
	if p.TakenOver() {
		return nil
	}
	return CancelPending(p.current)
}

// checkNotPending returns a *filelock.HeldError if another process has marked the task.
func checkNotPending(dir task.Dir) error {
	pid, err := filelock.Holder(dir.PendingStart())
	if pid != 0 {
		return &filelock.HeldError{Path: dir.PendingStart(), Pid: pid}
	}
	return err
}

// lockPath returns the path of a lock file in the task root. Each user has separate files, so
// that users cannot block each other's commands.
func lockPath(root, suffix string) string {
	return filepath.Join(root, fmt.Sprintf(".lock-%d%s", os.Geteuid(), suffix))
}

func nameLockPath(root, name string) string { return lockPath(root, "-"+name) }

// LockName serializes the restarts and replacements of the tasks with one name or, unless id is
// empty, of the one with that ID. It calls onWait before it blocks. The lock is held until all copies
// of the file are closed.
func LockName(root, name, id string, onWait func()) (*os.File, error) {
	switchLock, err := os.OpenFile(lockPath(root, ""), os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	switchLock.Close()
	lock, err := os.OpenFile(nameLockPath(root, name), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	// A name locks the whole file, and an ID one byte of it. IDs with the same checksum merely take turns.
	var start, size int64
	if id != "" {
		start = int64(crc32.ChecksumIEEE([]byte(id)))
		size = 1
	}
	if err := filelock.LockRange(lock, start, size, onWait); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// LockSwitch makes two short sequences exclude each other: checking Pending.Canceled and making the
// next task active, and looking up a task and calling CancelPending. A stop therefore either
// cancels the start or finds the task that was started.
//
// The exclusion is best effort. LockSwitch returns without the lock if the lock file cannot be
// opened, which is normal until LockName has created it, or if another process holds the lock for
// ten seconds. It reports neither, because every caller must continue anyway: the race matters less
// than a stop or start that never happens.
func LockSwitch(root string) (unlock func()) {
	const timeout, pollInterval = 10 * time.Second, 5 * time.Millisecond
	f, err := os.OpenFile(lockPath(root, ""), os.O_RDWR|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return func() {}
	}
	for start := time.Now(); time.Since(start) < timeout; time.Sleep(pollInterval) {
		if err := filelock.Flock(f, filelock.Exclusive|filelock.NoWait); !errors.Is(err, syscall.EWOULDBLOCK) {
			break
		}
	}
	return func() { f.Close() }
}
