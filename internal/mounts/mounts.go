package mounts

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/moby/sys/mountinfo"

	"github.com/dewarhq/dewar/internal/text"
)

// MountedError reports that a directory cannot be removed because of a mount.
type MountedError struct {
	Path string // of the mount point
}

func (e *MountedError) Error() string {
	return text.Printable(e.Path) + " is a mount point; unmount it first"
}

// IsMounted reports whether err wraps a *MountedError.
func IsMounted(err error) bool { return errors.As(err, new(*MountedError)) }

// CheckNone returns a *MountedError if something is mounted at or below path. Like a removal, it does
// not follow a symlink in the last element of path.
func CheckNone(path string) error {
	if info, err := os.Lstat(path); err != nil || info.Mode().Type() == fs.ModeSymlink {
		return nil
	}
	points := listMountPoints(path)
	if len(points) == 0 {
		return nil
	}
	innermost := slices.Max(points) // it must be unmounted before those that contain it
	return &MountedError{Path: filepath.Join(path, innermost)}
}

// WalkDir is like fs.WalkDir for dir in root, but skips the mount points below dir and their contents.
func WalkDir(root *os.Root, dir string, visit fs.WalkDirFunc) error {
	points := listMountPoints(root.Name())
	return fs.WalkDir(anyNameFS{root}, dir, func(path string, entry fs.DirEntry, err error) error {
		if path == dir || !slices.Contains(points, path) {
			return visit(path, entry, err)
		}
		if entry.IsDir() {
			return fs.SkipDir
		}
		return nil
	})
}

// anyNameFS is like os.Root.FS, but also opens names that are not UTF-8, which a task can have.
type anyNameFS struct{ root *os.Root }

func (f anyNameFS) Open(name string) (fs.File, error) { return f.root.Open(name) }

// listMountPoints returns the mount points at or below dir, relative to it.
func listMountPoints(dir string) (points []string) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return nil // the caller cannot enter the directory either
	}
	table, _ := mountinfo.GetMounts(mountinfo.PrefixFilter(dir)) // see the package comment
	for _, m := range table {
		point, _ := filepath.Rel(dir, m.Mountpoint) // both are absolute
		points = append(points, point)
	}
	return points
}
