//go:build linux

package untar

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// chown sets the owner of a name in a directory, or with "" of an open file. A user namespace may lack
// ids above 65535; nobody stands for those.
func chown(at int, name string, h *tar.Header) error {
	const flags = unix.AT_SYMLINK_NOFOLLOW | unix.AT_EMPTY_PATH
	err := unix.Fchownat(at, name, h.Uid, h.Gid, flags)
	if err == unix.EINVAL {
		err = unix.Fchownat(at, name, small(h.Uid), small(h.Gid), flags)
	}
	return err
}

func small(id int) int {
	const greatest, nobody = 65535, 65534
	if id > greatest {
		return nobody
	}
	return id
}

// attributes sets the owner first, because changing it clears the set-id bits and capabilities.
func attributes(f *os.File, h *tar.Header) error {
	fd := int(f.Fd())
	if err := chown(fd, "", h); err != nil {
		return err
	}
	if err := unix.Fchmod(fd, uint32(h.Mode&0o7777)); err != nil {
		return err
	}
	for key, value := range h.PAXRecords {
		name, ok := strings.CutPrefix(key, "SCHILY.xattr.")
		if !ok || strings.Contains(name, ".overlay.") { // those would tell overlayfs what to show
			continue
		}
		// Root of a user namespace may not set trusted.* and most of security.*, such as SELinux' labels.
		err := unix.Fsetxattr(fd, name, []byte(value), 0)
		if err != nil && err != unix.ENOTSUP && (err != unix.EPERM || name == "security.capability") {
			return fmt.Errorf("set the attribute %s: %w", name, err)
		}
	}
	if h.Typeflag == tar.TypeDir {
		return nil
	}
	return unix.UtimesNanoAt(unix.AT_FDCWD, itself(f), times(h), 0)
}

// copySparse copies size bytes to a new file and leaves holes for blocks of zeros: a
// tar of a few kilobytes can contain a file with terabytes of zeros.
func (u *unpacker) copySparse(to *os.File, from io.Reader, size int64) error {
	zeros, block := &u.zeros, &u.block
	hole := false
	for at := int64(0); at < size; {
		b := block[:min(size-at, int64(len(block)))]
		if _, err := io.ReadFull(from, b); err != nil {
			return err
		}
		if hole = bytes.Equal(b, zeros[:len(b)]); !hole {
			if _, err := to.WriteAt(b, at); err != nil {
				return err
			}
		}
		at += int64(len(b))
	}
	if !hole {
		return nil
	}
	return to.Truncate(size)
}
