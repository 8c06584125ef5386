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
func Unpack(in io.Reader, dir string) error { return extract(in, dir, &unpacker{}) }

// Layer unpacks an image layer into dir, which shows the lower layers. Whiteouts remove files
// of the lower layers and are not created themselves. A user or group ID for which
// isValidOwner returns false is replaced by 0; nil accepts all IDs.
func Layer(in io.Reader, dir string, isValidOwner func(id int) bool) error {
	return extract(in, dir, &unpacker{created: map[string]bool{}, isValidOwner: isValidOwner})
}

type unpacker struct {
	root       *os.File
	parent     *os.File        // cached directory of the last entry, which the next entry often shares
	parentName string          // path of parent in the tar
	created    map[string]bool // paths created by this layer, which its whiteouts do not remove; nil if the tar is not a layer
	devices    map[string]bool // absolute paths of skipped devices, whose hard links are skipped too

	isValidOwner func(id int) bool // nil: all IDs are valid

	zeros, block [64 << 10]byte // for copySparse
}

func extract(in io.Reader, dir string, u *unpacker) error {
	root, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	u.root = root
	u.devices = map[string]bool{}
	defer u.closeParent()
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
			return fmt.Errorf("%s is outside the root file system", h.Name)
		}
		h.Name = name
		u.replaceInvalidOwners(h)
		if err := u.extractEntry(h, r); err != nil {
			return fmt.Errorf("%s: %w", h.Name, err)
		}
		if h.Typeflag == tar.TypeDir {
			dirs = append(dirs, h)
		}
	}
	// Set these times last, since creating files in a directory changes them.
	for _, h := range dirs {
		if err := u.setDirTimes(h); err != nil {
			return fmt.Errorf("%s: %w", h.Name, err)
		}
	}
	return nil
}

func (u *unpacker) extractEntry(h *tar.Header, data io.Reader) error {
	base := path.Base(h.Name)
	if u.created != nil && strings.HasPrefix(base, whiteoutPrefix) {
		return u.applyWhiteout(path.Dir(h.Name), base)
	}
	switch h.Typeflag {
	case tar.TypeXGlobalHeader:
		return nil
	case tar.TypeChar, tar.TypeBlock:
		u.devices[path.Join("/", h.Name)] = true
		return nil
	case tar.TypeLink:
		if u.devices[path.Join("/", h.Linkname)] {
			return nil
		}
	case tar.TypeDir, tar.TypeReg, tar.TypeGNUSparse, tar.TypeSymlink, tar.TypeFifo:
	default:
		return fmt.Errorf("unsupported entry type %q", h.Typeflag)
	}
	if h.Name == "." {
		if h.Typeflag != tar.TypeDir {
			return errors.New("the root entry is not a directory")
		}
		return setAttributes(u.root, h)
	}
	dir, err := u.openParent(path.Dir(h.Name))
	if err != nil {
		return err
	}
	u.markCreated(h.Name)
	dirFD := int(dir.Fd())
	// The path rarely exists, so try to create it first.
	err = u.create(dirFD, base, h, data)
	if errors.Is(err, unix.EEXIST) {
		if err = os.RemoveAll(procPathAt(dirFD, base)); err == nil {
			err = u.create(dirFD, base, h, data)
		}
	}
	return err
}

// create creates one file. It returns EEXIST, without reading any data, if the path exists,
// unless both it and the entry are directories.
func (u *unpacker) create(dirFD int, base string, h *tar.Header, data io.Reader) error {
	switch h.Typeflag {
	case tar.TypeDir:
		return createDir(dirFD, base, h)
	case tar.TypeSymlink:
		if err := unix.Symlinkat(h.Linkname, dirFD, base); err != nil {
			return err
		}
		if err := chown(dirFD, base, h); err != nil {
			return err
		}
		return unix.UtimesNanoAt(dirFD, base, headerTimes(h), unix.AT_SYMLINK_NOFOLLOW)
	case tar.TypeFifo:
		return createFIFO(dirFD, base, h)
	case tar.TypeLink:
		return u.link(dirFD, base, h.Linkname)
	}
	fd, err := unix.Openat(dirFD, base, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), h.Name)
	err = u.copySparse(f, data, h.Size)
	if err == nil {
		err = setAttributes(f, h)
	}
	return errors.Join(err, f.Close())
}

func createDir(dirFD int, base string, h *tar.Header) error {
	mkdirErr := unix.Mkdirat(dirFD, base, 0o700)
	if mkdirErr != nil && !errors.Is(mkdirErr, unix.EEXIST) {
		return mkdirErr
	}
	fd, err := unix.Openat(dirFD, base, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil && mkdirErr != nil { // the path exists and is not a directory
		return mkdirErr
	}
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), h.Name)
	return errors.Join(setAttributes(f, h), f.Close())
}

func createFIFO(dirFD int, base string, h *tar.Header) error {
	if err := unix.Mkfifoat(dirFD, base, 0o600); err != nil {
		return err
	}
	f, err := os.OpenFile(procPathAt(dirFD, base), os.O_RDWR|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	return errors.Join(setAttributes(f, h), f.Close())
}

// link creates a hard link. In a layer, the target may be in a lower layer.
func (u *unpacker) link(dirFD int, base, target string) error {
	target = path.Clean("/" + target)
	dir, err := pathrs.OpenatInRoot(u.root, path.Dir(target))
	if err != nil {
		return err
	}
	defer dir.Close()
	return unix.Linkat(int(dir.Fd()), path.Base(target), dirFD, base, 0)
}

// openParent opens the parent directory of an entry, creating it if the tar has no entry for
// it.
func (u *unpacker) openParent(name string) (*os.File, error) {
	if u.parent != nil && u.parentName == name {
		return u.parent, nil
	}
	u.closeParent()
	dir, err := pathrs.OpenatInRoot(u.root, name)
	if errors.Is(err, fs.ErrNotExist) {
		dir, err = pathrs.MkdirAllHandle(u.root, name, 0o755)
	}
	if err != nil {
		return nil, err
	}
	u.parent, u.parentName = dir, name
	return dir, nil
}

// closeParent closes the cached parent directory.
func (u *unpacker) closeParent() {
	if u.parent != nil {
		u.parent.Close()
		u.parent = nil
	}
}

func (u *unpacker) setDirTimes(h *tar.Header) error {
	dir, err := pathrs.OpenatInRoot(u.root, h.Name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) { // replaced by a later entry
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close()
	return unix.UtimesNanoAt(unix.AT_FDCWD, procPath(dir), headerTimes(h), 0)
}

func headerTimes(h *tar.Header) []unix.Timespec {
	t := unix.NsecToTimespec(h.ModTime.UnixNano())
	return []unix.Timespec{t, t}
}

// procPathAt returns a /proc path for name in an open directory.
func procPathAt(dir int, name string) string { return fmt.Sprintf("/proc/self/fd/%d/%s", dir, name) }

// procPath returns a /proc path for an open file.
func procPath(f *os.File) string { return fmt.Sprintf("/proc/self/fd/%d", f.Fd()) }
