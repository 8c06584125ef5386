//go:build linux

package untar

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/cyphar/filepath-securejoin/pathrs-lite"
	"golang.org/x/sys/unix"
)

// Whiteout names from the OCI image specification: .wh.NAME removes NAME from the lower layers,
// and the opaque whiteout removes all their entries in the directory. Other names that start
// with .wh..wh. are internal to aufs.
const (
	whiteoutPrefix = ".wh."
	opaqueWhiteout = ".wh..wh..opq"
)

func (u *unpacker) applyWhiteout(dir, base string) error {
	if base == opaqueWhiteout {
		return u.removeLowerEntries(dir)
	}
	name := strings.TrimPrefix(base, whiteoutPrefix)
	if strings.HasPrefix(name, whiteoutPrefix) {
		return nil
	}
	if name == "" || name == "." || name == ".." {
		return errors.New("whiteout has no name")
	}
	parent, err := pathrs.OpenatInRoot(u.root, dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return nil
	}
	if err != nil {
		return err
	}
	defer parent.Close()
	return u.removeLower(parent, dir, name)
}

// removeLower removes the lower layers' content at a path.
func (u *unpacker) removeLower(parent *os.File, dir, name string) error {
	if u.created[path.Join(dir, name)] {
		// Do not follow a symlink that this layer created.
		if info, err := os.Lstat(procPathAt(int(parent.Fd()), name)); err == nil && !info.IsDir() {
			return nil
		}
		return u.removeLowerEntries(path.Join(dir, name))
	}
	u.closeParent()
	err := os.RemoveAll(procPathAt(int(parent.Fd()), name))
	if errors.Is(err, unix.ENOTDIR) { // the parent is a file, not a directory
		return nil
	}
	return err
}

// removeLowerEntries removes the lower layers' entries in a directory.
func (u *unpacker) removeLowerEntries(dir string) error {
	parent, err := pathrs.OpenatInRoot(u.root, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer parent.Close()
	entries, err := os.ReadDir(procPath(parent))
	if errors.Is(err, unix.ENOTDIR) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := u.removeLower(parent, dir, e.Name()); err != nil {
			return err
		}
	}
	return nil
}

// markCreated records that this layer created a path and its parent directories.
func (u *unpacker) markCreated(name string) {
	for ; u.created != nil && name != "." && !u.created[name]; name = path.Dir(name) {
		u.created[name] = true
	}
}
