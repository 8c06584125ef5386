package launch

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/taskdir"
)

// startRetrySize is the space that a mark reserves for a taskdir.StartRetry, so that a disk that fills up
// during the stop can be reported too.
const startRetrySize = 4096

// RecordRetry tells other commands that the start is being retried after cause or, if that is nil, that it
// no longer is. It requires no new descriptor. p may be nil.
func (p *Pending) RecordRetry(cause error) error {
	if p == nil {
		return nil
	}
	content := taskdir.EncodeStartRetry(p.self, cause)
	_, err := unix.Pwrite(p.lock.Fd(), content, 0)
	if err == nil {
		err = unix.Ftruncate(p.lock.Fd(), int64(len(content)))
	}
	if err != nil {
		return &fs.PathError{Op: "write", Path: p.current.PendingStart(), Err: err}
	}
	return nil
}

// IsOnFailedDisk reports whether the file system of the mark is read-only or has shut down, so that no
// command can cancel the mark. It requires no new descriptor. p may be nil.
func (p *Pending) IsOnFailedDisk() bool {
	if p == nil {
		return false
	}
	err := unix.Futimes(p.lock.Fd(), nil)
	return errors.Is(err, unix.EROFS) || errors.Is(err, unix.EIO)
}

// FindStartRetry returns a task with a name for which one of the caller's workers is retrying a start, and
// that retry. If there is none, both are nil.
func FindStartRetry(root, name string) (*taskdir.View, *taskdir.StartRetry) {
	if _, err := os.Lstat(nameLockPath(root, name)); err != nil {
		return nil, nil // the name has never had a worker, so there is no need to read every task
	}
	named, _ := taskdir.Locations{Root: root}.Named(name) // the caller's own start then fails too
	for _, ref := range named {
		if _, err := os.Lstat(ref.Dir.PendingStart()); err != nil {
			continue
		}
		v, err := taskdir.Read(ref.Dir)
		if err != nil {
			continue
		}
		if retry := v.ReadStartRetry(); retry != nil {
			return v, retry
		}
	}
	return nil, nil
}
