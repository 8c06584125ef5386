//go:build linux

package image

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/userns"
)

// Owners maps the owners of an image's files to the users of a task.
type Owners struct {
	userns.Map
	Namespace *os.File // user namespace with that map, for ID-mapped mounts; nil: copy the layers
}

func (s Store) ownedDir() string { return filepath.Join(string(s), "owned") }

// layersFor returns a directory that contains the image's layers with owners mapped by o, or
// unmapped if o is nil. It may use mountPoint for an ID-mapped mount.
func (i *Image) layersFor(o *Owners, mountPoint string) (string, error) {
	s := Store(filepath.Dir(filepath.Dir(i.path)))
	if o == nil {
		return s.layersDir(), nil
	}
	if o.Namespace != nil {
		if err := os.MkdirAll(mountPoint, 0o700); err != nil {
			return "", fmt.Errorf("create mount point for the layers: %w", err)
		}
		return mountPoint, userns.Bind(s.layersDir(), mountPoint, o.Namespace)
	}
	uids, gids := o.UIDs.Extents(), o.GIDs.Extents()
	if !slices.ContainsFunc(slices.Concat(uids, gids), func(e userns.Extent) bool { return e.Inside != e.Outside }) {
		return s.layersDir(), nil
	}
	sum := sha256.Sum256(fmt.Append(nil, uids, gids))
	dir := filepath.Join(s.ownedDir(), fmt.Sprintf("%x", sum[:mapNameLen/2]))
	for _, name := range i.Layers {
		if err := copyOnce(filepath.Join(s.layersDir(), name), filepath.Join(dir, name), o.Map); err != nil {
			return "", fmt.Errorf("chown an image layer to the task's users: %w", err)
		}
	}
	return dir, nil
}

// copyOnce copies a layer and maps its owners, unless the copy exists. Concurrent callers wait
// for the first.
func copyOnce(src, dst string, m userns.Map) error {
	part := dst + partialSuffix
	if _, err := os.Lstat(dst); err == nil {
		return os.RemoveAll(part)
	}
	lock, err := createAndLock(part, func() error { return os.MkdirAll(part, 0o700) })
	if err != nil {
		return err
	}
	defer lock.Close()
	if _, err := os.Lstat(dst); err == nil {
		return os.RemoveAll(part)
	}
	files := filepath.Join(part, "files")
	err = os.RemoveAll(files)
	if err == nil {
		err = copyTree(src, files)
	}
	if err == nil {
		err = changeOwners(files, m)
	}
	if err == nil {
		err = unix.Syncfs(int(lock.Fd()))
	}
	if err == nil {
		err = os.Rename(files, dst)
	}
	return errors.Join(err, os.RemoveAll(part))
}

// changeOwners maps the owner of each file in a tree to its outside ID. The tree must not be in
// use.
func changeOwners(top string, m userns.Map) error {
	seen := map[uint64]bool{} // inodes with multiple hard links
	return filepath.Walk(top, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		st := info.Sys().(*syscall.Stat_t)
		if st.Nlink > 1 && !info.IsDir() {
			if seen[st.Ino] {
				return nil
			}
			seen[st.Ino] = true
		}
		// chown clears file capabilities and the setuid and setgid bits.
		const capabilities = "security.capability"
		var value [64]byte
		n, capErr := unix.Lgetxattr(path, capabilities, value[:])
		err = os.Lchown(path, outsideID(m.UIDs, st.Uid), outsideID(m.GIDs, st.Gid))
		if err == nil && st.Mode&(unix.S_ISUID|unix.S_ISGID) != 0 {
			err = os.Chmod(path, info.Mode())
		}
		if err == nil && capErr == nil {
			err = unix.Lsetxattr(path, capabilities, value[:n], 0)
		}
		return err
	})
}

// outsideID returns the outside ID of an owner, or nobody's ID if the owner is not mapped.
func outsideID(m userns.IDs, inside uint32) int {
	const nobody = 65534
	id, ok := m.Outside(int(inside))
	if !ok {
		id, _ = m.Outside(nobody)
	}
	return id
}

// removeCopies removes the copies of unused layers. Partial copies of used layers are kept,
// because a run may be creating them.
func (s Store) removeCopies(used map[string]bool) error {
	dirs, err := os.ReadDir(s.ownedDir())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	keep := map[string]bool{}
	for name := range used {
		keep[name], keep[name+partialSuffix] = true, true
	}
	for _, d := range dirs {
		if !d.IsDir() || !isHex(d.Name(), mapNameLen) {
			continue
		}
		dir := filepath.Join(s.ownedDir(), d.Name())
		err = errors.Join(err, removeLayers(dir, keep))
		if len(used) == 0 { // otherwise a run may be about to copy a layer into it
			_ = unix.Rmdir(dir) // fails if it has other files
		}
	}
	if len(used) == 0 {
		_ = unix.Rmdir(s.ownedDir()) // likewise
	}
	return err
}
