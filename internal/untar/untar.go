//go:build linux

package untar

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/cyphar/filepath-securejoin/pathrs-lite"
	"golang.org/x/sys/unix"
)

// Unpack unpacks a tar into dir.
func Unpack(in io.Reader, dir string) error { return run(in, dir, nil) }

// Layer unpacks a layer of an image over the layers below it, which dir shows. The layer's whiteouts
// remove files of those layers, and are not created themselves.
func Layer(in io.Reader, dir string) error { return run(in, dir, map[string]bool{}) }

type unpacker struct {
	top    *os.File
	parent *os.File        // the directory of the last entry, which the next is often in, too
	name   string          // its name in the tar
	made   map[string]bool // paths that this layer has created, which its whiteouts do not remove; nil: the tar is no layer

	zeros, block [64 << 10]byte // for copySparse
}

func run(in io.Reader, dir string, made map[string]bool) error {
	top, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer top.Close()
	u := &unpacker{top: top, made: made}
	defer u.forget()
	var dirs []*tar.Header
	for r := tar.NewReader(in); ; {
		h, err := r.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		name := path.Clean(strings.TrimLeft(h.Name, "/"))
		if name == ".." || strings.HasPrefix(name, "../") {
			return fmt.Errorf("%s leads out of the root file system", h.Name)
		}
		h.Name = name
		if err := u.entry(h, r); err != nil {
			return fmt.Errorf("%s: %w", h.Name, err)
		}
		if h.Typeflag == tar.TypeDir {
			dirs = append(dirs, h)
		}
	}
	// Set these times last, since creating files in a directory changes them.
	for _, h := range dirs {
		if err := u.dirTimes(h); err != nil {
			return fmt.Errorf("%s: %w", h.Name, err)
		}
	}
	return nil
}

func (u *unpacker) entry(h *tar.Header, data io.Reader) error {
	base := path.Base(h.Name)
	if u.made != nil && strings.HasPrefix(base, whiteout) {
		return u.whiteout(path.Dir(h.Name), base)
	}
	switch h.Typeflag {
	case tar.TypeXGlobalHeader, tar.TypeChar, tar.TypeBlock:
		return nil
	case tar.TypeDir, tar.TypeReg, tar.TypeGNUSparse, tar.TypeSymlink, tar.TypeLink, tar.TypeFifo:
	default:
		return fmt.Errorf("it is of type %q, which is not known", h.Typeflag)
	}
	if h.Name == "." {
		if h.Typeflag != tar.TypeDir {
			return errors.New("it is the root file system, and no directory")
		}
		return attributes(u.top, h)
	}
	dir, err := u.enter(path.Dir(h.Name))
	if err != nil {
		return err
	}
	u.note(h.Name)
	at := int(dir.Fd())
	// Nearly always nothing is there, so that is tried first.
	err = u.create(at, base, h, data)
	if errors.Is(err, unix.EEXIST) {
		if err = os.RemoveAll(within(at, base)); err == nil {
			err = u.create(at, base, h, data)
		}
	}
	return err
}

// create makes one file. It returns EEXIST, without having read any data, if something other than a
// directory for a directory is there.
func (u *unpacker) create(at int, base string, h *tar.Header, data io.Reader) error {
	switch h.Typeflag {
	case tar.TypeDir:
		return directory(at, base, h)
	case tar.TypeSymlink:
		if err := unix.Symlinkat(h.Linkname, at, base); err != nil {
			return err
		}
		if err := chown(at, base, h); err != nil {
			return err
		}
		return unix.UtimesNanoAt(at, base, times(h), unix.AT_SYMLINK_NOFOLLOW)
	case tar.TypeFifo:
		return pipe(at, base, h)
	case tar.TypeLink:
		return u.link(at, base, h.Linkname)
	}
	fd, err := unix.Openat(at, base, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), h.Name)
	err = u.copySparse(f, data, h.Size)
	if err == nil {
		err = attributes(f, h)
	}
	return errors.Join(err, f.Close())
}

func directory(at int, base string, h *tar.Header) error {
	made := unix.Mkdirat(at, base, 0o700)
	if made != nil && !errors.Is(made, unix.EEXIST) {
		return made
	}
	fd, err := unix.Openat(at, base, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil && made != nil { // a file or a link is there
		return made
	}
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), h.Name)
	return errors.Join(attributes(f, h), f.Close())
}

func pipe(at int, base string, h *tar.Header) error {
	if err := unix.Mkfifoat(at, base, 0o600); err != nil {
		return err
	}
	f, err := os.OpenFile(within(at, base), os.O_RDWR|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	return errors.Join(attributes(f, h), f.Close())
}

// link makes a hard link. In a layer it may lead to a file of a layer below.
func (u *unpacker) link(at int, base, to string) error {
	to = path.Clean("/" + to)
	dir, err := pathrs.OpenatInRoot(u.top, path.Dir(to))
	if err != nil {
		return err
	}
	defer dir.Close()
	return unix.Linkat(int(dir.Fd()), path.Base(to), at, base, 0)
}

// enter opens the directory of an entry. Some tars do not have it as an entry of its own.
func (u *unpacker) enter(name string) (*os.File, error) {
	if u.parent != nil && u.name == name {
		return u.parent, nil
	}
	u.forget()
	dir, err := pathrs.OpenatInRoot(u.top, name)
	if errors.Is(err, fs.ErrNotExist) {
		dir, err = pathrs.MkdirAllHandle(u.top, name, 0o755)
	}
	if err != nil {
		return nil, err
	}
	u.parent, u.name = dir, name
	return dir, nil
}

// forget closes the directory of the last entry.
func (u *unpacker) forget() {
	if u.parent != nil {
		u.parent.Close()
		u.parent = nil
	}
}

func (u *unpacker) dirTimes(h *tar.Header) error {
	dir, err := pathrs.OpenatInRoot(u.top, h.Name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) { // the tar has replaced it
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close()
	return unix.UtimesNanoAt(unix.AT_FDCWD, itself(dir), times(h), 0)
}

func times(h *tar.Header) []unix.Timespec {
	t := unix.NsecToTimespec(h.ModTime.UnixNano())
	return []unix.Timespec{t, t}
}

// within returns a path that leads through an open directory.
func within(dir int, name string) string { return fmt.Sprintf("/proc/self/fd/%d/%s", dir, name) }

// itself returns a path that leads to an open file.
func itself(f *os.File) string { return fmt.Sprintf("/proc/self/fd/%d", f.Fd()) }
