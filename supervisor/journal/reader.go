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

// ErrReplaced says that the file of a Reader is no longer the journal: it was compacted,
// set aside or removed, or the Reader had read a record of a failed append that was then
// truncated. The caller has to start again with NewReader.
var ErrReplaced = errors.New("the journal was replaced")

// Reader reads a journal without a lock, also while it is being written. One goroutine at a
// time may use it.
type Reader struct {
	path string
	file *os.File
	src  io.ReaderAt // file, limited to mostRead bytes
	scan scanner
	tail int64
}

// NewReader opens the journal at path for reading, from its beginning.
func NewReader(path string) (*Reader, error) {
	f, err := safefile.Open(filepath.Dir(path), path)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	r := &Reader{path: path, file: f, src: bounded{f}}
	r.scan.src = r.src
	r.scan.mem = make([]byte, 8<<10) // small, because the observer reads thousands of journals; it grows for a long record
	if info, err := f.Stat(); err != nil || info.Size() > mostRead {
		return nil, errors.Join(fmt.Errorf("open journal %s: %w", path, cmp.Or(err, errTooLong)), f.Close())
	}
	return r, nil
}

// mostRead is the largest journal that a Reader reads, in bytes. A journal that is
// compacted in time is far smaller. Without this limit a reader would be busy for ever with
// a file that a user has made very long, with holes perhaps longer than the disk.
const mostRead = 256 << 20

var errTooLong = fmt.Errorf("it has more than %d bytes, which no journal of ours has", mostRead)

// bounded returns errTooLong for reads beyond mostRead.
type bounded struct{ io.ReaderAt }

func (b bounded) ReadAt(to []byte, off int64) (int, error) {
	if off > mostRead {
		return 0, errTooLong
	}
	return b.ReaderAt.ReadAt(to, off)
}

// Next returns the next payload, valid until the next call. The error is
//
//	io.EOF       if there is no further record yet; the next call looks again.
//	             Bytes at the end that are no valid record, because it is still
//	             being written or was torn, are ignored; see Tail.
//	ErrReplaced  if the journal is another file by now. It comes only after
//	             every record of this one.
//	*Damaged     if the journal is damaged. The next call looks again.
func (r *Reader) Next() ([]byte, error) {
	r.tail = 0
	payload, err := r.scan.next()
	if err == nil {
		return payload, nil
	}
	r.scan.forget()
	var f *invalidRecord
	if err != io.EOF && !errors.As(err, &f) {
		return nil, fmt.Errorf("read journal: %w", err)
	}
	if err := r.current(); err != nil {
		return nil, err
	}
	if f == nil {
		return nil, io.EOF
	}
	if err := r.judge(f); err != errMended {
		return nil, err
	}
	return r.Next()
}

// Read passes the present payloads of the journal at path to each, oldest first. each must
// not keep the slice. The error is that of each, NewReader or Next.
func Read(path string, each func(payload []byte) error) error {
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
			err = each(payload)
		}
		if err != nil {
			return err
		}
	}
}

// current returns ErrReplaced if the file is no longer the one at path, or is shorter than
// what was read of it. It sets tail to the number of unread bytes.
func (r *Reader) current() error {
	mine, err := r.file.Stat()
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	there, err := os.Lstat(r.path)
	if errors.Is(err, os.ErrNotExist) {
		return ErrReplaced
	}
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	if !os.SameFile(mine, there) || mine.Size() < r.scan.off {
		return ErrReplaced
	}
	r.tail = mine.Size() - r.scan.off
	return nil
}

// judge returns io.EOF for a torn tail, ErrReplaced or errMended if the file has changed
// meanwhile, and otherwise a *Damaged. Before it reports damage it reads the file again
// from the beginning: the writer may just have truncated a failed append and written
// another in its place.
func (r *Reader) judge(f *invalidRecord) error {
	at := r.scan.off
	reason, err := damage(r.src, at, f)
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	if reason == "" && at == 0 && !f.short {
		zero, err := allZero(r.src, 0)
		if err != nil {
			return fmt.Errorf("read journal: %w", err)
		}
		if !zero {
			reason = f.reason + ", and it is the first"
		}
	}
	if reason == "" {
		return io.EOF
	}
	again := scanner{src: r.src}
	for err == nil && again.off < at {
		_, err = again.next()
	}
	if again.off != at {
		return ErrReplaced
	}
	if _, err = again.next(); err == nil || err == io.EOF {
		return errMended
	}
	return &Damaged{Path: r.path, Offset: at, Reason: reason}
}

// errMended says that a second look found no damage.
var errMended = errors.New("mended")

// Tail returns, after Next returned io.EOF, how many bytes behind the last payload are no
// valid record: a record that is being written, or a torn tail.
func (r *Reader) Tail() int64 { return r.tail }

// NoValidRecord says, after Next returned io.EOF, that the file is not empty but has no valid
// record. Open calls such a file damaged, unless its first record is just being written.
func (r *Reader) NoValidRecord() bool {
	if r.scan.off > 0 || r.tail == 0 {
		return false
	}
	zero, err := allZero(r.src, 0)
	return err == nil && !zero
}

// Offset returns the offset at which the next record begins or will begin.
func (r *Reader) Offset() int64 { return r.scan.off }

// SkipTo continues at an offset that Offset has returned for the same file.
func (r *Reader) SkipTo(offset int64) {
	r.scan.forget()
	r.scan.off = offset
}

// Close closes the file.
func (r *Reader) Close() error {
	if err := r.file.Close(); err != nil {
		return fmt.Errorf("close journal: %w", err)
	}
	return nil
}
