package control

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

// Address returns an address for listening on the task's control socket. It fits the length
// limit of socket addresses regardless of the task directory's path, and is valid until release
// is called.
func Address(dir task.Dir) (address string, release func() error, err error) {
	d, err := os.Open(string(dir))
	if err != nil {
		return "", nil, fmt.Errorf("open the task directory: %w", err)
	}
	fd := strconv.FormatUint(uint64(d.Fd()), 10)
	return "/proc/self/fd/" + fd + "/" + filepath.Base(dir.ControlSock()), d.Close, nil
}

// FallbackPath returns the socket of a supervisor that has started on a full disk, and could not
// create control.sock there. It is on a file system in memory that every user can write to.
func FallbackPath(dir task.Dir) (string, error) {
	var st unix.Stat_t
	if err := unix.Stat(string(dir), &st); err != nil {
		return "", &fs.PathError{Op: "stat", Path: string(dir), Err: err}
	}
	return fmt.Sprintf("/dev/shm/dewar-control-%d-%d", st.Dev, st.Ino), nil
}

// dialAddress returns an address for connecting to an existing control socket. It does not
// follow a symbolic link at the socket's path, which could redirect root to another user's
// socket.
func dialAddress(dir task.Dir) (address string, release func() error, err error) {
	f, err := os.OpenFile(dir.ControlSock(), unix.O_PATH|unix.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = openFallback(dir)
	}
	if err != nil {
		return "", nil, err
	}
	return "/proc/self/fd/" + strconv.FormatUint(uint64(f.Fd()), 10), f.Close, nil
}

// openFallback opens the fallback socket. It returns fs.ErrNotExist unless that belongs to the
// owner of the task, because any user can create a file with its name.
func openFallback(dir task.Dir) (*os.File, error) {
	dirInfo, err := os.Stat(string(dir))
	if err != nil {
		return nil, err
	}
	path, err := FallbackPath(dir)
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, fs.ErrNotExist // for any reason: most tasks have none
	}
	info, err := f.Stat()
	if err != nil || safefile.Owner(info) != safefile.Owner(dirInfo) {
		return nil, errors.Join(fs.ErrNotExist, f.Close())
	}
	return f, nil
}
