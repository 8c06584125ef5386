package taskdir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/shim/protocol"
)

// logFile reads a log across rotations.
type logFile struct {
	dir    *os.File
	stream Stream
	file   *os.File // nil until the file exists
	off    int64

	openDir func() (*os.File, error) // opens dir by its path; nil if it is never opened again
	watch   int                      // inotify watch of dir, or 0
	emptied bool                     // dir had no entries when it was last listed, and may have been deleted

	identified *os.File // the file that id belongs to
	id         uint64   // see Position.File
}

// openTail opens the log, which may have several files, at the given number of lines from its
// end. If lines is negative, it opens the oldest file at its start. A missing log is not an
// error.
func (l *logFile) openTail(lines int) error {
	if lines < 0 {
		return l.openOldest()
	}
	f, err := safefile.OpenIn(l.dir, string(l.stream))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	l.file = f
	for n := 1; ; n++ {
		l.off, lines, err = lastLinesOffset(l.file, lines)
		if err != nil || lines == 0 {
			return err
		}
		older, err := safefile.OpenIn(l.dir, rotatedName(l.stream, n))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := l.switchTo(older); err != nil {
			return err
		}
	}
}

// openOldest opens the oldest file of the log, if there is any.
func (l *logFile) openOldest() error {
	const maxAttempts = 20 // the files may be renamed concurrently
	opened := -1
	for range maxAttempts {
		numbers, err := l.numbers()
		if err != nil || len(numbers) == 0 {
			return err
		}
		oldest := slices.Max(numbers)
		if l.file != nil {
			if info, err := l.file.Stat(); err != nil || opened == oldest && l.isNth(info, oldest) {
				return err
			}
			_ = l.file.Close() // read-only
		}
		// The next attempt checks that no rotation has given this name to a newer file.
		opened = oldest
		l.file, err = safefile.OpenIn(l.dir, rotatedName(l.stream, oldest))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// copyTo writes all new data to w: the rest of the current file and, if that was rotated, all
// newer files.
func (l *logFile) copyTo(w io.Writer) error {
	for {
		if l.file == nil {
			if err := l.openTail(-1); err != nil || l.file == nil {
				return err
			}
		}
		n, err := io.Copy(w, io.NewSectionReader(l.file, l.off, 1<<62-l.off))
		l.off += n
		if err != nil {
			return fmt.Errorf("copy the log: %w", err)
		}
		more, err := l.advance()
		if err != nil || !more {
			return err
		}
	}
}

// advance is called at the end of the current file. It opens the next file if the current one
// was rotated, and rewinds it if it was truncated. more reports whether there is more to read.
func (l *logFile) advance() (more bool, err error) {
	current, err := l.file.Stat()
	if err != nil {
		return false, fmt.Errorf("read the log: %w", err)
	}
	if current.Size() < l.off {
		l.off = 0
		return true, nil
	}
	if current.Size() > l.off {
		return true, nil
	}
	newer, err := l.openSuccessor(current)
	if err != nil || newer == nil {
		return false, err
	}
	// The file was complete before the newer one was created, but may have grown since the Stat
	// above, so check again.
	current, err = l.file.Stat()
	if err == nil && current.Size() > l.off {
		return true, newer.Close()
	}
	if err := errors.Join(err, l.switchTo(newer)); err != nil {
		return true, err
	}
	return true, l.skipCopyOf(current)
}

// skipCopyOf moves to the end of the current file if trimming has made it from the previous one.
func (l *logFile) skipCopyOf(previous os.FileInfo) error {
	info, err := l.file.Stat()
	if err != nil || !info.ModTime().Equal(previous.ModTime()) {
		return err
	}
	head := make([]byte, len(protocol.TrimNote))
	_, _ = l.file.ReadAt(head, 0) // the next read reports an error
	if string(head) == protocol.TrimNote {
		l.off = info.Size()
	}
	return nil
}

// openSuccessor opens the file that follows current. It returns nil if current is the newest,
// or is being renamed, which triggers another event.
func (l *logFile) openSuccessor(current os.FileInfo) (*os.File, error) {
	const maxAttempts = 20 // the files may be renamed concurrently
	for range maxAttempts {
		numbers, err := l.numbers()
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(numbers, func(n int) bool { return l.isNth(current, n) })
		if i >= 0 {
			newer, stable, err := l.openNewer(current, numbers[i])
			if stable || err != nil {
				return newer, err
			}
			continue
		}
		current, err = l.file.Stat()
		if err != nil {
			return nil, fmt.Errorf("read the log: %w", err)
		}
		if linkCount(current) == 0 && len(numbers) > 0 { // after a rotation all others are newer, but not after a user's rm
			f, err := safefile.OpenIn(l.dir, rotatedName(l.stream, l.oldestSince(numbers, current.ModTime())))
			if !errors.Is(err, fs.ErrNotExist) {
				return f, err
			}
		}
	}
	// The user has moved the file elsewhere.
	f, err := safefile.OpenIn(l.dir, string(l.stream))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return f, err
}

// openNewer opens the next newer file after current, which has number n. If stable is false, a
// rotation has interfered, and the caller must try again.
//
// A rotation adds 1 to the number of each file, oldest first, so a gap moves down through the
// numbers. The file that was opened is the right one if current has not moved, and no file has
// moved into a gap that the search had already passed.
func (l *logFile) openNewer(current os.FileInfo, n int) (newer *os.File, stable bool, err error) {
	lastTried := n
	for lastTried > 0 && newer == nil {
		lastTried--
		newer, err = safefile.OpenIn(l.dir, rotatedName(l.stream, lastTried))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, false, err
		}
	}
	stable = l.isNth(current, n)
	for gap := lastTried + 1; gap < n; gap++ {
		_, err := l.stat(gap)
		stable = stable && errors.Is(err, unix.ENOENT)
	}
	if !stable && newer != nil {
		return nil, false, newer.Close()
	}
	return newer, stable, nil
}

// isNth reports whether current is the nth file of the log.
func (l *logFile) isNth(current os.FileInfo, n int) bool {
	nth, err := l.stat(n)
	st := current.Sys().(*syscall.Stat_t)
	return err == nil && nth.Dev == st.Dev && nth.Ino == st.Ino
}

func (l *logFile) stat(n int) (st unix.Stat_t, err error) {
	err = unix.Fstatat(int(l.dir.Fd()), rotatedName(l.stream, n), &st, unix.AT_SYMLINK_NOFOLLOW)
	return st, err
}

// numbers returns the numbers of the log's files in ascending order; 0 is the newest. There are
// none if the run has been pruned since its directory was opened.
func (l *logFile) numbers() ([]int, error) {
	names, err := l.listDir()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list rotated logs: %w", err)
	}
	var numbers []int
	for _, name := range names {
		if name == string(l.stream) {
			numbers = append(numbers, 0)
		}
		if after, ok := strings.CutPrefix(name, string(l.stream)+"."); ok {
			if n, err := strconv.Atoi(after); err == nil && n > 0 && rotatedName(l.stream, n) == name {
				numbers = append(numbers, n)
			}
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}

// listDir returns the entries of the log's directory. If that was deleted, it continues in the one that
// the shim has created since.
func (l *logFile) listDir() ([]string, error) {
	names, err := safefile.Names(l.dir)
	isEmpty := len(names) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist))
	if isEmpty && l.openDir != nil {
		var current *os.File
		if current, err = l.openDir(); err == nil {
			_ = l.dir.Close() // read-only
			l.dir = current
			names, err = safefile.Names(l.dir)
		}
	}
	l.emptied = len(names) == 0
	return names, err
}

