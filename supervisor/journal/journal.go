package journal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/dewarhq/dewar/internal/safefile"
)

// Space specifies whether an append may use the reserve.
type Space int

const (
	Ordinary Space = iota // keeps the whole reserve free
	Reserve               // may use the reserve
)

// DefaultReserve is the default for Options.Reserve, in bytes.
const DefaultReserve = 64 << 10

// Options configures a journal. The zero value is valid.
type Options struct {
	Sync    bool  // fsync every append before it returns
	Reserve int64 // bytes reserved for appends in Reserve space; DefaultReserve if 0, none if negative

	// Snapshot returns payloads that can replace all records so far. If it is set, the journal has
	// a spare file that is large enough for them and the reserve; see Recycle. While it returns an
	// error, the spare holds only the reserve.
	Snapshot func() ([][]byte, error)

	// Crash, if not nil, is called after each step of Compact and Recycle. It is for tests.
	Crash func(step string)
}

// ErrFull indicates that an append or compaction failed because of a full disk, a quota or the
// file size limit. The journal is unchanged.
var ErrFull = errors.New("no space left")

// CorruptError reports that a journal is invalid from Offset onward and that Open cannot repair
// it. The caller must set the file aside.
type CorruptError struct {
	Path   string
	Offset int64 // where a valid record should begin
	Reason string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("journal %s is damaged at offset %d: %s", e.Path, e.Offset, e.Reason)
}

// Journal is a file open for appending. It is not safe for concurrent use.
type Journal struct {
	path    string
	file    *os.File
	sync    bool
	size    int64
	records int
	frames  []byte // buffer reused between appends
	torn    bool   // a failed append may have left bytes after size that are not yet truncated
	cut     *Cut

	reserve    int64
	allocated  int64 // end of the allocated blocks; 0 if unknown
	reserveErr error // set if the file system cannot reserve space

	snapshot   func() ([][]byte, error) // nil if the journal has no spare
	spareUntil int64                    // size at which the spare must be checked against a new snapshot
	recycledAt int64                    // size after the last Recycle; 0 if there was none since Open or Compact

	crash func(step string)
}

// Open opens the journal at path for appending, creating it if necessary. It calls fn, if not
// nil, with each payload, oldest first; fn must not retain the slice. A torn tail is truncated;
// see Cut. If the file is corrupt, Open returns a *CorruptError after passing the valid records
// that precede the corruption. An error from fn is returned wrapped. In both cases the file is
// unchanged. Open does not follow links and accepts only regular files.
func Open(path string, o Options, fn func(payload []byte) error) (*Journal, error) {
	j := &Journal{path: path, sync: o.Sync, reserve: o.Reserve, snapshot: o.Snapshot, crash: o.Crash}
	if o.Reserve == 0 {
		j.reserve = DefaultReserve
	}
	if err := os.Remove(j.newPath()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("clean up after an interrupted compaction: %w", err)
	}
	_, err := os.Lstat(path)
	created := errors.Is(err, os.ErrNotExist)
	if j.file, err = openRegular(path, os.O_RDWR|os.O_CREATE); err != nil {
		return nil, err
	}
	if err = j.replay(fn); err == nil && created && j.sync {
		err = safefile.SyncDir(filepath.Dir(j.path))
	}
	if err == nil {
		err = j.tryReserve()
	}
	if err != nil {
		return nil, errors.Join(err, j.file.Close())
	}
	return j, nil
}

// openRegular opens a regular file, without following links or blocking on a named pipe.
func openRegular(path string, flag int) (*os.File, error) {
	f, err := os.OpenFile(path, flag|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o640)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = errors.New("not a regular file")
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open journal %s: %w", path, err), f.Close())
	}
	return f, nil
}

// Append appends one record per payload. On success, all are written, and durable if
// Options.Sync is set; on error, none is. It returns ErrFull if they do not fit in space.
func (j *Journal) Append(space Space, payloads ...[]byte) error {
	if err := j.retryTruncate(); err != nil {
		return err
	}
	j.frames = j.frames[:0]
	if cap(j.frames) > bufferSize {
		j.frames = nil
	}
	frames, err := appendFrames(j.frames, payloads)
	if err != nil || len(frames) == 0 {
		return err
	}
	j.frames = frames
	if space == Ordinary {
		if err := j.ensureReserve(int64(len(frames))); err != nil {
			return err
		}
	}
	if _, err := j.file.WriteAt(frames, j.size); err != nil {
		return errors.Join(j.wrapError("append to", err), j.undoAppend())
	}
	if j.sync {
		if err := j.file.Sync(); err != nil {
			return errors.Join(j.wrapError("sync", err), j.undoAppend())
		}
	}
	j.size += int64(len(frames))
	j.records += len(payloads)
	return nil
}

// Sync makes the journal and all records that were appended so far durable.
func (j *Journal) Sync() error {
	if j.sync {
		return nil
	}
	if err := j.file.Sync(); err != nil {
		return j.wrapError("sync", err)
	}
	return safefile.SyncDir(filepath.Dir(j.path))
}

// appendFrames appends the framed payloads to dst. It returns an error if a payload has an
// invalid size.
func appendFrames(dst []byte, payloads [][]byte) ([]byte, error) {
	for _, p := range payloads {
		if len(p) == 0 || len(p) > MaxPayload {
			return nil, fmt.Errorf("invalid journal record length %d: expected 1 to %d bytes", len(p), MaxPayload)
		}
		dst = appendFrame(dst, p)
	}
	return dst, nil
}

// wrapError annotates err with the operation, and with ErrFull if space ran out.
func (j *Journal) wrapError(op string, err error) error {
	if isFull(err) {
		return fmt.Errorf("%s journal: %w: %w", op, ErrFull, err)
	}
	return fmt.Errorf("%s journal: %w", op, err)
}

func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EFBIG)
}

// undoAppend truncates any bytes that a failed append left after the last record.
func (j *Journal) undoAppend() error {
	j.torn = true
	return j.retryTruncate()
}

// retryTruncate completes an outstanding truncation from undoAppend.
func (j *Journal) retryTruncate() error {
	if !j.torn {
		return nil
	}
	if err := j.file.Truncate(j.size); err != nil {
		return fmt.Errorf("undo a failed append to journal: %w", err)
	}
	j.torn = false
	j.allocated = 0 // truncating frees the reserve
	return j.tryReserve()
}

func (j *Journal) newPath() string { return j.path + ".new" }

// Size returns the size of the journal's records, in bytes.
func (j *Journal) Size() int64 { return j.size }

// Records returns the number of records in the journal.
func (j *Journal) Records() int { return j.records }

// Close closes the file. The reserve and the spare are kept for the next Open.
func (j *Journal) Close() error {
	if err := j.file.Close(); err != nil {
		return fmt.Errorf("close journal: %w", err)
	}
	return nil
}
