package taskdir

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// MaxLineSize is the maximum length of a line in bytes. Longer lines are reported in pieces.
const MaxLineSize = 64 << 10

// Line is one line of a log.
type Line struct {
	task.RunID
	Stream  Stream
	At      time.Time // write time; see TimedLog for its precision
	Undated bool      // an older shim wrote the log without timestamps; At is the time of its last line
	Inode   uint64    // identifies the log file across rotations
	Offset  int64     // offset of the line in that file
	Text    string    // without the line terminator; it may share its memory with other lines
	Ending  string    // the line terminator; empty for a piece of a line, or an unterminated one
}

// LinesOptions selects what Lines reports. The zero value selects all logs of a task.
type LinesOptions struct {
	Processes []string  // empty for all
	Streams   []Stream  // empty for both
	Since     time.Time // skip earlier lines
	Until     time.Time // if not zero, stop at the first later line
	Follow    bool      // continue until the task finishes
	Match     func(Line) bool
	Last      *int // report only this many of the existing lines; nil for all
	Width     int  // if positive, Text is truncated to this many bytes after Match, which bounds the memory for Last

	// Raw reports bytes as they arrive, instead of lines. Text then has any part of a log, with its line
	// terminators, and is valid only until the callback returns. With Follow, it continues until the task
	// finishes, for the output of orphans. It excludes Last and MayRead.
	Raw bool
	// OnLoss, if not nil, is called when output of a selected run is found to be lost. With Since, Until or
	// Last, what the shim had dropped before the call is ignored, because its position is unknown.
	OnLoss func(*LossError)
	// FromLaunch means that the caller expects every byte since the task's launch, so that removed logs
	// are lost output too. It requires Follow, OnLoss and Processes.
	FromLaunch bool

	// FollowRestart makes Follow continue when "dewar restart" finishes the task.
	FollowRestart bool
	// Events, if not nil, converts each journal entry to lines that are merged with the logs. Match
	// does not apply to them.
	Events func(machine.Entry) []Line
	// OnIdle, if not nil, is called with Follow before each wait for more output.
	OnIdle func() error
	// MayRead, if not nil, is called for each file. If it returns false, the error is
	// fs.ErrPermission.
	MayRead func(fs.FileInfo) bool

	required  *literal // occurs in every line that Match accepts; see SetSearch
	blockSize int      // if positive, split only about this many bytes into lines at a time
}

// Lines calls fn for each line of a task's logs, merged across processes, runs and streams in
// the order written. With Follow, it continues until no process will run again. When ctx is
// done, it returns the cause.
func Lines(ctx context.Context, dir task.Dir, o LinesOptions, fn func(Line) error) error {
	var f *follower
	var err error
	if o.Follow {
		f, err = newFollower(dir)
	} else { // inotify instances are scarce and slow to close
		err = checkDir(dir)
		if err == nil {
			f = &follower{taskReader: newTaskReader(dir)}
		}
	}
	if err != nil {
		return err
	}
	m := &lineMerger{follower: f, LinesOptions: o, emit: fn, holdPartial: o.Follow}
	m.ignoreEarlierDrops = o.Last != nil || !o.Since.IsZero() || !o.Until.IsZero()
	err = m.initSources()
	if err == nil {
		err = m.run(ctx)
	}
	for _, s := range m.sources {
		m.checkDropped(s)
		if err == nil {
			m.checkReceived(s)
		}
	}
	return errors.Join(err, m.close())
}

// lineMerger holds the state of a call to Lines or ReadChunk.
type lineMerger struct {
	*follower
	LinesOptions
	emit        func(Line) error
	holdPartial bool // wait for the rest of an unterminated line while its run is live
	sources     []*lineSource
	events      lineSource // holds only lines
	caughtUp    bool       // the lines that existed at the start have been reported
	buf         [MaxLineSize]byte

	ignoreEarlierDrops bool // see OnLoss
	lastLoss           LossError
}

