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

// Names of whiteouts, from the OCI image specification: .wh.NAME removes NAME of the layers below,
// and opaque all that they have in the directory. Others that begin with .wh..wh. are aufs' own.
const (
	whiteout = ".wh."
	opaque   = ".wh..wh..opq"
)

func (u *unpacker) whiteout(dir, base string) error {
	if base == opaque {
		return u.hideBelow(dir)
	}
	name := strings.TrimPrefix(base, whiteout)
	if strings.HasPrefix(name, whiteout) {
		return nil
	}
	if name == "" || name == "." || name == ".." {
		return errors.New("it is a whiteout without a name")
	}
	at, err := pathrs.OpenatInRoot(u.top, dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return nil
	}
	if err != nil {
		return err
	}
	defer at.Close()
	return u.hide(at, dir, name)
}

// hide removes what the layers below have at a path.
func (u *unpacker) hide(at *os.File, dir, name string) error {
	if u.made[path.Join(dir, name)] {
		// What a link of this layer leads to is not hidden.
		if info, err := os.Lstat(within(int(at.Fd()), name)); err == nil && !info.IsDir() {
			return nil
		}
		return u.hideBelow(path.Join(dir, name))
	}
	u.forget()
	err := os.RemoveAll(within(int(at.Fd()), name))
	if errors.Is(err, unix.ENOTDIR) { // a file is where the layer expects a directory
		return nil
	}
	return err
}

// hideBelow removes what the layers below have in a directory.
func (u *unpacker) hideBelow(dir string) error {
	at, err := pathrs.OpenatInRoot(u.top, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer at.Close()
	entries, err := os.ReadDir(itself(at))
	if errors.Is(err, unix.ENOTDIR) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := u.hide(at, dir, e.Name()); err != nil {
			return err
		}
	}
	return nil
}

// note remembers that this layer has made a path, and the directories above it.
func (u *unpacker) note(name string) {
	for ; u.made != nil && name != "." && !u.made[name]; name = path.Dir(name) {
		u.made[name] = true
	}
}
