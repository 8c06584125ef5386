package shim

import (
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/sys"
)

// The tests in test/mesos cover file systems that have shut down.
func TestBadBlockIsNoDiskFailure(t *testing.T) {
	lock, err := filelock.Lock(t.TempDir() + "/lock")
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	s := &shim{lock: lock}
	for errno, want := range map[syscall.Errno]bool{syscall.EIO: false, syscall.EBADMSG: false, syscall.ENOSPC: false, syscall.EROFS: true} {
		if got := s.isDiskFailure(sys.NewPathError("write", "status.next", errno)); got != want {
			t.Errorf("isDiskFailure(%v) = %t on a working file system, want %t", errno, got, want)
		}
	}
}
