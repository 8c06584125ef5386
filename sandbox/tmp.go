package sandbox

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

// The path of a Unix socket may have 107 bytes, and that of a sandbox often has more. Programs
// that create sockets in TMPDIR therefore reach it through a short symlink to the sandbox. Unlike
// a bind mount, a symlink requires no privileges, opens the sandbox to nobody, and allows a rename
// from TMPDIR into the sandbox.
//
// Each link has its own directory, which the supervisor locks with flock(2). That protects it
// from systemd-tmpfiles, and from removeStaleLinks.
const (
	// Not in /run/dewar, which the administrator may have closed to other users.
	rootLinkPrefix = "/run/dewar-tmp-"

	// $XDG_RUNTIME_DIR disappears at logout, and tmp: private covers /tmp.
	userLinkPrefix = "/var/tmp/dewar-tmp-"
)

// MaxTmpDirLen is the length of a TMPDIR that leaves 50 bytes for the name of a socket.
const MaxTmpDirLen = 107 - len("/") - 50

// TmpDir returns the real path of a task's temporary directory.
func TmpDir(dir task.Dir) string { return filepath.Join(dir.Sandbox(), tmpName) }

// ShortTmpDir returns the path at which LinkTmpDir provides TmpDir.
func ShortTmpDir(dir task.Dir) string {
	return filepath.Join(linkDir(linkPrefix(), dir), dirName, tmpName)
}

func linkPrefix() string {
	if os.Geteuid() == 0 {
		return rootLinkPrefix
	}
	return userLinkPrefix
}

func linkDir(prefix string, dir task.Dir) string {
	sum := sha256.Sum256([]byte(filepath.Clean(string(dir))))
	return prefix + hex.EncodeToString(sum[:8])
}

// LinkTmpDir creates the link in ShortTmpDir, unless it exists. The caller should keep the returned
// lock open while the task runs. It fails if another user has taken the name.
func LinkTmpDir(dir task.Dir) (lock *os.File, err error) {
	path := linkDir(linkPrefix(), dir)
	if err := os.Mkdir(path, 0o711); err == nil {
		_ = os.Chmod(path, 0o711) // undoes the umask; it cannot fail for the owner
	}
	lock, err = lockLinkDir(path, unix.LOCK_SH)
	if err != nil {
		return nil, err
	}
	link := filepath.Join(path, dirName)
	if target, _ := os.Readlink(link); target == dir.Sandbox() {
		return lock, nil
	}
	if err := os.Symlink(dir.Sandbox(), link); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	removeStaleLinks()
	return lock, nil
}

// lockLinkDir locks a directory without waiting. The current user must own it.
func lockLinkDir(path string, how int) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && safefile.Owner(info) != os.Geteuid() {
		err = fs.ErrPermission
	}
	if err == nil {
		err = unix.Flock(int(f.Fd()), how|unix.LOCK_NB)
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return f, nil
}

// removeStaleLinks removes the links that have neither a supervisor nor a sandbox. They remain when
// a Mesos agent destroys a container, and later deletes its directory.
func removeStaleLinks() {
	paths, _ := filepath.Glob(linkPrefix() + "*") // the pattern is valid
	for _, path := range paths {
		lock, err := lockLinkDir(path, unix.LOCK_EX)
		if err != nil {
			continue
		}
		link := filepath.Join(path, dirName)
		if _, err := os.Stat(link); errors.Is(err, fs.ErrNotExist) && os.Remove(link) == nil {
			_ = os.Remove(path) // it fails only if somebody has put files there
		}
		lock.Close()
	}
}

// UnlinkTmpDir removes what LinkTmpDir has created, if anything. Root may call it for any user's
// task. The task's processes must have exited.
func UnlinkTmpDir(dir task.Dir) error {
	for _, prefix := range []string{rootLinkPrefix, userLinkPrefix} {
		path := linkDir(prefix, dir)
		info, err := os.Lstat(path)
		if err != nil || (os.Geteuid() != 0 && safefile.Owner(info) != os.Geteuid()) {
			continue
		}
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("remove the link to the task's TMPDIR: %w", err)
		}
	}
	return nil
}
