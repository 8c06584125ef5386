package filelock

import (
	"errors"
	"io"
	"strconv"
	"syscall"

	"github.com/dewarhq/dewar/internal/sys"
)

// RecordLock is a held POSIX record lock on a whole file. The kernel releases it when the process
// exits, and also when the process closes any descriptor of the file. A process must therefore
// open its lock file only once, through Lock, and never call Holder on it.
type RecordLock struct {
	fd   int
	path string
}

// HeldError reports that another process holds a lock.
type HeldError struct {
	Path string
	Pid  int // 0 if unknown
}

func (e *HeldError) Error() string {
	return "lock " + e.Path + ": held by process " + strconv.Itoa(e.Pid)
}

// Lock acquires the lock at path, creating the file with mode 0640 if necessary. It does not
// block: if another process holds the lock, the error is a *HeldError. After locking it
// verifies that path still refers to the same file, because a lock on an unlinked file excludes
// nobody.
func Lock(path string) (*RecordLock, error) {
	for {
		fd, err := openRetry(path, syscall.O_RDWR|syscall.O_CREAT|syscall.O_NOFOLLOW|syscall.O_CLOEXEC, 0o640)
		if err != nil {
			return nil, sys.NewPathError("open", path, err)
		}
		lk := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart}
		err = fcntlRetry(fd, syscall.F_SETLK, &lk)
		if err == syscall.EAGAIN || err == syscall.EACCES {
			pid := lockHolder(fd)
			syscall.Close(fd)
			return nil, &HeldError{path, pid}
		}
		if err != nil {
			syscall.Close(fd)
			return nil, sys.NewPathError("lock", path, err)
		}
		same, err := sameFile(fd, path)
		if same {
			return &RecordLock{fd, path}, nil
		}
		syscall.Close(fd)
		if err != nil {
			return nil, sys.NewPathError("stat", path, err)
		}
	}
}

// Unlock releases the lock, but keeps the file open for Relock.
func (l *RecordLock) Unlock() error { return l.set("unlock", syscall.F_UNLCK) }

// Relock undoes Unlock. It fails if another process holds the lock.
func (l *RecordLock) Relock() error { return l.set("lock", syscall.F_WRLCK) }

func (l *RecordLock) set(op string, lockType int16) error {
	lk := syscall.Flock_t{Type: lockType, Whence: io.SeekStart}
	if err := fcntlRetry(l.fd, syscall.F_SETLK, &lk); err != nil {
		return sys.NewPathError(op, l.path, err)
	}
	return nil
}

// Fd returns the descriptor of the lock file. Opening and closing another one would release the lock.
func (l *RecordLock) Fd() int { return l.fd }

// Close releases the lock.
func (l *RecordLock) Close() error {
	if err := syscall.Close(l.fd); err != nil {
		return sys.NewPathError("close", l.path, err)
	}
	return nil
}

// Holder returns the pid of the process that holds the lock at path, or 0 if the file is
// unlocked or does not exist. It does not acquire the lock. It must not be called on a lock
// that this process holds.
func Holder(path string) (int, error) {
	fd, err := openRetry(path, syscall.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err == syscall.ENOENT {
		return 0, nil
	}
	if err != nil {
		return 0, sys.NewPathError("open", path, err)
	}
	defer syscall.Close(fd)
	lk := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart}
	if err := fcntlRetry(fd, syscall.F_GETLK, &lk); err != nil {
		return 0, sys.NewPathError("query lock", path, err)
	}
	if lk.Type == syscall.F_UNLCK {
		return 0, nil
	}
	if lk.Pid <= 0 {
		return 0, sys.NewPathError("query lock", path, errors.New("the lock holder is not visible (it may be in another PID namespace)"))
	}
	return int(lk.Pid), nil
}

// lockHolder returns the pid of the process that holds the lock on fd, or 0 if it is unknown.
func lockHolder(fd int) int {
	lk := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart}
	if err := fcntlRetry(fd, syscall.F_GETLK, &lk); err != nil || lk.Type == syscall.F_UNLCK {
		return 0
	}
	return int(lk.Pid)
}

func fcntlRetry(fd, cmd int, lk *syscall.Flock_t) error {
	for {
		if err := syscall.FcntlFlock(uintptr(fd), cmd, lk); err != syscall.EINTR {
			return err
		}
	}
}

// sameFile reports whether path still refers to the open file fd.
func sameFile(fd int, path string) (bool, error) {
	var a, b syscall.Stat_t
	if err := syscall.Fstat(fd, &a); err != nil {
		return false, err
	}
	err := syscall.Lstat(path, &b)
	if err == syscall.ENOENT {
		return false, nil
	}
	return err == nil && a.Dev == b.Dev && a.Ino == b.Ino, err
}

func openRetry(path string, flags int, mode uint32) (int, error) {
	for {
		fd, err := syscall.Open(path, flags, mode)
		if err != syscall.EINTR {
			return fd, err
		}
	}
}
