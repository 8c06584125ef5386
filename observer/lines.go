package observer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// Line is one line of a log.
type Line struct {
	task.RunID
	Stream  Stream
	At      time.Time // when it was written, as exactly as DatedLog says
	Undated bool      // the log has no times, because a shim of an older version wrote it; At is that of its last line
	Inode   uint64    // of the log's file, which stays the same when the log is rotated …
	Offset  int64     // … and where in it the line begins
	Text    string    // without the end of the line
}

// LinesOptions select what Lines reports. The zero value selects all logs of a task.
type LinesOptions struct {
	Processes []string  // none: all
	Streams   []Stream  // none: both
	Since     time.Time // leave out earlier lines
	Follow    bool      // go on until the task is over
	Match     func(Line) bool
	Last      *int // of the lines that there are, report only so many; nil: all

	// Hint is an ASCII text that all lines have which Match accepts, in upper or lower case. Parts of
	// logs without it are skipped, which is much faster.
	Hint string
	// MayRead, unless nil, is asked about each file. If it refuses, the error is fs.ErrPermission.
	MayRead func(fs.FileInfo) bool
}

// Lines calls each with the lines of a task's logs, in the order in which they were written, whatever
// process, run and stream they are of. With Follow it continues until no process will run again. It
// also ends when ctx ends, with its cause.
func Lines(ctx context.Context, dir task.Dir, o LinesOptions, each func(Line) error) error {
	var f *following
	var err error
	if o.Follow {
		f, err = startFollowing(dir)
	} else if err = exists(dir); err == nil { // instances of inotify are few, and slow to close
		f = &following{fold: newFold(dir)}
	}
	if err != nil {
		return err
	}
	l := &lines{following: f, LinesOptions: o, each: each}
	if err = l.begin(); err == nil {
		err = l.run(ctx)
	}
	for _, s := range l.sources {
		err = errors.Join(err, s.leave())
	}
	return errors.Join(err, f.close())
}

// lines is the state of a Lines.
type lines struct {
	*following
	LinesOptions
	each    func(Line) error
	sources []*source
	begun   bool // what there was at the beginning has been reported
	buf     [64 << 10]byte
}

// source is one stream of a process, over all its runs.
type source struct {
	at      task.RunID // the run whose log is being read; -1 before the first
	stream  Stream
	process *logProcess
	log     *logFile // nil: it does not exist
	allowed *os.File // the file that MayRead has accepted last
	undated bool     // the shim of this run wrote no index of times
	lines   []Line   // read, and not yet reported
	dry     bool     // there is no more at present
}

func (l *lines) begin() error {
	if l.launch == nil {
		return fmt.Errorf("the processes of the task are not known: %w", l.why)
	}
	for _, name := range l.Processes {
		if err := l.kept(name); err != nil {
			return err
		}
	}
	if len(l.Streams) == 0 {
		l.Streams = []Stream{Stdout, Stderr}
	}
	for i := range l.launch.Task.Processes {
		name := l.launch.Task.Processes[i].Name
		if len(l.Processes) > 0 && !slices.Contains(l.Processes, name) {
			continue
		}
		for _, stream := range l.Streams {
			l.sources = append(l.sources, &source{at: task.RunID{Process: name, Run: -1}, stream: stream})
		}
	}
	return nil
}

func (l *lines) run(ctx context.Context) error {
	for ; ; l.begun = true {
		// Read the journal first and then the logs, as Tail does.
		l.gather()
		l.news = nil
		over := true
		for _, s := range l.sources {
			var err error
			if s.process, err = l.logProcess(s.at.Process); err != nil {
				return err
			}
			s.dry = false
			over = over && s.process.final
		}
		if err := l.report(ctx); err != nil || over || !l.Follow {
			return err
		}
		if err := l.hearMore(ctx, "std"); err != nil {
			return err
		}
	}
}

// report reports the lines that there are, the earliest first.
func (l *lines) report(ctx context.Context) error {
	var last []Line
	for {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		var next *source
		for _, s := range l.sources {
			if err := l.fill(ctx, s); err != nil {
				return err
			}
			if len(s.lines) > 0 && (next == nil || s.lines[0].At.Before(next.lines[0].At)) {
				next = s
			}
		}
		if next == nil {
			break
		}
		line := next.lines[0]
		next.lines = next.lines[1:]
		switch {
		case line.At.Before(l.Since) || l.Match != nil && !l.Match(line):
		case !l.begun && l.Last != nil:
			if last = append(last, line); len(last) > *l.Last {
				last = last[1:]
			}
		default:
			if err := l.each(line); err != nil {
				return err
			}
		}
	}
	for _, line := range last {
		if err := l.each(line); err != nil {
			return err
		}
	}
	return nil
}