func (m *lineMerger) close() error {
	var err error
	for _, s := range m.sources {
		err = errors.Join(err, s.closeLog())
	}
	return errors.Join(err, m.follower.close())
}

func (m *lineMerger) initSources() error {
	if m.launch == nil {
		return m.logsError()
	}
	for _, name := range m.Processes {
		if err := m.checkHasLogs(name); err != nil {
			return err
		}
	}
	if len(m.Streams) == 0 {
		m.Streams = []Stream{Stdout, Stderr}
	}
	for i := range m.launch.Task.Processes {
		name := m.launch.Task.Processes[i].Name
		if len(m.Processes) > 0 && !slices.Contains(m.Processes, name) {
			continue
		}
		for _, stream := range m.Streams {
			m.sources = append(m.sources, &lineSource{run: task.RunID{Process: name, Run: -1}, stream: stream})
		}
	}
	return nil
}

func (m *lineMerger) run(ctx context.Context) error {
	for ; ; m.caughtUp = true {
		done, err := m.refresh()
		if err != nil {
			return err
		}
		if err := m.report(ctx); err != nil || done || !m.Follow {
			return err
		}
		if m.OnIdle != nil {
			if err := m.OnIdle(); err != nil {
				return err
			}
		}
		if err := m.waitForLogs(ctx, "std", slices.ContainsFunc(m.sources, m.lacksLogDir)); err != nil {
			return err
		}
	}
}

// watchesLog reports whether the directory of a source's log must be watched. With Raw, the watch goes
// as soon as the process has finished, because closing an inotify instance that still holds the only
// watch of a directory would add 15 ms to the 36 ms of "dewar simplerun echo".
func (m *lineMerger) watchesLog(s *lineSource) bool {
	return m.Follow && !(m.Raw && s.process.final)
}

// lacksLogDir reports whether a source's run is live, and the directory of its logs may be missing.
func (m *lineMerger) lacksLogDir(s *lineSource) bool {
	if s.process.hasEnded(s.run.Run) {
		return false
	}
	if s.log != nil {
		return s.log.emptied
	}
	return m.checkHasLogs(s.run.Process) == nil
}

// refresh reads the journal, which must precede reading the logs, as in Tail. It reports whether
// the selected processes have all finished.
func (m *lineMerger) refresh() (done bool, err error) {
	m.readEntries()
	done = !m.Raw || m.machine.TaskState.IsTerminal()
	if m.Events != nil {
		for _, e := range m.pending {
			m.events.lines = append(m.events.lines, m.Events(e)...)
		}
		slices.SortStableFunc(m.events.lines, func(a, b Line) int { return a.At.Compare(b.At) })
		done = len(m.Processes) > 0 || m.machine.TaskState.IsTerminal() // the task's result is an event
	}
	m.pending = nil
	for _, s := range m.sources {
		s.process, err = m.logProcess(s.run.Process)
		if err != nil {
			return false, err
		}
		s.drained = false
		done = done && s.process.final
		if m.Follow && s.log != nil && !m.watchesLog(s) {
			if err := m.watch.Remove(s.log.watch); err != nil {
				return false, err
			}
		}
	}
	if m.FollowRestart && m.isRestarting() {
		return false, nil
	}
	return done, nil
}

// next returns the source whose first buffered line is the oldest selected one, or nil if no line
// is available. The caller removes that line.
func (m *lineMerger) next(ctx context.Context) (*lineSource, error) {
	for {
		var oldest *lineSource
		if len(m.events.lines) > 0 {
			oldest = &m.events
		}
		for _, s := range m.sources {
			if len(s.lines) == 0 && !s.drained {
				if err := m.fill(ctx, s); err != nil {
					return nil, err
				}
			}
			if len(s.lines) > 0 && (oldest == nil || s.lines[0].At.Before(oldest.lines[0].At)) {
				oldest = s
			}
		}
		if oldest == nil || (!m.Until.IsZero() && oldest.lines[0].At.After(m.Until)) {
			return nil, nil
		}
		if m.Raw && m.reviveSources(oldest.lines[0].At) {
			continue
		}
		if line := &oldest.lines[0]; !line.At.Before(m.Since) && (m.Match == nil || oldest == &m.events || m.Match(*line)) {
			return oldest, nil
		}
		oldest.lines = oldest.lines[1:]
	}
}

