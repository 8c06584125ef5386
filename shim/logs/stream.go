package logs

import (
	"bytes"

	"github.com/dewarhq/dewar/internal/sys"
)

// Stream is the stdout or stderr of a run.
type Stream struct {
	name            string
	ReadEnd         int   // read end of the pipe; -1 after EOF
	WriteEnd        int   // write end of the pipe, until the run is forked
	dir             int   // directory of the log file; -1 if there is no log file
	file            int   // the log file, -1 while it cannot be opened
	size            int64 // of the log file, when it was last checked
	lastByte        byte  // the last byte of the log file
	uid             int   // owner of the log file
	gid             int
	pipeGrown       bool      // the pipe was found full and has been enlarged
	rotateDue       bool      // rotate after the current line
	nextNameCheck   int64     // boot time; see needsRestore
	restoreDue      bool      // the stream is paused, and the next transfer restores its log
	noSplice        bool      // splice is unavailable, so bytes are copied through user space
	logged          int64     // bytes written to the log, in all its files
	dropped         int64     // bytes that could not be written to the log
	consoleDropped  int64     // bytes that could not be written to the console
	unreportedDrops int64     // dropped bytes that the log does not mention yet
	dropErr         error     // the last error that caused bytes to be dropped
	tail            ring      // for stderr: output that is no longer in the log file, or never was
	tailedSize      int64     // how much of the log file has been copied to tail
	index           timeIndex // the log file's timestamp index
}

func newStream(name string) Stream {
	return Stream{name: name, ReadEnd: -1, WriteEnd: -1, dir: -1, file: -1, index: timeIndex{fd: -1}}
}

// spliceLimit returns how many bytes may go to the log file without being inspected. It is 0 if
// they have another destination too, or if the file may get close to its size limit.
func (st *Stream) spliceLimit(o *Output, maxBytes int) int {
	if !o.Config.file || o.Config.console || st.file < 0 || st.noSplice || st.unreportedDrops > 0 || st.rotateDue {
		return 0
	}
	if o.Config.limit > 0 {
		maxBytes = min(maxBytes, st.buffered())
		if int64(maxBytes) > o.Config.limit-lineReserve(o.Config.limit)-st.size {
			return 0
		}
	}
	return maxBytes
}

// lineReserve returns the space at the end of a log file in which no unfinished line may start.
// Buffered output arrives in blocks, so the rest of such a line might not fit.
func lineReserve(limit int64) int64 { return min(limit/16, 64<<10) }

// write appends b to the log file and rotates the file at its size limit: after the last
// complete line, or exactly at the limit if b has no newline before it. If consumed is false, b
// is a copy of the first bytes in the pipe.
func (st *Stream) write(o *Output, b []byte, consumed bool) {
	for len(b) > 0 {
		if st.file < 0 {
			if err := st.reopen(o); err != nil {
				st.dropBytes(o, b, consumed, err)
				return
			}
		}
		chunk, full := b, false
		limit := o.Config.limit
		left := limit - st.size - int64(len(b))
		if limit > 0 && (left < 0 || (left < lineReserve(limit) && b[len(b)-1] != '\n')) {
			chunk, full = b[:min(int64(len(b)), max(0, limit-st.size))], true
			if i := bytes.LastIndexByte(chunk, '\n'); i >= 0 {
				chunk = chunk[:i+1]
			} else if st.atLineStart() {
				chunk = nil
			} else {
				full = left < 0
			}
		}
		if st.rotateDue {
			if i := bytes.IndexByte(chunk, '\n'); i >= 0 {
				chunk, full = chunk[:i+1], true
			}
		}
		n, err := st.appendToLog(chunk, consumed)
		if err != nil {
			st.dropBytes(o, b, consumed, err)
			return
		}
		b = b[n:]
		if full && n == len(chunk) {
			st.rotate(o)
		}
	}
}

// dropBytes counts bytes that cannot be written and removes them from the pipe.
func (st *Stream) dropBytes(o *Output, b []byte, consumed bool, err error) {
	st.countDropped(len(b), err)
	st.addToTail(o, b)
	if !consumed {
		st.discard(b)
	}
}

func (st *Stream) countDropped(n int, err error) {
	st.dropped += int64(n)
	st.unreportedDrops += int64(n)
	st.dropErr = err
}

// reportDropped writes a note about dropped bytes to the log once writes succeed again.
func (st *Stream) reportDropped(o *Output) {
	if st.unreportedDrops == 0 || !o.Config.file {
		return
	}
	lost := st.unreportedDrops
	b := append([]byte(nil), "\n[dewar: "...)
	b = sys.AppendDecimal(b, int(lost))
	b = append(b, " bytes of this log could not be written: "...)
	b = append(b, st.dropErr.Error()...)
	b = append(b, "]\n"...)
	dropped := st.dropped
	st.unreportedDrops = 0
	st.write(o, b, true)
	if st.dropped > dropped { // still no space; the note itself does not count as dropped
		st.dropped, st.unreportedDrops = dropped, lost
	}
}
