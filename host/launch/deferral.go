package launch

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/task"
)

// Deferral entitles one process to a start that has to wait, such as a resume on a full disk.
//
// Unlike a Pending, it must be created and canceled on a full disk, and must not keep a task from being
// removed or replaced. So it is neither a file nor a lock. The modification time of an existing file serves
// as a counter instead, and a Deferral is valid until that changes. Each new Deferral thus cancels the
// previous one, and repeated resumes leave only one process waiting.
type Deferral struct {
	Path  string
	Stamp time.Time
}

// DeferResume returns a Deferral for a task. Removing the task cancels it.
func DeferResume(dir task.Dir) (Deferral, error) { return newDeferral(dir.Lock()) }

// CancelDeferral cancels the Deferral of a task, if there is one. It requires no disk space.
func CancelDeferral(dir task.Dir) error {
	_, err := DeferResume(dir)
	return err
}

// Defer returns a Deferral for the undo. Removing the file cancels it.
func (u *Undo) Defer() (Deferral, error) { return newDeferral(u.Path) }

func newDeferral(path string) (Deferral, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return Deferral{}, err
	}
	stamp := info.ModTime().Add(time.Second) // some file systems store only seconds
	times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, unix.NsecToTimespec(stamp.UnixNano())}
	// Not os.Chtimes: root may act on the task of a user who has replaced the file with a link.
	if err := unix.UtimesNanoAt(unix.AT_FDCWD, path, times, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return Deferral{}, &fs.PathError{Op: "set the time of", Path: path, Err: err}
	}
	return Deferral{Path: path, Stamp: stamp}, nil
}

// Canceled reports whether the Deferral has ended. For a task, the result holds until LockSwitch is released.
func (d Deferral) Canceled() bool {
	info, err := os.Lstat(d.Path)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return !info.ModTime().Equal(d.Stamp)
}
