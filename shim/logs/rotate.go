package logs

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
)

// Rotate rotates the log of a stream after its current line, or at once if that is urgent and the line
// has not ended since an earlier call. It reports whether the log is open.
func (o *Output) Rotate(stream string, urgent bool) bool {
	st := &o.Streams[0]
	if stream != st.name {
		st = &o.Streams[1]
	}
	if stream != st.name || st.file < 0 {
		return false
	}
	overdue := urgent && st.rotateDue
	st.rotateDue = true
	if overdue || st.atLineStart() {
		st.rotate(o)
	}
	return true
}

// closeLog closes the log file and its index.
func (st *Stream) closeLog(o *Output) {
	if st == o.Stderr() {
		st.syncTail()
	}
	st.rotateDue = false
	st.index.reset()
	closeAndReset(&st.file)
}

// rotate renames the full log to name.1, name.1 to name.2 and so on, each with its timestamp
// index, and starts a new log. Files that a user has put under these names are replaced. A
// non-empty directory cannot be replaced; in that case the full log is deleted, because it must
// not exceed its size limit.
func (st *Stream) rotate(o *Output) {
	last := o.Config.backups
	if st.rotateDue { // the supervisor decides what to keep
		last = max(last, 1)
	}
	st.closeLog(o)
	for n := last; n > 0; n-- {
		// Remove the index first: a log without an index is valid, but a log with another log's
		// index is not.
		st.unlink(kindIndex, n)
		err := st.shiftBackup(kindLog, n)
		if err == nil {
			_ = st.shiftBackup(kindIndex, n) // it may have no index
		} else if err != syscall.ENOENT && n == 1 {
			st.discardLog(err)
		}
	}
	if last == 0 {
		st.unlink(kindIndex, 0)
		if err := st.unlink(kindLog, 0); err != nil && err != syscall.ENOENT {
			st.dropErr = err
		}
	}
	// On failure, the next write retries.
	_ = st.reopen(o)
}

// discardLog deletes a full log that could not be renamed.
func (st *Stream) discardLog(cause error) {
	st.countDropped(int(st.size), cause)
	st.unlink(kindIndex, 0)
	if err := st.unlink(kindLog, 0); err != nil && err != syscall.ENOENT {
		st.dropErr = err
	}
}

// logKind distinguishes a log file from its timestamp index.
type logKind bool

const (
	kindLog   logKind = false
	kindIndex logKind = true
)

// shiftBackup renames log or index n-1 to n.
func (st *Stream) shiftBackup(kind logKind, n int) error {
	var fromBuf, toBuf [40]byte
	from, to := st.fileName(fromBuf[:0], kind, n-1), st.fileName(toBuf[:0], kind, n)
	err := sys.RenameatZ(st.dir, from, to, 0)
	if err == syscall.EISDIR || err == syscall.ENOTEMPTY || err == syscall.ENOTDIR {
		if sys.UnlinkatZ(st.dir, to, unix.AT_REMOVEDIR) == nil {
			err = sys.RenameatZ(st.dir, from, to, 0)
		}
	}
	return err
}

func (st *Stream) unlink(kind logKind, n int) error {
	var scratch [40]byte
	return sys.UnlinkatZ(st.dir, st.fileName(scratch[:0], kind, n), 0)
}

// fileName returns the NUL-terminated name of log or index n, where 0 is the current one.
func (st *Stream) fileName(buf []byte, kind logKind, n int) []byte {
	if kind == kindIndex {
		buf = append(buf, '.')
	}
	buf = append(buf, st.name...)
	if n > 0 {
		buf = append(buf, '.')
		buf = sys.AppendDecimal(buf, n)
	}
	if kind == kindIndex {
		buf = append(buf, ".times"...)
	}
	return append(buf, 0)
}

// reopen creates a new log file.
func (st *Stream) reopen(o *Output) error {
	fd, err := createLog(st.dir, o.Config.Dir, st.name, o.Config.UID, o.Config.GID)
	if errors.Is(err, syscall.ENOENT) && st.restoreDir(o) {
		fd, err = createLog(st.dir, o.Config.Dir, st.name, o.Config.UID, o.Config.GID)
	}
	if err != nil {
		return err
	}
	st.file = fd
	st.size = 0
	st.tailedSize = 0
	st.lastByte = 0
	return nil
}
