package journal

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/disk"
)

// preallocSize is the number of extra bytes allocated in advance.
const preallocSize = 16 << 10

// ensureReserve ensures that n more bytes fit before the reserve, and that the spare is large
// enough, or returns ErrFull.
func (j *Journal) ensureReserve(n int64) error {
	if !j.isReserved() {
		return nil
	}
	if j.size+n+j.reserve > j.allocated && j.allocate(n+preallocSize) != nil {
		if err := j.allocate(n); err != nil {
			return err
		}
	}
	if j.size < j.spareUntil {
		return nil
	}
	return j.allocateSpare()
}

// isReserved reports whether the journal is meant to have a reserve, and the file system can
// provide one.
func (j *Journal) isReserved() bool { return j.reserve >= 0 && j.reserveErr == nil }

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
	err := fallocate(j.file, j.size, n)
	switch {
	case err == nil:
		j.allocated = max(j.allocated, j.size+n)
		return nil
	case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.ENOSYS):
		j.reserveErr = fmt.Errorf("reserve space for journal %s: %w", j.path, err)
		return nil
	}
	return j.wrapError("allocate space for", err)
}

// fallocate allocates the blocks of a range without changing the size of the file.
func fallocate(f *os.File, offset, length int64) error {
	for {
		err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, offset, length)
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// HasSpace tries to reallocate the reserve and the spare. It reports whether both are complete and
// the reserve has space before it, so that Ordinary appends can succeed.
func (j *Journal) HasSpace() (bool, error) {
	if err := j.retryTruncate(); err != nil {
		return false, err
	}
	if !j.isReserved() {
		return j.hasFreeBlocks()
	}
	err := j.allocate(preallocSize)
	if err == nil {
		err = j.allocateSpare()
	}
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

// Release frees the spare, and the blocks allocated after the last record. A later append in
// Ordinary space allocates both again.
func (j *Journal) Release() error {
	j.spareUntil = 0
	if err := RemoveSpare(j.path); err != nil {
		return err
	}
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
