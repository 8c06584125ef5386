package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/internal/safefile"
)

// ErrReplaced indicates that a Reader's file is no longer the journal: it was compacted, set
// aside or removed, or the Reader consumed a record of a failed append that was later
// truncated. The caller must start over with NewReader.
var ErrReplaced = errors.New("the journal was replaced")

// Reader reads a journal without locking, even while it is being written. It is not safe for
// concurrent use.
type Reader struct {
	path string
	file *os.File
	src  io.ReaderAt // file, limited to maxReadSize bytes
	scan scanner
	tail int64
}

// NewReader opens the journal at path for reading, from its beginning.
func NewReader(path string) (*Reader, error) {
	f, err := safefile.Open(filepath.Dir(path), path)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	r := &Reader{path: path, file: f, src: limitedReaderAt{&pinnedFile{file: f}}}
	r.scan.src = r.src
	r.scan.buf = make([]byte, 8<<10) // small, because the observer reads thousands of journals; it grows for a long record
	if info, err := f.Stat(); err != nil || info.Size() > maxReadSize {
		return nil, errors.Join(fmt.Errorf("open journal %s: %w", path, cmp.Or(err, errTooLong)), f.Close())
	}
	return r, nil
}

// maxReadSize is the size in bytes of the largest journal that a Reader accepts. A regularly
// compacted journal is far smaller. The limit prevents a huge, possibly sparse, file from
// occupying a reader indefinitely.
const maxReadSize = 256 << 20

var errTooLong = fmt.Errorf("the file is too large (limit %d bytes)", maxReadSize)

// limitedReaderAt returns errTooLong for reads beyond maxReadSize.
type limitedReaderAt struct{ io.ReaderAt }

func (l limitedReaderAt) ReadAt(p []byte, off int64) (int, error) {
	if off > maxReadSize {
		return 0, errTooLong
	}
	return l.ReaderAt.ReadAt(p, off)
}

// pinnedFile reads one use of a file as a journal. Recycle reuses the file, and always overwrites
// its first record first. ReadAt returns ErrReplaced if that has happened since its first call.
type pinnedFile struct {
	file  *os.File
	first [FrameSize]byte // the length and checksum of the first record; zero until there is one
}

func (f *pinnedFile) ReadAt(p []byte, off int64) (int, error) {
	if f.first == [FrameSize]byte{} {
		f.first = f.readFirstHeader()
	}
	n, err := f.file.ReadAt(p, off)
	if f.first != [FrameSize]byte{} && f.readFirstHeader() != f.first {
		return 0, ErrReplaced
	}
	return n, err
}

// readFirstHeader returns the header of the first record, or zeros if it cannot be read.
func (f *pinnedFile) readFirstHeader() [FrameSize]byte {
	var header [FrameSize]byte
	if _, err := f.file.ReadAt(header[:], 0); err != nil {
		return [FrameSize]byte{}
	}
	return header
}

// Next returns the next payload, which is valid until the next call. The error is
//
//	io.EOF         if there is no further record yet; a later call retries.
//	               Trailing bytes of an incomplete or torn record are
//	               ignored; see Tail.
//	ErrReplaced    if the journal is now a different file. It is returned only
//	               after all records of this one, unless Recycle has
//	               overwritten them.
//	*CorruptError  if the journal is corrupt; a later call retries.
func (r *Reader) Next() ([]byte, error) {
	r.tail = 0
	payload, err := r.scan.next()
	if err == nil {
		return payload, nil
	}
	r.scan.discardBuffer()
	var invalid *invalidRecordError
	if err != io.EOF && !errors.As(err, &invalid) {
		return nil, fmt.Errorf("read journal: %w", err)
	}
	if err := r.checkCurrent(); err != nil {
		// The writer may have appended between the read and the replacement.
		if payload, readErr := r.scan.next(); readErr == nil {
			return payload, nil
		}
		r.scan.discardBuffer()
		return nil, err
	}
	if invalid == nil {
		r.tail = 0 // anything beyond the offset was appended after the read
		return nil, io.EOF
	}
	if err := r.classifyInvalid(invalid); err != errRetry {
		return nil, err
	}
	return r.Next()
}

// Read calls fn with each payload currently in the journal at path, oldest first. fn must not
// retain the slice. Read returns the first error from fn, NewReader or Next.
func Read(path string, fn func(payload []byte) error) error {
	r, err := NewReader(path)
	if err != nil {
		return err
	}
	defer r.Close()
	for {
		payload, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = fn(payload)
		}
		if err != nil {
			return err
		}
	}
}

// checkCurrent returns ErrReplaced if the file is no longer the one at path or is shorter than
// the data already read. It sets tail to the number of unread bytes.
func (r *Reader) checkCurrent() error {
	opened, err := r.file.Stat()
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	onDisk, err := os.Lstat(r.path)
	if errors.Is(err, os.ErrNotExist) {
		return ErrReplaced
	}
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	if !os.SameFile(opened, onDisk) || opened.Size() < r.scan.off {
		return ErrReplaced
	}
	r.tail = opened.Size() - r.scan.off
	return nil
}

// classifyInvalid returns io.EOF for padding or a torn tail, ErrReplaced or errRetry if the file has
// changed, and a *CorruptError otherwise. It rereads the file before reporting corruption,
// because the writer may have just replaced a failed append with another.
func (r *Reader) classifyInvalid(invalid *invalidRecordError) error {
	offset := r.scan.off
	padding, err := allZero(r.src, offset)
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	if padding && !invalid.short {
		r.tail = 0
		return io.EOF
	}
	reason, err := corruptionReason(r.src, offset, invalid)
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	if reason == "" && offset == 0 && !invalid.short {
		reason = invalid.reason + " in the first record"
	}
	if reason == "" {
		return io.EOF
	}
	rescan := scanner{src: r.src}
	for err == nil && rescan.off < offset {
		_, err = rescan.next()
	}
	if rescan.off != offset {
		return ErrReplaced
	}
	if _, err = rescan.next(); err == nil || err == io.EOF {
		return errRetry
	}
	return &CorruptError{Path: r.path, Offset: offset, Reason: reason}
}

// errRetry indicates that rereading found no corruption.
var errRetry = errors.New("record is valid on rereading")

// Tail returns the number of bytes after the last valid record, which belong to an incomplete
// or torn record. Padding does not count. It is valid after Next returns io.EOF.
func (r *Reader) Tail() int64 { return r.tail }

// NoValidRecord reports whether the file is not empty but has no valid record. It is valid
// after Next returns io.EOF. Open treats such a file as corrupt, but its first record may just
// be being written.
func (r *Reader) NoValidRecord() bool {
	if r.scan.off > 0 || r.tail == 0 {
		return false
	}
	zero, err := allZero(r.src, 0)
	return err == nil && !zero
}

// Offset returns the offset of the next record.
func (r *Reader) Offset() int64 { return r.scan.off }

// SkipTo resumes reading at an offset that Offset returned for the same file.
func (r *Reader) SkipTo(offset int64) {
	r.scan.discardBuffer()
	r.scan.off = offset
}

// Close closes the file.
func (r *Reader) Close() error {
	if err := r.file.Close(); err != nil {
		return fmt.Errorf("close journal: %w", err)
	}
	return nil
}
