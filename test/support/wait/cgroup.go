package wait

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// RemoveCgroup removes a cgroup, if it exists, and waits up to DefaultTimeout for it to be empty.
// A process stays in its cgroup for a moment after it has released its locks and files.
func RemoveCgroup(tb testing.TB, dir string) {
	tb.Helper()
	var err error
	Poll(DefaultTimeout, func() bool {
		err = os.Remove(dir)
		return !errors.Is(err, syscall.EBUSY)
	})
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		tb.Error(err)
	}
}
