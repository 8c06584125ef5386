package sandbox

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/task"
)

// The directory of a link is named by a prefix and a hash of the task's directory.
const (
	// Not in /run/dewar, which the administrator may have closed to other users.
	rootLinkPrefix = "/run/dewar-tmp-"

	// The user's runtime directory can disappear at logout, and tmp: private covers /tmp.
	userLinkPrefix = "/var/tmp/dewar-tmp-"
)

// runtimeLinkPrefix returns the prefix in a user's runtime directory. With a UID of ten digits,
// TMPDIR has exactly MaxTmpDirLen bytes.
func runtimeLinkPrefix(uid string) string { return "/run/user/" + uid + "/dewar-" }

// MaxTmpDirLen is the length of a TMPDIR that leaves 50 bytes for the name of a socket.
const MaxTmpDirLen = 107 - len("/") - 50

// TmpDir returns the real path of a task's temporary directory.
func TmpDir(dir task.Dir) string { return filepath.Join(dir.Sandbox(), tmpName) }

// ShortTmpDir chooses the path at which LinkTmpDir should provide TmpDir. The result depends on the
// caller's mounts and cgroup, so only the task's supervisor can call it. isolation may be nil.
func ShortTmpDir(dir task.Dir, isolation *task.Isolation) string {
	return filepath.Join(linkDir(chooseLinkPrefix(isolation), dir), dirName, tmpName)
}

func linkDir(prefix string, dir task.Dir) string {
	sum := sha256.Sum256([]byte(filepath.Clean(string(dir))))
	return prefix + hex.EncodeToString(sum[:8])
}

func chooseLinkPrefix(isolation *task.Isolation) string {
	if os.Geteuid() == 0 {
		return rootLinkPrefix
	}
	uid := strconv.Itoa(os.Geteuid())
	prefix := runtimeLinkPrefix(uid)
	isUsable := unix.Access(filepath.Dir(prefix), unix.W_OK) == nil && !isCovered(prefix, isolation)
	if isUsable && hasPrivateVarTmp() && keepsRuntimeDir(uid) {
		return prefix
	}
	return userLinkPrefix
}

// hasPrivateVarTmp reports whether this process has inherited its /var/tmp from a systemd unit with
// PrivateTmp, such as a CI runner. systemd deletes that directory when the unit stops.
func hasPrivateVarTmp() bool {
	mounts, _ := mountinfo.GetMounts(nil) // without /proc, no unit is known
	return slices.ContainsFunc(mounts, func(m *mountinfo.Info) bool {
		return m.Mountpoint == "/var/tmp" && strings.Contains(m.Root, "/systemd-private-")
	})
}

// keepsRuntimeDir reports whether the caller's runtime directory lasts as long as this process. logind
// removes it at the last logout, together with the user's instance of systemd, unless the user lingers.
func keepsRuntimeDir(uid string) bool {
	cgroups, _ := os.ReadFile("/proc/self/cgroup") // without cgroups, there is no systemd
	if strings.Contains(string(cgroups), fmt.Sprintf("/user@%s.service/", uid)) {
		return true
	}
	account, err := LookupUser("")
	if err != nil {
		return false
	}
	_, err = os.Stat("/var/lib/systemd/linger/" + account.Name)
	return err == nil
}

// isCovered reports whether isolation hides a parent directory of path, or mounts a volume on one.
func isCovered(path string, isolation *task.Isolation) bool {
	if !isolation.Enabled() {
		return false
	}
	dirs := slices.Clone(isolation.Hidden)
	for _, v := range isolation.Volumes {
		dirs = append(dirs, v.Target)
	}
	return slices.ContainsFunc(dirs, func(dir string) bool {
		resolved, err := filepath.EvalSymlinks(dir) // /var/run leads to /run
		return err == nil && strings.HasPrefix(path, resolved+"/")
	})
}
