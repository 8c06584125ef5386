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

// Owners are the users of a task, to whom the files of an image are to belong.
type Owners struct {
	userns.Map
	Namespace *os.File // has that map, and the kernel can map layers by it; nil: they are copied
}

func (s Store) owned() string { return filepath.Join(string(s), "owned") }

// layersOf returns a directory in which the image's layers have other owners; nil: those that they
// were unpacked with. It may mount it at the directory spare.
func (i *Image) layersOf(o *Owners, spare string) (string, error) {
	s := Store(filepath.Dir(filepath.Dir(i.path)))
	if o == nil {
		return s.layers(), nil
	}
	if o.Namespace != nil {
		if err := os.MkdirAll(spare, 0o700); err != nil {
			return "", fmt.Errorf("make a place for the layers: %w", err)
		}
		return spare, userns.Bind(s.layers(), spare, o.Namespace)
	}
	uids, gids := o.UIDs.Extents(), o.GIDs.Extents()
	if !slices.ContainsFunc(slices.Concat(uids, gids), func(e userns.Extent) bool { return e.Inside != e.Outside }) {
		return s.layers(), nil
	}
	sum := sha256.Sum256(fmt.Append(nil, uids, gids))
	dir := filepath.Join(s.owned(), fmt.Sprintf("%x", sum[:12]))
	for _, name := range i.Layers {
		if err := copyOnce(filepath.Join(s.layers(), name), filepath.Join(dir, name), o.Map); err != nil {
			return "", fmt.Errorf("give a layer of the image to the task's users: %w", err)
		}
	}
	return dir, nil
}

// copyOnce copies a layer with other owners, unless that was done. Others who want the same wait.
func copyOnce(from, to string, m userns.Map) error {
	part := to + partEnd
	if _, err := os.Lstat(to); err == nil {
		return os.RemoveAll(part)
	}
	lock, err := lockNew(part, func() error { return os.MkdirAll(part, 0o700) })
	if err != nil {
		return err
	}
	defer lock.Close()
	if _, err := os.Lstat(to); err == nil {
		return os.RemoveAll(part)
	}
	files := filepath.Join(part, "files")
	err = os.RemoveAll(files)
	if err == nil {
		err = copyTree(from, files)
	}
	if err == nil {
		err = changeOwners(files, m)
	}
	if err == nil {
		err = unix.Syncfs(int(lock.Fd()))
	}
	if err == nil {
		err = os.Rename(files, to)
	}
	return errors.Join(err, os.RemoveAll(part))
}

// changeOwners gives each file of a tree, which nobody else uses, to what its owner is outside.
func changeOwners(top string, m userns.Map) error {
	done := map[uint64]bool{} // files with several names
	return filepath.Walk(top, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		st := info.Sys().(*syscall.Stat_t)
		if st.Nlink > 1 && !info.IsDir() {
			if done[st.Ino] {
				return nil
			}
			done[st.Ino] = true
		}
		// A change of the owner clears capabilities and set-id bits.
		const capabilities = "security.capability"
		var value [64]byte
		n, errNone := unix.Lgetxattr(path, capabilities, value[:])
		err = os.Lchown(path, outside(m.UIDs, st.Uid), outside(m.GIDs, st.Gid))
		if err == nil && st.Mode&(unix.S_ISUID|unix.S_ISGID) != 0 {
			err = os.Chmod(path, info.Mode())
		}
		if err == nil && errNone == nil {
			err = unix.Lsetxattr(path, capabilities, value[:n], 0)
		}
		return err
	})
}

// outside returns what an owner is outside, or what nobody is if the task does not have it.
func outside(m userns.IDs, inside uint32) int {
	const nobody = 65534
	id, ok := m.Outside(int(inside))
	if !ok {
		id, _ = m.Outside(nobody)
	}
	return id
}

// removeCopies removes the copies of all layers that are not used. A run may be making one of the others.
func (s Store) removeCopies(used map[string]bool) error {
	dirs, err := os.ReadDir(s.owned())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	keep := map[string]bool{}
	for name := range used {
		keep[name], keep[name+partEnd] = true, true
	}
	for _, d := range dirs {
		err = errors.Join(err, removeLayers(filepath.Join(s.owned(), d.Name()), keep))
	}
	if len(used) == 0 && err == nil {
		return os.RemoveAll(s.owned())
	}
	return err
}
