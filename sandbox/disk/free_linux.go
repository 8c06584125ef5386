package disk

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Space is the capacity of a file system.
type Space struct {
	Total       int64 // bytes
	Free        int64 // bytes that an ordinary user can write
	FreeForRoot int64 // also the reserved bytes

	Inodes     int64 // 0: the file system does not limit them
	FreeInodes int64
}

// ReadSpace returns the capacity of the file system that contains path.
func ReadSpace(path string) (Space, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return Space{}, fmt.Errorf("get the free space of %s: %w", path, err)
	}
	return SpaceOf(&s), nil
}

// SpaceOf converts a result of statfs(2). Its unit is Frsize. Bsize is the preferred size of a
// transfer, which can be much larger on network and FUSE file systems.
func SpaceOf(s *unix.Statfs_t) Space {
	return Space{
		Total:       int64(s.Blocks) * s.Frsize,
		Free:        int64(s.Bavail) * s.Frsize,
		FreeForRoot: int64(s.Bfree) * s.Frsize,
		Inodes:      int64(s.Files),
		FreeInodes:  int64(s.Ffree),
	}
}

// HasInodes reports whether another file can be created.
func (s Space) HasInodes() bool { return s.Inodes == 0 || s.FreeInodes != 0 }

// minFreeBytes is the free space required to start a run: enough for a spec, a status and two
// log files on any file system.
const minFreeBytes = 256 << 10

// HasSpace reports whether a task directory has enough free space to start another run. If root
// is set, blocks reserved for root count as free.
func HasSpace(dir string, root bool) (bool, error) {
	s, err := ReadSpace(dir)
	free := s.Free
	if root {
		free = s.FreeForRoot
	}
	return free >= minFreeBytes && s.HasInodes(), err
}

// ProbeFull reports whether the caller lacks the space to start a run in dir, by writing an unnamed file
// there. Unlike HasSpace, it notices an exceeded quota, and the up to 16 MB that ext4 reports as free
// although not even root can use them. It returns false if the write fails for another reason.
func ProbeFull(dir string) bool {
	f, err := os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o600)
	if err != nil {
		return IsFull(err)
	}
	defer f.Close()
	_, err = f.Write(make([]byte, minFreeBytes))
	return IsFull(err)
}

// IsFull reports whether err means that the disk is full or the user's quota is exceeded.
func IsFull(err error) bool {
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}

// IsReadOnly reports whether the file system of dir is read-only for all processes, as after an I/O
// error. It ignores a read-only mount of a writable file system, which is how a hardened service sees
// most of the host; statfs(2) cannot tell the two apart. It returns false if the mount is not found.
func IsReadOnly(dir string) bool {
	mount, err := findMount(dir)
	return err == nil && mount.readOnly
}
