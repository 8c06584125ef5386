package shim

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// A run's status is replaced as a whole, by rename. The next version is written to
// status.next, which exists with its blocks from the spawn on. At every change the two
// names are exchanged, so that a change never needs free space on the disk. The first
// status has nothing to be exchanged with, so after it a second file is made. That file
// stays until the run's directory is removed: freeing blocks can wait for the disk, and the
// shim would start nothing meanwhile.
const (
	statusRoom = 8192 // size of the allocated blocks in bytes; the longest status is shorter
	nextName   = "/status.next"
)

// path returns the NUL-terminated name of a file in a run's directory. It uses the i-th of
// two buffers.
func (s *shim) path(i int, dir, name string) []byte {
	b := append(s.pathBuf[i][:0], dir...)
	b = append(b, name...)
	return append(b, 0)
}

// reserve makes status.next and allocates its blocks.
func (s *shim) reserve(r *run) error {
	fd, err := openatZ(unix.AT_FDCWD, s.path(0, r.dir, nextName), syscall.O_WRONLY|syscall.O_CREAT|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return &PathError{"make", r.dir + nextName, err}
	}
	defer closeFd(fd)
	_, err = again(func() (int, error) { return 0, unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, 0, statusRoom) })
	if err == syscall.EOPNOTSUPP || err == syscall.ENOSYS {
		var zeros [statusRoom]byte
		err = writeFull(fd, zeros[:])
	}
	if err != nil {
		return &PathError{"set aside room for", r.dir + nextName, err}
	}
	return nil
}

// writeStatus replaces the status of a run. last says that no further version will follow.
// An error is only reported, because the run is not at fault, and the next version will
// contain everything.
func (s *shim) writeStatus(r *run, last bool) {
	if err := s.replaceStatus(r, last); err != nil {
		complain(err.Error())
	}
}

func (s *shim) replaceStatus(r *run, last bool) error {
	b := r.st.Append(s.statusBuf[:0])
	for len(b) < r.pad { // overwrite the rest of a longer earlier version
		b = append(b, 0)
	}
	r.pad = len(b)
	s.statusBuf = b[:0]
	next, name := s.path(0, r.dir, nextName), s.path(1, r.dir, "/"+StatusName)
	fd, err := openatZ(unix.AT_FDCWD, next, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return &PathError{"open", r.dir + nextName, err}
	}
	err = writeFull(fd, b)
	closeFd(fd)
	if err != nil {
		return &PathError{"write", r.dir + nextName, err}
	}
	if renameatZ(unix.AT_FDCWD, next, name, unix.RENAME_EXCHANGE) == nil {
		return nil
	}
	// This is the first status, or the file system cannot exchange names.
	if err = renameatZ(unix.AT_FDCWD, next, name, 0); err != nil {
		return &PathError{"rename into place", r.dir + nextName, err}
	}
	if !last {
		return s.reserve(r)
	}
	return nil
}
