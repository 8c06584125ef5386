package taskdir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"sort"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/shim/protocol"
)

// TimedLog is a log file with write timestamps. A timestamp is the time at which the shim
// received the bytes from the process. It is accurate to a millisecond for infrequent lines,
// and to 100ms at worst.
//
// Timestamps are stored in an index next to the file (protocol.TimesRecord). A log without an index
// was either written all at once, at its modification time, or written by an older shim, in
// which case the modification time is an upper bound.
type TimedLog struct {
	*os.File
	index   *os.File // nil if there is no index
	records int      // number of records in the index

	// window holds consecutive records for setTimes. Searching the index for each block of the
	// log would take a third of the time of "dewar logs --grep".
	window []timeRecord
}

// timeRecord records that the bytes from offset on were written at a time.
type timeRecord struct {
	at     time.Time
	offset int64
}

// windowRecords is the maximum length of TimedLog.window.
const windowRecords = 128

// withTimestamps returns the current file with its index. Rotation renames the two separately, so
// the index is accepted only if the file has the same number before and after the index is opened.
// A file that was deleted or moved elsewhere has no index.
func (l *logFile) withTimestamps() (*TimedLog, error) {
	const maxAttempts = 20 // the files may be renamed concurrently
	for range maxAttempts {
		current, err := l.file.Stat()
		if err != nil {
			return nil, fmt.Errorf("read the log: %w", err)
		}
		numbers, err := l.numbers()
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(numbers, func(n int) bool { return l.isNth(current, n) })
		if i < 0 {
			continue
		}
		timed := &TimedLog{File: l.file}
		timed.index, err = safefile.OpenIn(l.dir, protocol.TimesName(rotatedName(l.stream, numbers[i])))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if l.isNth(current, numbers[i]) {
			return timed, nil
		}
		if err := timed.closeIndex(); err != nil {
			return nil, err
		}
	}
	return &TimedLog{File: l.file}, nil
}

// Close closes the log and its index.
func (l *TimedLog) Close() error { return errors.Join(l.File.Close(), l.closeIndex()) }

func (l *TimedLog) closeIndex() error {
	if l.index == nil {
		return nil
	}
	return l.index.Close()
}

// At returns the time at which the byte at offset was written.
func (l *TimedLog) At(offset int64) (time.Time, error) {
	after, err := l.recordAfter(offset)
	if err != nil || after == 0 {
		info, statErr := l.Stat()
		err = errors.Join(err, statErr)
		if err != nil {
			return time.Time{}, fmt.Errorf("read log timestamps: %w", err)
		}
		return info.ModTime(), nil
	}
	at, _, err := l.record(after - 1)
	return at, err
}

// recordAfter returns the number of the first index record that starts after offset.
func (l *TimedLog) recordAfter(offset int64) (int, error) {
	return l.search(func(_ time.Time, off int64) bool { return off > offset })
}

// setTimes sets the timestamps of lines, which must be in order. Lines in the last record keep a later
// timestamp: the shim writes the index after the log, so a later record may be missing.
func (l *TimedLog) setTimes(lines []Line) error {
	for len(lines) > 0 && l.index != nil {
		offset := lines[0].Offset
		next := l.windowAfter(offset)
		if next == 0 || next == len(l.window) {
			if err := l.loadWindow(offset); err != nil {
				return err
			}
			next = l.windowAfter(offset)
		}
		if next == len(l.window) {
			if next > 0 {
				advanceTimes(lines, l.window[next-1].at)
			}
			return nil
		}
		for ; len(lines) > 0 && lines[0].Offset < l.window[next].offset; lines = lines[1:] {
			if next > 0 { // otherwise the line precedes the first record
				lines[0].At = l.window[next-1].at
			}
		}
	}
	return nil
}

// advanceTimes ensures that no line is older than its record. The kernel takes a file's modification time
// from a clock that lags by several milliseconds, which can date a line before the signal that caused it.
func advanceTimes(lines []Line, recorded time.Time) {
	for i := range lines {
		if lines[i].At.Before(recorded) {
			lines[i].At = recorded
		}
	}
}

// windowAfter returns the index in window of the first record that starts after offset.
func (l *TimedLog) windowAfter(offset int64) int {
	return sort.Search(len(l.window), func(i int) bool { return l.window[i].offset > offset })
}

// loadWindow fills window, starting with the record that contains offset.
func (l *TimedLog) loadWindow(offset int64) error {
	after, err := l.recordAfter(offset)
	if err != nil {
		return err
	}
	var buf [windowRecords * protocol.TimesRecordSize]byte
	n, err := l.index.ReadAt(buf[:], int64(max(0, after-1))*protocol.TimesRecordSize)
	if err != nil && err != io.EOF {
		return fmt.Errorf("read log timestamps: %w", err)
	}
	l.window = l.window[:0]
	for record := range slices.Chunk(buf[:n-n%protocol.TimesRecordSize], protocol.TimesRecordSize) {
		ms, offset := protocol.ReadTime([protocol.TimesRecordSize]byte(record))
		l.window = append(l.window, timeRecord{time.UnixMilli(ms), offset})
	}
	return nil
}

// Since returns the offset of the first byte written at or after t, or the size of the log if
// there is none.
func (l *TimedLog) Since(t time.Time) (int64, error) {
	t = t.Truncate(time.Millisecond) // the resolution of the index
	first, err := l.search(func(at time.Time, _ int64) bool { return !at.Before(t) })
	if err != nil {
		return 0, err
	}
	if first < l.records {
		_, off, err := l.record(first)
		return off, err
	}
	info, err := l.Stat()
	if err != nil {
		return 0, fmt.Errorf("read log timestamps: %w", err)
	}
	if l.records == 0 && !info.ModTime().Before(t) {
		return 0, nil
	}
	return info.Size(), nil
}

// search returns the first record that satisfies pred, which must also hold for all later
// records.
func (l *TimedLog) search(pred func(at time.Time, offset int64) bool) (int, error) {
	if l.index == nil {
		return 0, nil
	}
	info, err := l.index.Stat()
	if err != nil {
		return 0, fmt.Errorf("read log timestamps: %w", err)
	}
	l.records = int(info.Size() / protocol.TimesRecordSize)
	found := sort.Search(l.records, func(i int) bool {
		at, off, readErr := l.record(i)
		err = errors.Join(err, readErr)
		return readErr != nil || pred(at, off)
	})
	return found, err
}

// record reads the ith record of the index.
func (l *TimedLog) record(i int) (at time.Time, offset int64, err error) {
	var b [protocol.TimesRecordSize]byte
	if _, err := l.index.ReadAt(b[:], int64(i)*protocol.TimesRecordSize); err != nil {
		return time.Time{}, 0, fmt.Errorf("read log timestamps: %w", err)
	}
	ms, offset := protocol.ReadTime(b)
	return time.UnixMilli(ms), offset, nil
}
