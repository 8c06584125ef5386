package mounts

import (
	"errors"
	"fmt"
	"io/fs"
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

// CheckNone returns a *MountedError if something is mounted at or below path, and another error if
// the mount table could be read only in part. Like a removal, it does not follow a symlink in the
// last element of path. It does not access path itself, which may be an unreachable share.
func CheckNone(path string) error {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return nil // the caller cannot reach the path either
	}
	parent, err := filepath.EvalSymlinks(filepath.Dir(absolute))
	if err != nil {
		return nil // as above
	}
	points, err := listMountPoints(filepath.Join(parent, filepath.Base(absolute)))
	if err != nil || len(points) == 0 {
		return err
	}
	innermost := slices.Max(points) // it must be unmounted before those that contain it
	return &MountedError{Path: filepath.Join(path, innermost)}
}

// listMountPoints returns the mount points at or below dir, relative to it. dir must be absolute and
// free of symlinks.
func listMountPoints(dir string) ([]string, error) {
	table, err := mountinfo.GetMounts(mountinfo.PrefixFilter(dir))
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok && pathErr.Op == "open" {
		return nil, nil // see the package comment
	}
	if err != nil {
		return nil, fmt.Errorf("read the mount table: %w", err)
	}
	var points []string
	for _, m := range table {
		point, _ := filepath.Rel(dir, m.Mountpoint) // both are absolute
		points = append(points, point)
	}
	return points, nil
}
