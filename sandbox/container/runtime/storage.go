//go:build linux && cgo

package runtime

import (
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// handOverStorage gives the directory of a storage volume, which is about to be mounted at target, to
// the user that will work in it. That is the command's user or, because root may switch to another, the
// owner of target in the image. A wider mode would admit the host's users, and PostgreSQL rejects it.
//
// Errors are ignored, because the command may not need the directory.
func (s *stage) handOverStorage(volume *os.File, target string) {
	uid, gid := s.setup.Outside()
	if s.setup.UID == 0 {
		if s.inSandbox(target) {
			return
		}
		dir, err := s.openTarget(target, false, true)
		if err != nil {
			return
		}
		defer dir.Close()
		var stat unix.Stat_t
		if unix.Fstat(int(dir.Fd()), &stat) != nil || int(stat.Uid) == uid {
			return
		}
		uid, gid = int(stat.Uid), int(stat.Gid)
	}
	if s.mayTakeStorage(volume, uid) {
		_ = os.Chown(procPath(volume), uid, gid)
	}
}

// mayTakeStorage reports whether uid has files in a volume or can be the first to, and the owner of
// the directory loses no access to its own files.
func (s *stage) mayTakeStorage(volume *os.File, uid int) bool {
	info, err := volume.Stat()
	if err != nil || safefile.Owner(info) == uid {
		return false
	}
	owner := safefile.Owner(info)
	root := 0
	if s.setup.Users != nil {
		root, _ = s.setup.Users.UIDs.Outside(0)
	}
	wrote := userns.SampleOwners(procPath(volume))
	_, hasFiles := wrote[uid]
	if owner == root && slices.Contains(s.setup.Isolation.CapabilitiesOf(true), "CAP_DAC_OVERRIDE") {
		return hasFiles || len(wrote) == 0
	}
	return hasFiles && wrote[owner].IsZero()
}
