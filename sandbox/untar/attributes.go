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

// chown sets the owner of name in a directory, or of the open file itself if name is empty. IDs
// above 65535 that the user namespace does not map are replaced by nobody.
func chown(dirFD int, name string, h *tar.Header) error {
	const flags = unix.AT_SYMLINK_NOFOLLOW | unix.AT_EMPTY_PATH
	err := unix.Fchownat(dirFD, name, h.Uid, h.Gid, flags)
	if err == unix.EINVAL {
		err = unix.Fchownat(dirFD, name, clampID(h.Uid), clampID(h.Gid), flags)
	}
	return err
}

// replaceInvalidOwners gives an entry with an invalid owner or group to root. The program must
// not become setuid or setgid root as a result.
func (u *unpacker) replaceInvalidOwners(h *tar.Header) {
	if u.isValidOwner == nil {
		return
	}
	if !u.isValidOwner(h.Uid) {
		h.Uid = 0
		h.Mode &^= unix.S_ISUID
	}
	if !u.isValidOwner(h.Gid) {
		h.Gid = 0
		h.Mode &^= unix.S_ISGID
	}
}

func clampID(id int) int {
	const maxID, nobody = 65535, 65534
	if id > maxID {
		return nobody
	}
	return id
}

// setAttributes applies the metadata in h to f. It sets the owner first, because chown clears
// capabilities and the setuid and setgid bits.
func setAttributes(f *os.File, h *tar.Header) error {
	fd := int(f.Fd())
	if err := chown(fd, "", h); err != nil {
		return err
	}
	if err := unix.Fchmod(fd, uint32(h.Mode&0o7777)); err != nil {
		return err
	}
	for key, value := range h.PAXRecords {
		name, ok := strings.CutPrefix(key, "SCHILY.xattr.")
		if !ok || strings.Contains(name, ".overlay.") { // these would control what overlayfs shows
			continue
		}
		// Root in a user namespace may not set trusted.* or most of security.*, such as SELinux
		// labels.
		err := unix.Fsetxattr(fd, name, []byte(value), 0)
		if err != nil && err != unix.ENOTSUP && (err != unix.EPERM || name == "security.capability") {
			return fmt.Errorf("set attribute %s: %w", name, err)
		}
	}
	if h.Typeflag == tar.TypeDir {
		return nil
	}
	return unix.UtimesNanoAt(unix.AT_FDCWD, procPath(f), headerTimes(h), 0)
}

// copySparse copies size bytes to a new file and leaves holes for blocks of zeros: a
// tar of a few kilobytes can contain a file with terabytes of zeros.
func (u *unpacker) copySparse(dst *os.File, src io.Reader, size int64) error {
	zeros, block := &u.zeros, &u.block
	hole := false
	for offset := int64(0); offset < size; {
		b := block[:min(size-offset, int64(len(block)))]
		if _, err := io.ReadFull(src, b); err != nil {
			return err
		}
		hole = bytes.Equal(b, zeros[:len(b)])
		if !hole {
			if _, err := dst.WriteAt(b, offset); err != nil {
				return err
			}
		}
		offset += int64(len(b))
	}
	if !hole {
		return nil
	}
	return dst.Truncate(size)
}
