package taskdir

import (
	"fmt"
	"io"
	"time"

	"github.com/dewarhq/dewar/internal/sys"
)

// This file implements LinesOptions.Raw.

// rawBlockSize is the maximum length of the Text of a raw Line.
const rawBlockSize = 256 << 10

// readRaw is like read, but buffers one Line with the next bytes that have the same timestamp. Text aliases
// the buffer: a copy for each block would make "dewar simplerun" spend most of its time collecting garbage.
func (s *lineSource) readRaw() (more bool, err error) {
	if s.raw == nil {
		s.raw = make([]byte, rawBlockSize)
	}
	start := s.log.off
	n, err := s.log.file.ReadAt(s.raw, start)
	if err != nil && err != io.EOF {
		return false, fmt.Errorf("read the log: %w", err)
	}
	if n == 0 {
		return s.log.advance()
	}
	if err := s.openIndex(); err != nil {
		return false, err
	}
	if start == 0 {
		s.timed.window = nil // the file may have been truncated
	}
	s.storage = append(s.storage[:0], Line{RunID: s.run, Stream: s.stream, Offset: start})
	if err := s.timed.setInodeAndTimes(s.storage); err != nil {
		return false, err
	}
	if next := s.timed.windowAfter(start); next < len(s.timed.window) {
		n = min(n, int(s.timed.window[next].offset-start))
	}
	s.lines = s.storage
	s.lines[0].Text = sys.UnsafeString(s.raw[:n])
	s.log.off += int64(n)
	s.received += int64(n)
	return true, nil
}

// reviveSources makes the sources that were drained before t eligible for another read, and reports whether
// there were any. Otherwise, a slow caller would get no stderr until it had caught up with a busy stdout.
func (m *lineMerger) reviveSources(t time.Time) (revived bool) {
	for _, s := range m.sources {
		if s.drained && s.drainedUntil.Before(t) {
			s.drained = false
			s.drainedUntil = t
			revived = true
		}
	}
	return revived
}
