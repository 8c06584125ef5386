package journal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
)

// MinRecycleBytes is how much a journal must grow between two calls of Recycle, each of which
// syncs twice. The reserve must hold that much, in addition to the largest append and to
// everything that the snapshot can gain while the disk is full.
const MinRecycleBytes = 8 << 10

func sparePath(path string) string { return path + ".next" }

// RemoveSpare removes the spare of the journal at path, if it has one.
func RemoveSpare(path string) error {
	if err := os.Remove(sparePath(path)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("release the spare of journal: %w", err)
	}
	return nil
}

// allocateSpare creates or enlarges the spare, if the journal is meant to have one.
func (j *Journal) allocateSpare() error {
	if j.snapshot == nil || !j.isReserved() {
		return nil
	}
	var size int64
	if payloads, err := j.snapshot(); err == nil { // see Options.Snapshot
		for _, p := range payloads {
			size += FrameSize + int64(len(p))
		}
	}
	spare, err := openRegular(sparePath(j.path), os.O_RDWR|os.O_CREATE)
	if err == nil {
		err = errors.Join(fallocate(spare, 0, size+headroom(size)+j.reserve), spare.Close())
	}
	if err != nil {
		return j.wrapError("allocate the spare of", err)
	}
	j.spareUntil = j.size + headroom(size)
	return nil
}

// headroom returns by how much a journal may grow before its spare is checked again. A snapshot
// grows no faster than its journal. The result grows with the snapshot, so that the time spent on
// measuring snapshots stays proportional to what is appended.
func headroom(snapshotSize int64) int64 { return max(preallocSize, snapshotSize/4) }

// RecycleDue reports whether the journal has grown enough to call Recycle.
func (j *Journal) RecycleDue() bool { return j.size-j.recycledAt >= MinRecycleBytes }

// Recycle is like Compact with the result of Options.Snapshot, but needs no free block or inode:
// it overwrites the spare, and the old journal becomes the next spare. On error, the old journal
// stays in use, unless only the directory sync failed.
//
// Every second call brings an inode back with other content. A Reader notices that by the first
// record, which must therefore differ between snapshots.
func (j *Journal) Recycle() error {
	if j.snapshot == nil {
		return errors.New("recycle journal: it has no spare")
	}
	payloads, err := j.snapshot()
	if err != nil {
		return err
	}
	frames, err := appendFrames(nil, payloads)
	if err != nil {
		return err
	}
	spare, err := openRegular(sparePath(j.path), os.O_RDWR)
	if err != nil {
		return err
	}
	allocated, err := j.overwrite(spare, frames)
	if err == nil {
		err = unix.Renameat2(unix.AT_FDCWD, sparePath(j.path), unix.AT_FDCWD, j.path, unix.RENAME_EXCHANGE)
	}
	if err != nil {
		return errors.Join(j.wrapError("recycle", err), spare.Close())
	}
	j.crashPoint("exchanged")
	old := j.file
	j.file = spare
	j.size = int64(len(frames))
	j.records = len(payloads)
	j.torn = false
	j.allocated = allocated
	j.spareUntil = j.size + headroom(j.size)
	j.recycledAt = j.size
	return errors.Join(safefile.SyncDir(filepath.Dir(j.path)), old.Close())
}

// overwrite makes the spare a durable journal that consists of frames and padding, and returns
// its size. It does not truncate the file, because that would free its blocks.
func (j *Journal) overwrite(spare *os.File, frames []byte) (int64, error) {
	info, err := spare.Stat()
	if err != nil {
		return 0, err
	}
	size := int64(len(frames))
	if _, err := spare.WriteAt(frames, 0); err != nil {
		return 0, err
	}
	j.crashPoint("overwritten")
	if _, err := writeZeros(spare, size, info.Size()); err != nil { // erases the old records
		return 0, err
	}
	// How many blocks the file owns beyond its size is known only by writing to them.
	end, err := writeZeros(spare, max(size, info.Size()), size+headroom(size)+j.reserve)
	if err != nil && !isFull(err) {
		return 0, err
	}
	j.crashPoint("padded")
	if err := spare.Sync(); err != nil {
		return 0, err
	}
	j.crashPoint("synced the spare")
	return end, nil
}

// writeZeros fills a range of f with zeros, and returns how far it got. It writes one block at a
// time, because a write may fail as a whole if a part of it needs a new block.
func writeZeros(f *os.File, start, end int64) (int64, error) {
	var zeros [4 << 10]byte
	const blockSize = int64(len(zeros))
	offset := start
	for offset < end {
		n := min(blockSize-offset%blockSize, end-offset)
		if _, err := f.WriteAt(zeros[:n], offset); err != nil {
			return offset, err
		}
		offset += n
	}
	return offset, nil
}
