package journal

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/disk"
)

// preallocSize is the number of extra bytes allocated in advance.
const preallocSize = 64 << 10

// ensureReserve ensures that n more bytes fit before the reserve, or returns ErrFull.
func (j *Journal) ensureReserve(n int64) error {
	if j.reserve < 0 || j.reserveErr != nil || j.size+n+j.reserve <= j.allocated {
		return nil
	}
	if j.allocate(n+preallocSize) == nil {
		return nil
	}
	return j.allocate(n)
}

// tryReserve allocates the reserve if there is space. Lack of space is not an error here;
// Append and HasSpace report it.
func (j *Journal) tryReserve() error {
	if err := j.ensureReserve(0); err != nil && !errors.Is(err, ErrFull) {
		return err
	}
	return nil
}

// allocate allocates blocks for n more bytes plus the reserve.
func (j *Journal) allocate(n int64) error {
	n += j.reserve
	err := unix.Fallocate(int(j.file.Fd()), unix.FALLOC_FL_KEEP_SIZE, j.size, n)
	for errors.Is(err, unix.EINTR) {
		err = unix.Fallocate(int(j.file.Fd()), unix.FALLOC_FL_KEEP_SIZE, j.size, n)
	}
	switch {
	case err == nil:
		j.allocated = j.size + n
		return nil
	case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.ENOSYS):
		j.reserveErr = fmt.Errorf("reserve space for journal %s: %w", j.path, err)
		return nil
	}
	return j.wrapError("allocate space for", err)
}

// HasSpace tries to reallocate the reserve. It reports whether the reserve is complete and has
// space before it, so that Ordinary appends can succeed.
func (j *Journal) HasSpace() (bool, error) {
	if err := j.retryTruncate(); err != nil {
		return false, err
	}
	if j.reserve < 0 || j.reserveErr != nil {
		return j.hasFreeBlocks()
	}
	err := j.allocate(preallocSize)
	if errors.Is(err, ErrFull) {
		return false, nil
	}
	return err == nil, err
}

// hasFreeBlocks checks the file system's free space. It is used when no reserve can be
// allocated.
func (j *Journal) hasFreeBlocks() (bool, error) {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(j.file.Fd()), &fs); err != nil {
		return false, fmt.Errorf("read the free space for journal: %w", err)
	}
	return disk.SpaceOf(&fs).Free >= max(j.reserve, 0)+preallocSize, nil
}

// Release frees the blocks allocated after the last record. A later append allocates a new
// reserve.
func (j *Journal) Release() error {
	end := j.allocated
	j.torn = true // on most file systems truncating frees the blocks
	if err := j.file.Truncate(j.size); err != nil {
		return fmt.Errorf("release the reserved space of journal: %w", err)
	}
	j.torn = false
	j.allocated = 0
	if end <= j.size {
		return nil
	}
	// tmpfs keeps the blocks until a hole is punched.
	err := unix.Fallocate(int(j.file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, j.size, end-j.size)
	if err != nil && !errors.Is(err, unix.EOPNOTSUPP) {
		return fmt.Errorf("release the reserved space of journal: %w", err)
	}
	return nil
}
