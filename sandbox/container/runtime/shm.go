//go:build linux && cgo

package runtime

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

// composeShm mounts /dev/shm: the task's own if it is private, or the host's if the task has
// its own root file system.
func (s *stage) composeShm() error {
	switch {
	case s.setup.Isolation.Shm == task.Private:
		shm, err := privateShm(s.setup.TaskDir)
		if err != nil {
			return err
		}
		s.shmLock, err = container.HoldShm(s.setup.TaskDir)
		if err != nil {
			return err
		}
		return s.mountAt(shm, "/dev/shm", false, false)
	case s.hasOwnRoot():
		shm, err := openSource("/dev/shm")
		if err != nil {
			return err
		}
		return s.mountAt(shm, "/dev/shm", false, false)
	}
	return nil
}

// privateShm creates and opens a task's directory in the host's /dev/shm. Any user can create
// entries there, so the directory must be owned by root and inaccessible to others.
func privateShm(taskDir string) (*os.File, error) {
	path := container.ShmDir(taskDir)
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return nil, fmt.Errorf("create the task's shared memory directory: %w", err)
	}
	dir, err := openBelow(path)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	var st unix.Stat_t
	if err := unix.Fstatat(int(dir.Fd()), "", &st, unix.AT_EMPTY_PATH); err != nil {
		return nil, fmt.Errorf("stat the task's shared memory directory: %w", err)
	}
	if st.Uid != 0 || st.Mode&0o077 != 0 {
		return nil, fmt.Errorf("shared memory directory %s must be owned by root with mode 0700", path)
	}
	if err := unix.Mkdirat(int(dir.Fd()), "shm", 0o700); err == nil {
		err = unix.Fchmodat(int(dir.Fd()), "shm", 0o1777, 0)
		if err != nil {
			return nil, fmt.Errorf("chmod the task's shared memory directory: %w", err)
		}
	} else if !errors.Is(err, unix.EEXIST) {
		return nil, fmt.Errorf("create the task's shared memory directory: %w", err)
	}
	return openBelow(path, "shm")
}
