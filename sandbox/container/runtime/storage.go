//go:build linux && cgo

package runtime

import (
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// handOverStorage gives the directory of a storage volume, which is about to be mounted, to the user
// that will work in it. That is the command's user or, because root may switch to another, the owner of
// the target in the image. A wider mode would admit the host's users, and PostgreSQL rejects it.
// Errors are ignored, because the command may not need the directory.
//
// This also repairs a running task whose root has taken the directory from an image's USER by
// accident: the next process of that image gets it back, if the volume is empty or has its files,
// and the task file names no user. An image that starts as root and then switches users does not
// get it back.
func (s *stage) handOverStorage(volume *os.File, v task.Volume) {
	info, err := volume.Stat()
	if err != nil {
		return
	}
	owner := safefile.Owner(info)
	var ids userns.IDs
	if s.setup.Users != nil {
		ids = s.setup.Users.UIDs
	}
	root, _ := ids.Outside(0)
	uid, gid := s.setup.Outside()
	given, recorded := userns.RecordedOwner(procPath(volume))
	if !recorded {
		given = ids.Lasting(owner)
		userns.RecordOwner(procPath(volume), given)
	}
	// A chown by the task stays, unless it has only taken the directory from the command's own user and
	// given it to root, as unpacking an archive does.
	chosenByTask := given != ids.Lasting(owner) && (owner != root || given != ids.Lasting(uid))
	if chosenByTask || !slices.Contains(s.setup.Storage, v.Source) {
		return
	}
	if uid == root && !s.inSandbox(v.Target) {
		if dir, err := s.openTarget(v.Target, false, true); err == nil {
			defer dir.Close()
			var stat unix.Stat_t
			if unix.Fstat(int(dir.Fd()), &stat) == nil {
				uid, gid = int(stat.Uid), int(stat.Gid)
			}
		}
	}
	if uid == root || uid == owner {
		return
	}
	// The new user must have files or be the first to, and the owner must not lose access to its own.
	// Root keeps that access only with CAP_DAC_OVERRIDE, and otherwise counts as any other user.
	files := userns.SampleOwners(procPath(volume))
	mayTake := files[uid] && !files[owner]
	if owner == root && slices.Contains(s.setup.Isolation.CapabilitiesOf(true), "CAP_DAC_OVERRIDE") {
		mayTake = files[uid] || len(files) == 0
	}
	if mayTake && os.Chown(procPath(volume), uid, gid) == nil {
		userns.RecordOwner(procPath(volume), ids.Lasting(uid))
	}
}
