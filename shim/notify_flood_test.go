package shim

import (
	"os"
	"runtime"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/test/support/needs"
)

// TestNotifyFlood checks that the number of messages read per event is limited.
func TestNotifyFlood(t *testing.T) {
	needs.Root(t)
	runtime.LockOSThread() // never unlocked, so that the thread and its network namespace end with the test
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Skip(needs.Prefix+"a network of its own:", err)
	}
	// This is the number of datagrams that may wait at a socket made from now on; the
	// default is ten.
	if err := os.WriteFile("/proc/sys/net/unix/max_dgram_qlen", []byte("1000"), 0); err != nil {
		t.Fatal(err)
	}
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(pair[0])
	defer syscall.Close(pair[1])
	for range 2 * maxNotifyBatch {
		if _, err := syscall.Write(pair[1], []byte("READY=1")); err != nil {
			t.Fatal(err)
		}
	}
	s, r := &shim{}, &run{notifyFd: pair[0]}
	s.notify.recvBuf = make([]byte, maxNotifySize)
	if !s.readNotify(r) {
		t.Error("READY=1 was not recognized")
	}
	if _, err := sys.Read(r.notifyFd, s.notify.recvBuf); err != nil {
		t.Errorf("one batch drained the whole queue: %v", err)
	}
}
