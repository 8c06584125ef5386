//go:build linux

package image

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/test/needs"
)

// A copy for other owners keeps capabilities, and has nothing of one that was interrupted.
func TestCopyForOwners(t *testing.T) {
	needs.Root(t)
	from, to := t.TempDir(), t.TempDir()+"/layer"
	netRaw := [20]byte{0: 1, 3: 2, 5: 0x20} // struct vfs_cap_data, revision 2
	var got [20]byte
	var st unix.Stat_t
	err := errors.Join(
		os.WriteFile(from+"/ping", nil, 0o755), unix.Setxattr(from+"/ping", "security.capability", netRaw[:], 0),
		os.MkdirAll(to+partEnd+"/files/half", 0o755), copyOnce(from, to, userns.Range(100000)), unix.Stat(to+"/ping", &st))
	_, errGet := unix.Getxattr(to+"/ping", "security.capability", got[:])
	files, errDir := os.ReadDir(to)
	if err := errors.Join(err, errGet, errDir); err != nil || got != netRaw || st.Uid != 100000 || len(files) != 1 {
		t.Errorf("capabilities %x, owner %d, files %v, %v", got, st.Uid, files, err)
	}
}