// report reports the available lines, oldest first.
func (m *lineMerger) report(ctx context.Context) error {
	var last []Line
	for {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		s, err := m.next(ctx)
		if err != nil {
			return err
		}
		if s == nil {
			break
		}
		line := s.lines[0]
		s.lines = s.lines[1:]
		if m.Width > 0 {
			line.Text = text.Truncate(line.Text, m.Width)
		}
		if !m.caughtUp && m.Last != nil {
			if m.Match != nil { // otherwise each match could keep a whole block in memory
				line.Text = strings.Clone(line.Text)
			}
			last = append(last, line)
			last = last[max(0, len(last)-*m.Last):]
		} else if err := m.emit(line); err != nil {
			return err
		}
	}
	for _, line := range last {
		if err := m.emit(line); err != nil {
			return err
		}
	}
	return nil
}

// fill buffers lines for an empty source, advancing to the next run at the end of each log.
func (m *lineMerger) fill(ctx context.Context, s *lineSource) error {
	for len(s.lines) == 0 && !s.drained {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if s.log == nil && s.run.Run >= 0 {
			if err := m.openLog(s); err != nil {
				return err
			}
		}
		if s.log != nil {
			more, err := s.read(&m.LinesOptions, m.buf[:], !m.holdPartial || s.process.hasEnded(s.run.Run))
			if err != nil {
				return err
			}
			if m.Events != nil {
				s.process.clampTimes(s.run.Run, s.lines)
			}
			if more {
				continue
			}
		}
		next := s.process.nextRun(s.run.Run)
		if next != nil && m.Follow && m.Events != nil && s.process.isStarting(next.Run) {
			next = nil // report the start before the output
		}
		if next == nil || s.run.Run >= 0 && !s.process.hasEnded(s.run.Run) {
			s.drained = true
			return nil
		}
		if err := s.closeLog(); err != nil {
			return err
		}
		m.checkDropped(s)
		m.checkReceived(s)
		m.checkSkipped(s, *next)
		s.run = *next
		s.received = 0
	}
	return nil
}

// openLog opens the log of the source's run, if it exists, and seeks to the first selected
// line.
func (m *lineMerger) openLog(s *lineSource) error {
	resume := s.resume
	s.resume = nil
	status, err := client.ReadStatus(m.dir, s.run)
	s.undated = err == nil && !status.Times
	s.ignoreDrops = m.ignoreEarlierDrops && !m.caughtUp && status.LogDropped() > 0
	log, err := m.openRunLog(s.run, s.stream, m.watchesLog(s)) // its watch is removed with the directory
	if errors.Is(err, fs.ErrNotExist) {
		s.gap = s.gap || resume != nil && resume.File != 0
		return nil
	}
	if err != nil {
		return err
	}
	s.log = log
	if resume != nil && resume.File != 0 {
		found, err := s.log.openAt(*resume)
		if found || err != nil {
			return err
		}
		s.gap = true // rotation removes the oldest file, so all that remain are newer
	}
	if !m.caughtUp && m.Last != nil && m.Match == nil && m.Since.IsZero() && m.Until.IsZero() {
		// One more, because the last line does not count if it is still being written.
		if err := s.log.openTail(min(*m.Last, math.MaxInt-1) + 1); err != nil || s.log.off > 0 {
			return err // there are enough lines, so older ones are not needed
		}
		if f := s.log.file; f != nil {
			_ = f.Close() // read-only
		}
		s.log.file = nil
	}
	return s.log.openSince(m.Since)
}