// oldestSince returns the highest of numbers whose file was not last written before t, or 0.
func (l *logFile) oldestSince(numbers []int, t time.Time) int {
	for _, n := range slices.Backward(numbers) {
		if st, err := l.stat(n); err != nil || st.Mtim.Nano() >= t.UnixNano() {
			return n
		}
	}
	return 0
}

// linkCount returns the number of hard links to a file.
func linkCount(info os.FileInfo) uint64 { return uint64(info.Sys().(*syscall.Stat_t).Nlink) }

// switchTo closes the current file and continues with f.
func (l *logFile) switchTo(f *os.File) error {
	old := l.file
	l.file, l.off = f, 0
	return old.Close()
}

func (l *logFile) close() error {
	err := l.dir.Close()
	if l.file != nil {
		err = errors.Join(err, l.file.Close())
	}
	return err
}

func rotatedName(s Stream, n int) string {
	if n == 0 {
		return string(s)
	}
	return string(s) + "." + strconv.Itoa(n)
}

// openSince opens the oldest log file that has data written at or after t.
func (l *logFile) openSince(t time.Time) error {
	if err := l.openTail(-1); err != nil || t.IsZero() {
		return err
	}
	for l.file != nil {
		timed, err := l.withTimestamps()
		if err != nil {
			return err
		}
		l.off, err = timed.Since(t)
		info, statErr := l.file.Stat()
		err = errors.Join(err, statErr, timed.closeIndex())
		if err != nil || l.off < info.Size() {
			return err
		}
		if more, err := l.advance(); err != nil || !more {
			return err
		}
	}
	return nil
}
