package disk

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/dewarhq/dewar/internal/text"
)

// Support describes how a disk limit can be enforced for a directory.
type Support struct {
	Project bool   `json:"project"`       // by project quotas: writes fail
	Bypass  bool   `json:"bypass"`        // if Project: writers with CAP_SYS_RESOURCE, such as root, are not stopped
	Reason  string `json:"why,omitempty"` // why project quotas are unavailable, and how to enable them

	Type   string `json:"type"`   // file system type, as in mountinfo
	Mount  string `json:"mount"`  // mount point
	Device string `json:"device"` // mounted device

	readOnly bool // see IsReadOnly
}

// Bits of the quota state: linux/dqblk_xfs.h.
const (
	quotaAccounted = 1 << 4 // FS_QUOTA_PDQ_ACCT
	quotaEnforced  = 1 << 5 // FS_QUOTA_PDQ_ENFD
)

// withQuotaState returns s completed from the quota state flags of dir's file system.
func (s Support) withQuotaState(dir string, state uint16) Support {
	switch {
	case state&(quotaAccounted|quotaEnforced) == quotaAccounted|quotaEnforced:
		s.Project = true
		s.Bypass = s.Type != "xfs"
	case s.Type == "ext4" && state&quotaAccounted != 0:
		s.Reason = fmt.Sprintf("%s is on ext4 with project quotas that are tracked but not enforced: %s", dir, s.mountCommands(true))
	case s.Type == "ext4":
		s.Reason = fmt.Sprintf("%s is on ext4 without project quotas: %s", dir, s.mountCommands(false))
	case s.Type == "xfs":
		s.Reason = fmt.Sprintf("%s is on xfs mounted without project quotas: %s", dir, s.mountCommands(true))
	default:
		s.Reason = fmt.Sprintf("%s is on %s, which does not support project quotas (ext4 and xfs do)", dir, s.Type)
	}
	return s
}

// mountCommands returns the commands that mount the file system with project quotas. Unless
// hasFeature is set, they also enable the feature. A remount does not turn quotas on. A kernel
// without ext4 quota support could no longer mount the file system afterward, so the commands
// check for that first. The root file system cannot be unmounted and gets different advice.
func (s Support) mountCommands(hasFeature bool) string {
	const checkSupport = "modprobe quota_v2"
	device, mount := text.ShellQuote(s.Device), text.ShellQuote(s.Mount)
	enable := "tune2fs -O project,quota -Q prjquota " + device
	remount := fmt.Sprintf("(mount -o prjquota %[1]s %[2]s || mount %[1]s %[2]s)", device, mount)
	switch {
	case s.Mount == "/" && hasFeature:
		return "boot with rootflags=prjquota; or " + separateFSAdvice
	case s.Mount == "/":
		return separateFSAdvice + "; or, if " + checkSupport + " succeeds, boot another system, run " + enable + ", and boot with rootflags=prjquota"
	case hasFeature:
		return "umount " + mount + " && " + remount
	default:
		return checkSupport + " && umount " + mount + " && " + enable + " && " + remount
	}
}

const separateFSAdvice = "keep tasks on a separate file system (--root, DEWAR_ROOT, or a Mesos agent's --work_dir)"

// withoutPermission returns s for a file system that has quotas which the caller may not set.
func (s Support) withoutPermission(dir string) Support {
	s.Project, s.Bypass = false, false
	s.Reason = fmt.Sprintf("%s has project quotas, but setting one requires CAP_SYS_ADMIN in the initial user namespace", dir)
	return s
}

// mountOf finds the mount that contains path, which must be absolute and free of symlinks: the longest
// matching mount point, and among equals the last, which hides the others. In a chroot whose root is
// not a mount point there may be none.
func mountOf(mounts []*mountinfo.Info, path string) Support {
	support := Support{Reason: path + " is not on a mount listed in /proc/self/mountinfo (as in a chroot), so quotas are unavailable"}
	for _, m := range mounts {
		if isUnder(path, m.Mountpoint) && len(m.Mountpoint) >= len(support.Mount) {
			support = Support{Type: m.FSType, Mount: m.Mountpoint, Device: m.Source}
			options := strings.Split(m.VFSOptions, ",")
			support.readOnly = slices.Contains(options, "ro") || slices.Contains(options, "emergency_ro") // ext4, since kernel 6.15
		}
	}
	return support
}

func isUnder(path, mountPoint string) bool {
	return path == mountPoint || strings.HasPrefix(path, strings.TrimSuffix(mountPoint, "/")+"/")
}