// fill reads lines of a source, unless it has some, and goes on to the next run at the end of one.
func (l *lines) fill(ctx context.Context, s *source) error {
	for len(s.lines) == 0 && !s.dry {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if s.log == nil && s.at.Run >= 0 {
			if err := l.enter(s); err != nil {
				return err
			}
		}
		if s.log != nil {
			more, err := s.read(&l.LinesOptions, l.buf[:], !l.Follow || s.process.ended(s.at.Run))
			if err != nil {
				return err
			}
			if more {
				continue
			}
		}
		next := s.process.after(s.at.Run)
		if next == nil || s.at.Run >= 0 && !s.process.ended(s.at.Run) {
			s.dry = true
			return nil
		}
		if err := s.leave(); err != nil {
			return err
		}
		s.at = *next
	}
	return nil
}

// enter opens the log of a run, if it exists, where the selected time begins.
func (l *lines) enter(s *source) error {
	d, err := safefile.OpenDir(string(l.dir), l.dir.Logs(s.at))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	s.log = &logFile{dir: d, stream: s.stream}
	if l.Follow { // the watch ends with the directory
		if _, err := l.watch.Add(fmt.Sprintf("/proc/self/fd/%d", d.Fd()), logEvents|unix.IN_ONLYDIR); err != nil {
			return err
		}
	}
	status, err := client.ReadStatus(l.dir, s.at)
	s.undated = err == nil && !status.Times
	if !l.begun && l.Last != nil && l.Match == nil && l.Since.IsZero() {
		if err := s.log.begin(*l.Last); err != nil || s.log.off > 0 {
			return err // there are as many lines in the newest file, so no others are reported
		}
		if f := s.log.file; f != nil {
			_ = f.Close() // it was only read
		}
		s.log.file = nil
	}
	return s.log.beginAt(l.Since)
}

// beginAt opens the oldest file of the log with something that was written at time t or later.
func (l *logFile) beginAt(t time.Time) error {
	if err := l.begin(-1); err != nil || t.IsZero() {
		return err
	}
	for l.file != nil {
		d, err := l.dated()
		if err != nil {
			return err
		}
		l.off, err = d.Since(t)
		info, statErr := l.file.Stat()
		if err = errors.Join(err, statErr, d.closeIndex()); err != nil || l.off < info.Size() {
			return err
		}
		if more, err := l.next(); err != nil || !more {
			return err
		}
	}
	return nil
}

// read takes as many lines from the log as part has room for. final says that an incomplete line
// stays so. The result is false at the end of the log.
func (s *source) read(o *LinesOptions, part []byte, final bool) (more bool, err error) {
	l := s.log
	if l.file == nil {
		if err := l.begin(-1); err != nil || l.file == nil {
			return false, err
		}
	}
	n, err := l.file.ReadAt(part, l.off)
	if err != nil && err != io.EOF {
		return false, fmt.Errorf("read the log: %w", err)
	}
	if n == 0 {
		return l.next()
	}
	whole := bytes.LastIndexByte(part[:n], '\n') + 1
	if whole == 0 {
		info, err := l.file.Stat()
		if err != nil {
			return false, fmt.Errorf("read the log: %w", err)
		}
		if n < len(part) && !final && l.is(info, 0) { // the rest of the line is still to come
			return false, nil
		}
		whole = n
	}
	if o.MayRead != nil && s.allowed != l.file {
		if info, err := l.file.Stat(); err != nil || !o.MayRead(info) {
			return false, fmt.Errorf("read the %s of %s: %w", s.stream, s.at, fs.ErrPermission)
		}
		s.allowed = l.file
	}
	if o.Hint != "" && newLiteral(o.Hint, true).index(part[:whole]) < 0 {
		l.off += int64(whole)
		return true, nil
	}
	return true, s.take(part[:whole])
}

// take adds the lines at the current offset.
func (s *source) take(text []byte) error {
	d, err := s.log.dated()
	if err != nil {
		return err
	}
	first := Line{RunID: s.at, Stream: s.stream, Undated: s.undated && d.index == nil, Offset: s.log.off}
	lines, err := d.lines(first, text)
	s.lines = append(s.lines, lines...)
	s.log.off += int64(len(text))
	return errors.Join(err, d.closeIndex())
}

// leave closes the current log.
func (s *source) leave() error {
	if s.log == nil {
		return nil
	}
	err := s.log.close()
	s.log = nil
	return err
}
