package safefile

import (
	"errors"
	"io/fs"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// ChmodDir is root.Chmod for a directory. It also works under a seccomp profile that rejects
// fchmodat2 (since Linux 6.6) with EPERM. root.Chmod has a fallback only for ENOSYS.
func ChmodDir(root *os.Root, name string, mode fs.FileMode) error {
	err := root.Chmod(name, mode)
	if !errors.Is(err, unix.EPERM) {
		return err
	}
	dir, openErr := root.OpenFile(name, traverseFlags, 0) // the caller may be unable to read it
	if openErr != nil {
		return err
	}
	defer dir.Close()
	if os.Chmod("/proc/self/fd/"+strconv.Itoa(int(dir.Fd())), mode) != nil {
		return err // it names the directory
	}
	return nil
}
