package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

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
// from systemd-tmpfiles, and from RemoveStaleTmpLinks.

// LinkTmpDir creates the link in short, a result of ShortTmpDir, unless it exists. The caller should
// keep the returned lock open while the task runs. It fails if another user has taken the name.
func LinkTmpDir(dir task.Dir, short string) (lock *os.File, err error) {
	link := filepath.Dir(short)
	path := filepath.Dir(link)
	if err := os.Mkdir(path, 0o711); err == nil {
		_ = os.Chmod(path, 0o711) // undoes the umask; it cannot fail for the owner
	}
	lock, err = lockLinkDir(path, unix.LOCK_SH)
	if err != nil {
		return nil, err
	}
	if target, _ := os.Readlink(link); target == dir.Sandbox() {
		return lock, nil
	}
	if err := os.Symlink(dir.Sandbox(), link); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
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

// RemoveStaleTmpLinks removes the current user's links that have neither a supervisor nor a sandbox.
// They remain when another program, such as a Mesos agent, deletes a task's directory. It returns early
// if ctx is canceled; a later call removes the rest.
func RemoveStaleTmpLinks(ctx context.Context) {
	if os.Geteuid() == 0 {
		removeStaleLinks(ctx, rootLinkPrefix)
		return
	}
	removeStaleLinks(ctx, userLinkPrefix)
	removeStaleLinks(ctx, runtimeLinkPrefix(strconv.Itoa(os.Geteuid())))
}

func removeStaleLinks(ctx context.Context, prefix string) {
	parent, err := os.Open(filepath.Dir(prefix))
	if err != nil {
		return
	}
	defer parent.Close()
	for ctx.Err() == nil {
		names, err := parent.Readdirnames(1)
		if err != nil {
			return
		}
		path := filepath.Join(parent.Name(), names[0])
		if strings.HasPrefix(path, prefix) {
			removeIfStale(path)
		}
	}
}

// removeIfStale removes a link's directory if the link dangles. It locks no other directory, because
// that would make a concurrent LinkTmpDir fail.
func removeIfStale(path string) {
	link := filepath.Join(path, dirName)
	if info, err := os.Lstat(link); err != nil || safefile.Owner(info) != os.Geteuid() {
		return
	}
	if _, err := os.Stat(link); !errors.Is(err, fs.ErrNotExist) {
		return
	}
	lock, err := lockLinkDir(path, unix.LOCK_EX)
	if err != nil {
		return
	}
	defer lock.Close()
	if os.Remove(link) == nil {
		_ = os.Remove(path) // it fails only if somebody has put files there
	}
}

// HasTmpFiles reports whether a task's temporary directory exists and is not known to be empty.
func HasTmpFiles(dir task.Dir) bool {
	tmp, err := os.OpenFile(TmpDir(dir), os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer tmp.Close()
	_, err = tmp.Readdirnames(1)
	return !errors.Is(err, io.EOF)
}

// UnlinkTmpDir removes what LinkTmpDir has created, if anything. Root may call it for any user's
// task. The task's processes must have exited.
func UnlinkTmpDir(dir task.Dir) error {
	paths, _ := filepath.Glob(linkDir(runtimeLinkPrefix("*"), dir)) // the pattern is valid
	paths = append(paths, linkDir(rootLinkPrefix, dir), linkDir(userLinkPrefix, dir))
	for _, path := range paths {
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
