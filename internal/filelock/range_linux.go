package filelock

import (
	"io"
	"os"
	"syscall"
)

// Commands of fcntl(2) for open file description locks, since Linux 3.15.
const (
	setOFDLock     = 37
	setOFDLockWait = 38
)

// LockRange locks size bytes of a file exclusively; size 0 means all from start on. The bytes need not
// exist. It calls onWait before it blocks. The lock is held until f and all inherited copies of it are
// closed.
func LockRange(f *os.File, start, size int64, onWait func()) error {
	lk := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart, Start: start, Len: size}
	err := fcntlRetry(int(f.Fd()), setOFDLock, &lk)
	if err == syscall.EAGAIN {
		onWait()
		err = fcntlRetry(int(f.Fd()), setOFDLockWait, &lk)
	}
	if err != nil {
		return &os.PathError{Op: "lock", Path: f.Name(), Err: err}
	}
	return nil
}

// UnlockRanges releases all that LockRange has locked through f.
func UnlockRanges(f *os.File) error {
	lk := syscall.Flock_t{Type: syscall.F_UNLCK, Whence: io.SeekStart}
	if err := fcntlRetry(int(f.Fd()), setOFDLock, &lk); err != nil {
		return &os.PathError{Op: "unlock", Path: f.Name(), Err: err}
	}
	return nil
}
