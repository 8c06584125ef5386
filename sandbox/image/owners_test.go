//go:build linux

package image

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A copy with mapped owners keeps capabilities and discards the leftovers of an interrupted
// copy.
func TestCopyForOwners(t *testing.T) {
	needs.Root(t)
	src, dst := t.TempDir(), t.TempDir()+"/layer"
	netRaw := [20]byte{0: 1, 3: 2, 5: 0x20} // struct vfs_cap_data, revision 2
	var got [20]byte
	var st unix.Stat_t
	err := errors.Join(
		os.WriteFile(src+"/ping", nil, 0o755), unix.Setxattr(src+"/ping", "security.capability", netRaw[:], 0),
		os.MkdirAll(dst+partialSuffix+"/files/half", 0o755), copyOnce(src, dst, userns.Range(100000)), unix.Stat(dst+"/ping", &st))
	_, xattrErr := unix.Getxattr(dst+"/ping", "security.capability", got[:])
	files, dirErr := os.ReadDir(dst)
	if err := errors.Join(err, xattrErr, dirErr); err != nil {
		t.Fatal(err)
	}
	if got != netRaw {
		t.Errorf("capabilities = %x, want %x", got, netRaw)
	}
	if st.Uid != 100000 {
		t.Errorf("owner = %v, want 100000", st.Uid)
	}
	if len(files) != 1 {
		t.Errorf("the copy contains %v, want one file", files)
	}
}
