package shim

import (
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
)

// A run's status file is replaced atomically. Each new version is written to status.next, whose
// blocks are allocated at spawn, and the two names are then exchanged, so an update never needs
// free disk space. The first status has nothing to be exchanged with, so a second file is
// created after it. That file stays until the run directory is removed, because freeing blocks
// can wait for the disk, and the shim could start nothing in the meantime.
const (
	statusPreallocSize = 8192 // preallocated bytes; more than the longest status
	nextName           = "/status.next"
)

// runPath returns the NUL-terminated path of a file in a run directory, built in buffer i (0 or
// 1).
func (s *shim) runPath(i int, dir, name string) []byte {
	b := append(s.pathBuf[i][:0], dir...)
	b = append(b, name...)
	return append(b, 0)
}

// reserveStatus creates status.next and allocates its blocks.
func (s *shim) reserveStatus(r *run) error {
	fd, err := sys.OpenatZ(unix.AT_FDCWD, s.runPath(0, r.dir, nextName), syscall.O_WRONLY|syscall.O_CREAT|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return sys.NewPathError("create", r.dir+nextName, err)
	}
	defer sys.Close(fd)
	_, err = sys.IgnoringEINTR(func() (int, error) { return 0, unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, 0, statusPreallocSize) })
	if err == syscall.EOPNOTSUPP || err == syscall.ENOSYS {
		var zeros [statusPreallocSize]byte
		err = sys.WriteFull(fd, zeros[:])
	}
	if err != nil {
		return sys.NewPathError("preallocate", r.dir+nextName, err)
	}
	return nil
}

// writeStatus replaces a run's status file. last is true if no further version will follow.
// Errors are only logged, because the run is not to blame and the next version will contain
// everything.
func (s *shim) writeStatus(r *run, last bool) {
	if err := s.replaceStatus(r, last); err != nil {
		logs.PrintError(err.Error())
	}
}

func (s *shim) replaceStatus(r *run, last bool) error {
	r.output.FillStatus(&r.status)
	b := r.status.Append(s.statusBuf[:0])
	for len(b) < r.maxStatusLen { // overwrite the rest of a longer earlier version
		b = append(b, 0)
	}
	r.maxStatusLen = len(b)
	s.statusBuf = b[:0]
	next, name := s.runPath(0, r.dir, nextName), s.runPath(1, r.dir, "/"+protocol.StatusName)
	fd, err := sys.OpenatZ(unix.AT_FDCWD, next, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return sys.NewPathError("open", r.dir+nextName, err)
	}
	err = sys.WriteFull(fd, b)
	sys.Close(fd)
	if err != nil {
		return sys.NewPathError("write", r.dir+nextName, err)
	}
	if sys.RenameatZ(unix.AT_FDCWD, next, name, unix.RENAME_EXCHANGE) == nil {
		return nil
	}
	// This is the first status, or the file system cannot exchange names.
	if err = sys.RenameatZ(unix.AT_FDCWD, next, name, 0); err != nil {
		return sys.NewPathError("rename", r.dir+nextName, err)
	}
	if !last {
		return s.reserveStatus(r)
	}
	return nil
}
