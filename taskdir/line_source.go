package taskdir

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"
	"unicode/utf8"

	"github.com/dewarhq/dewar/task"
)

// lineSource is one stream of a process, across all its runs.
type lineSource struct {
	run     task.RunID // the run being read; Run is -1 before the first
	stream  Stream
	process *logProcess
	log     *logFile // nil if the log does not exist
	allowed *os.File // the file that MayRead last accepted
	undated bool     // this run's shim wrote no time index
	lines   []Line   // read but not yet reported
	drained bool     // no more data for now

	received    int64 // bytes that were read from the log of run
	ignoreDrops bool  // run had dropped output before a part of its log was selected

	raw          []byte    // with Raw, backs the Text of lines
	drainedUntil time.Time // with Raw, a time before which it has no further data

	storage []Line    // backing array of lines
	timed   *TimedLog // the file that was read last, with its index

	resume *Position // where to start in the log of run; nil once that is open
	gap    bool      // resume no longer existed
}

// read buffers as many lines as fit in buf. If final is set, an unterminated last line is
// included. It returns false at the end of the log.
func (s *lineSource) read(o *LinesOptions, buf []byte, final bool) (more bool, err error) {
	l := s.log
	if l.file == nil {
		if err := l.openTail(-1); err != nil || l.file == nil {
			return false, err
		}
	}
	if o.Raw {
		return s.readRaw()
	}
	n, err := l.file.ReadAt(buf, l.off)
	if err != nil && err != io.EOF {
		return false, fmt.Errorf("read the log: %w", err)
	}
	if n == 0 {
		return l.advance()
	}
	end := bytes.LastIndexByte(buf[:n], '\n') + 1
	if end == 0 {
		info, err := l.file.Stat()
		if err != nil {
			return false, fmt.Errorf("read the log: %w", err)
		}
		if n < len(buf) && !final && l.isNth(info, 0) { // the rest of the line has not been written yet
			return false, nil
		}
		if added, _ := l.file.ReadAt(buf[n:], l.off+int64(n)); added > 0 { // it was written just now
			return true, nil
		}
		end = n
		if n == len(buf) {
			end -= partialRuneLen(buf)
		}
	}
	if o.MayRead != nil && s.allowed != l.file {
		if info, err := l.file.Stat(); err != nil || !o.MayRead(info) {
			return false, fmt.Errorf("read the %s of %s: %w", s.stream, s.run, fs.ErrPermission)
		}
		s.allowed = l.file
	}
	if o.blockSize > 0 && o.blockSize < end {
		_, end = linesAround(buf[:end], o.blockSize, 0, 0)
	}
	return true, s.bufferLines(buf[:end], o.required)
}

// partialRuneLen returns the length of the incomplete UTF-8 sequence at the end of b, or 0.
func partialRuneLen(b []byte) int {
	for n := 1; n < utf8.UTFMax && n <= len(b); n++ {
		if tail := b[len(b)-n:]; !utf8.FullRune(tail) {
			return n
		}
	}
	return 0
}

// bufferLines buffers the lines in text, which starts at the current offset. If required is not
// nil, it may skip lines without it.
func (s *lineSource) bufferLines(text []byte, required *literal) error {
	start := s.log.off
	s.log.off += int64(len(text))
	s.received += int64(len(text))
	if start == 0 && s.timed != nil {
		s.timed.window = nil // the file may have been truncated
	}
	lines := s.storage[:0]
	if required == nil {
		lines = appendLines(lines, Line{RunID: s.run, Stream: s.stream, Offset: start}, text)
	} else {
		for begin, end := range required.candidates(text) {
			lines = appendLines(lines, Line{RunID: s.run, Stream: s.stream, Offset: start + int64(begin)}, text[begin:end])
		}
	}
	s.storage, s.lines = lines, lines
	if len(lines) == 0 {
		return nil
	}
	if err := s.openIndex(); err != nil {
		return err
	}
	if s.undated && s.timed.index == nil {
		for i := range lines {
			lines[i].Undated = true
		}
	}
	return s.timed.setInodeAndTimes(lines)
}

// openIndex sets timed for the current file. A missing index may have been created since the last
// call.
func (s *lineSource) openIndex() error {
	if s.timed != nil && s.timed.File == s.log.file && s.timed.index != nil {
		return nil
	}
	if err := s.closeIndex(); err != nil {
		return err
	}
	var err error
	s.timed, err = s.log.withTimestamps()
	return err
}

func (s *lineSource) closeIndex() error {
	if s.timed == nil {
		return nil
	}
	err := s.timed.closeIndex()
	s.timed = nil
	return err
}

// closeLog closes the current log.
func (s *lineSource) closeLog() error {
	if s.log == nil {
		return nil
	}
	err := errors.Join(s.closeIndex(), s.log.close())
	s.log = nil
	return err
}
