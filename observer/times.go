package observer

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"sort"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// DatedLog is one file of a log, with the times at which its parts were written. They are the times
// at which the shim received the bytes from the process, accurate to a millisecond if lines are
// infrequent, and to a tenth of a second at worst.
//
// The times are stored in an index beside the file (shim.TimesRecord). A log without an index was
// written at a single time, that of its last change; or by a shim of an older version, and then
// that is the latest possible time.
type DatedLog struct {
	*os.File
	index   *os.File // nil: there is none
	records int      // number of records in the index
}

// OpenDated opens the nth file of a run's log, as OpenLog does; 0 is the newest.
func OpenDated(dir task.Dir, id task.RunID, s Stream, n int) (*DatedLog, error) {
	d, err := safefile.OpenDir(string(dir), dir.Logs(id))
	if err != nil {
		return nil, err
	}
	l := logFile{dir: d, stream: s}
	if l.file, err = safefile.OpenIn(d, numbered(s, n)); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	log, err := l.dated()
	if err != nil {
		return nil, errors.Join(err, l.close())
	}
	return log, d.Close()
}

// dated returns the current file with its index. Rotation renames the two one after the other, so
// dated checks that they belong together. A file that was deleted or moved elsewhere has no index.
func (l *logFile) dated() (*DatedLog, error) {
	const looks = 20 // attempts, as the files may be renamed meanwhile
	for range looks {
		mine, err := l.file.Stat()
		if err != nil {
			return nil, fmt.Errorf("read the log: %w", err)
		}
		numbers, err := l.numbers()
		if err != nil {
			return nil, err
		}
		at := slices.IndexFunc(numbers, func(n int) bool { return l.is(mine, n) })
		if at < 0 {
			continue
		}
		d := &DatedLog{File: l.file}
		d.index, err = safefile.OpenIn(l.dir, shim.TimesName(numbered(l.stream, numbers[at])))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if l.is(mine, numbers[at]) {
			return d, nil
		}
		if err := d.closeIndex(); err != nil {
			return nil, err
		}
	}
	return &DatedLog{File: l.file}, nil
}

// Close closes the log and its index.
func (d *DatedLog) Close() error { return errors.Join(d.File.Close(), d.closeIndex()) }

func (d *DatedLog) closeIndex() error {
	if d.index == nil {
		return nil
	}
	return d.index.Close()
}

// At returns the time at which the byte at an offset was written.
func (d *DatedLog) At(offset int64) (time.Time, error) {
	after, err := d.after(offset)
	if err != nil || after == 0 {
		info, statErr := d.Stat()
		if err = errors.Join(err, statErr); err != nil {
			return time.Time{}, fmt.Errorf("read when the log was written: %w", err)
		}
		return info.ModTime(), nil
	}
	at, _, err := d.record(after - 1)
	return at, err
}

// after returns the number of the first record that begins after an offset.
func (d *DatedLog) after(offset int64) (int, error) {
	return d.search(func(_ time.Time, off int64) bool { return off > offset })
}

// date sets the times of lines, which are in order, with one search in the index. Lines of its last record
// keep theirs: the shim writes to the index after the log, so a later record may be missing.
func (d *DatedLog) date(lines []Line) error {
	if len(lines) == 0 || d.index == nil {
		return nil
	}
	after, err := d.after(lines[0].Offset)
	if err != nil {
		return err
	}
	first := max(0, after-1)
	end := min(d.records, after+1+int(lines[len(lines)-1].Offset-lines[0].Offset)) // a valid index has no more records than bytes
	records := bufio.NewReader(io.NewSectionReader(d.index, int64(first)*shim.TimesRecord, int64(d.records-first)*shim.TimesRecord))
	var b [shim.TimesRecord]byte
	for i, at := first, lines[0].At; i < end && len(lines) > 0; i++ {
		if _, err := io.ReadFull(records, b[:]); err != nil {
			return fmt.Errorf("read when the log was written: %w", err)
		}
		ms, begins := shim.ReadTime(b)
		for ; len(lines) > 0 && lines[0].Offset < begins; lines = lines[1:] {
			lines[0].At = at
		}
		at = time.UnixMilli(ms)
	}
	return nil
}

// Since returns the offset of the first byte that was written at time t or later, or the log's
// length if there is none.
func (d *DatedLog) Since(t time.Time) (int64, error) {
	t = t.Truncate(time.Millisecond) // the resolution of the index
	first, err := d.search(func(at time.Time, _ int64) bool { return !at.Before(t) })
	if err != nil {
		return 0, err
	}
	if first < d.records {
		_, off, err := d.record(first)
		return off, err
	}
	info, err := d.Stat()
	if err != nil {
		return 0, fmt.Errorf("read when the log was written: %w", err)
	}
	if d.records == 0 && !info.ModTime().Before(t) {
		return 0, nil
	}
	return info.Size(), nil
}

// search finds the first record for which is returns true; it must then be true for all later ones.
func (d *DatedLog) search(is func(at time.Time, offset int64) bool) (int, error) {
	if d.index == nil {
		return 0, nil
	}
	info, err := d.index.Stat()
	if err != nil {
		return 0, fmt.Errorf("read when the log was written: %w", err)
	}
	d.records = int(info.Size() / shim.TimesRecord)
	found := sort.Search(d.records, func(i int) bool {
		at, off, readErr := d.record(i)
		err = errors.Join(err, readErr)
		return readErr != nil || is(at, off)
	})
	return found, err
}

// record reads the ith record of the index.
func (d *DatedLog) record(i int) (at time.Time, offset int64, err error) {
	var b [shim.TimesRecord]byte
	if _, err := d.index.ReadAt(b[:], int64(i)*shim.TimesRecord); err != nil {
		return time.Time{}, 0, fmt.Errorf("read when the log was written: %w", err)
	}
	ms, offset := shim.ReadTime(b)
	return time.UnixMilli(ms), offset, nil
}
