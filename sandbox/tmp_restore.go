package sandbox

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/task"
)

// RestoreTmpDir recreates a sandbox's .tmp if it was deleted, with the owner and mode that Create gives
// it. Anything that exists under that name is left unchanged, including a dangling symlink.
func RestoreTmpDir(dir task.Dir, owner User, access Access) error {
	// The user controls only the last element of the path, which mkdir(2) and rmdir(2) do not follow.
	path := TmpDir(dir)
	err := unix.Mkdir(path, 0o700)
	if err == unix.EEXIST {
		return nil
	}
	if err != nil {
		return fmt.Errorf("recreate %s: %w", path, err)
	}
	if err := handOverEmptyDir(path, access.tmpMode(), owner); err != nil {
		_ = unix.Rmdir(path) // so that the next call tries again; it fails if the directory was replaced
		return fmt.Errorf("recreate %s: %w", path, err)
	}
	return nil
}

// handOverEmptyDir is setOwner for a new directory whose parent the user controls. The user may have
// replaced it with a symlink, or with a directory that has another user's files.
func handOverEmptyDir(path string, mode os.FileMode, owner User) error {
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer dir.Close()
	// Processes of the caller's own user may already use the directory, and gain nothing by replacing it.
	if owner.UID != os.Geteuid() {
		if _, err := dir.Readdirnames(1); err != io.EOF {
			return errors.Join(errors.New("the new directory is not empty"), err)
		}
	}
	if err := dir.Chmod(mode); err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return nil
	}
	return dir.Chown(owner.UID, owner.GID)
}
