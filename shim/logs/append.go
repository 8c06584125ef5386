package logs

import (
	"syscall"

	"github.com/dewarhq/dewar/internal/sys"
)

// splice(2) rejects files opened with O_APPEND, so the shim tracks the end of each log itself.
// It checks the file size before every write, because a user may have truncated the file to
// free disk space, or written to it.

// spliceToLog moves up to n bytes from the pipe to the log file without copying them through
// user space, and returns the number moved.
func (st *Stream) spliceToLog(n int) (int, error) {
	if err := st.refreshSize(); err != nil {
		return 0, err
	}
	off := st.size
	n, err := st.splice(off, n)
	if err == syscall.EINVAL {
		st.noSplice = true
	}
	if n > 0 {
		st.recordWrite(off, n)
		st.growPipe(n)
	}
	return max(n, 0), err
}

// appendToLog appends b, or a prefix of it, to the log file. If consumed is false, b is a copy
// of the first bytes in the pipe, and appendToLog also removes them from the pipe.
func (st *Stream) appendToLog(b []byte, consumed bool) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	if consumed {
		return st.writeToLog(b)
	}
	n, err := st.spliceToLog(len(b))
	if err == syscall.EINVAL {
		n, err = st.writeToLog(b)
		if err == nil {
			st.discard(b[:n])
		}
		return n, err
	}
	if n == 0 && (err == nil || err == syscall.EAGAIN) { // another reader has consumed the bytes
		return len(b), nil
	}
	return n, err
}

// writeToLog appends b to the log file.
func (st *Stream) writeToLog(b []byte) (int, error) {
	if err := st.refreshSize(); err != nil {
		return 0, err
	}
	off := st.size
	n, err := sys.IgnoringEINTR(func() (int, error) { return syscall.Pwrite(st.file, b, off) })
	if n > 0 {
		st.recordWrite(off, n)
	}
	return n, err
}

// refreshSize updates size from the log file and detects truncation.
func (st *Stream) refreshSize() error {
	var info syscall.Stat_t
	if err := syscall.Fstat(st.file, &info); err != nil {
		return err
	}
	if info.Size < st.size {
		st.resetAfterTruncate()
	}
	st.size = info.Size
	return nil
}

// resetAfterTruncate resets the cached state of a log file that was truncated.
func (st *Stream) resetAfterTruncate() {
	st.size, st.tailedSize, st.lastByte = 0, 0, 0
	st.index.truncate()
}

// recordWrite records that n bytes were written at off.
func (st *Stream) recordWrite(off int64, n int) {
	st.logged += int64(n)
	end := off + int64(n)
	if st.lastByte != 0 && st.byteAt(off-1) == 0 && st.byteAt(0) == 0 {
		off, end = 0, st.closeHole(off, end)
	}
	st.size, st.lastByte = end, st.byteAt(end-1)
	st.index.record(st, off)
}

// closeHole repairs a log that was truncated while the shim was writing the range from off to
// end. The written bytes then follow a hole, so closeHole moves them to the start of the file.
// It returns the new size.
func (st *Stream) closeHole(off, end int64) int64 {
	st.resetAfterTruncate()
	for off < end && st.byteAt(off) == 0 {
		off++
	}
	var buf [4096]byte
	dst := int64(0)
	for off < end {
		n, err := syscall.Pread(st.file, buf[:min(int64(len(buf)), end-off)], off)
		if err == nil && n > 0 {
			n, err = syscall.Pwrite(st.file, buf[:n], dst)
		}
		if err != nil {
			return end // leave the file as it is
		}
		if n == 0 {
			dst = 0 // truncated again
			break
		}
		off, dst = off+int64(n), dst+int64(n)
	}
	if syscall.Ftruncate(st.file, dst) != nil {
		return end
	}
	// A truncation during the move leaves another hole, and has discarded these bytes anyway.
	if dst > 0 && st.byteAt(0) == 0 && syscall.Ftruncate(st.file, 0) == nil {
		return 0
	}
	return dst
}

// byteAt returns one byte of the log file, 0 if it cannot be read.
func (st *Stream) byteAt(off int64) byte {
	var b [1]byte
	_, _ = syscall.Pread(st.file, b[:], off)
	return b[0]
}

// atLineStart reports whether the log file ends with a complete line. It is false for an
// empty file.
func (st *Stream) atLineStart() bool { return st.size > 0 && st.lastByte == '\n' }
