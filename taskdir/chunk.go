package taskdir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

const (
	// MaxChunkSize is the maximum of ChunkRequest.Size.
	MaxChunkSize = 256 << 10
	// MaxLastLines is the maximum of ChunkRequest.Last.
	MaxLastLines = 100_000

	// searchSlice is how long ReadChunk searches before it returns the positions it has reached.
	searchSlice = time.Second
)

// ChunkRequest selects the next lines of a task's logs.
type ChunkRequest struct {
	Processes []string  `json:"processes,omitempty"` // empty for all; those that the task lacks are ignored
	Streams   []Stream  `json:"streams,omitempty"`   // empty for both
	Grep      string    `json:"grep,omitempty"`      // regular expression
	Since     time.Time `json:"since,omitzero"`      // skip earlier lines
	Until     time.Time `json:"until,omitzero"`      // skip later lines

	From Positions `json:"from,omitempty"`
	Size int       `json:"size"` // stop when the sizes of the lines add up to this

	// Last, if not nil, requests no lines, but the positions of the last Last lines and their count.
	Last *int `json:"last,omitempty"`

	Follow bool   `json:"follow,omitempty"` // the caller will poll, so omit unterminated lines of live runs
	Ended  bool   `json:"ended,omitempty"`  // the scheduler considers the task terminated
	Stamp  uint64 `json:"stamp,omitempty"`  // of the previous Chunk

	Exact bool `json:"exact,omitempty"` // also return line terminators and the exit status
}

// Chunk is the response to a ChunkRequest.
type Chunk struct {
	Lines []ChunkLine `json:"lines,omitempty"` // oldest first
	Next  Positions   `json:"next,omitempty"`  // From of the next request
	Count int         `json:"count,omitempty"` // see ChunkRequest.Last
	Stamp uint64      `json:"stamp,omitempty"` // speeds up the next request if nothing changes

	More bool     `json:"more,omitempty"` // further lines may be available now
	Done bool     `json:"done,omitempty"` // there will be no further lines
	Gaps []string `json:"gaps,omitempty"` // logs whose position in From has been removed

	// Dropped lists the runs that were read, and of whose output the shim could not write a part. Later chunks
	// may repeat them. With Exact, Gaps reports that instead.
	Dropped []task.RunID `json:"dropped,omitempty"`

	Exact bool `json:"exact,omitempty"` // confirms ChunkRequest.Exact
	Exit  *int `json:"exit,omitempty"`  // with Exact and Done, the first process's exit status, unless it has none or a 0 would hide a failure

	NotFound bool   `json:"not_found,omitempty"` // the task's directory does not exist
	Error    string `json:"error,omitempty"`     // why the logs cannot be read
}

// ChunkLine is a line in a Chunk.
type ChunkLine struct {
	Process string    `json:"process"`
	Stream  Stream    `json:"stream"`
	At      time.Time `json:"at"`
	Text    []byte    `json:"text"` // a JSON string would lose invalid UTF-8
	Next    Position  `json:"next"` // where to continue in this stream; its Run is the line's

	Ending string `json:"ending,omitempty"` // see ChunkRequest.Exact
}

// Size returns about how many bytes of memory the line takes.
func (l *ChunkLine) Size() int { return 128 + len(l.Text) + len(l.Ending) }

// ReadChunk returns the next lines of a task's logs, merged as by Lines. It does not wait for
// output. Errors are reported in the Chunk, which then has no other content.
func ReadChunk(ctx context.Context, dir task.Dir, r ChunkRequest) *Chunk {
	if err := r.validate(); err != nil {
		return &Chunk{Error: err.Error()}
	}
	stamp := r.From.stamp(dir) // before reading, so that a concurrent write changes the next stamp
	if stamp == r.Stamp && !r.Ended {
		return &Chunk{Next: r.From, Stamp: stamp, Exact: r.Exact}
	}
	m := &lineMerger{follower: &follower{taskReader: newTaskReader(dir)}}
	chunk, err := m.readChunk(ctx, r)
	if err = errors.Join(err, m.close()); err != nil {
		return &Chunk{Error: err.Error(), NotFound: errors.Is(m.launchErr, fs.ErrNotExist)}
	}
	if !chunk.More {
		chunk.Stamp = stamp
	}
	return chunk
}

func (r *ChunkRequest) validate() error {
	for _, s := range r.Streams {
		if s != Stdout && s != Stderr {
			return fmt.Errorf("invalid stream %s: expected stdout or stderr", task.Quote(string(s)))
		}
	}
	if r.Last != nil && (*r.Last < 0 || *r.Last > MaxLastLines) {
		return fmt.Errorf("the number of lines must be between 0 and %d", MaxLastLines)
	}
	return r.From.validate()
}

func (m *lineMerger) readChunk(ctx context.Context, r ChunkRequest) (*Chunk, error) {
	// A task whose container was destroyed never records its end.
	destroyed := false
	if r.Ended {
		holders, err := ReadLockHolders(m.dir)
		destroyed = err == nil && holders == LockHolders{}
	}
	m.holdPartial = r.Follow && !destroyed
	if err := m.initChunk(r); err != nil {
		return nil, err
	}
	if _, err := m.refresh(); err != nil || m.readErr != nil {
		return nil, cmp.Or(err, m.readErr)
	}
	chunk := &Chunk{Exact: r.Exact}
	if !r.Exact {
		m.OnLoss = func(loss *LossError) { chunk.Dropped = append(chunk.Dropped, loss.RunID) }
	}
	var err error
	if r.Last != nil {
		err = m.seekLast(ctx, chunk)
	} else {
		err = m.collect(ctx, chunk, min(r.Size, MaxChunkSize))
	}
	for _, s := range m.sources {
		m.checkDropped(s)
		if s.gap {
			chunk.Gaps = append(chunk.Gaps, LogName(s.run.Process, s.stream))
		}
	}
	chunk.Done = !chunk.More && (destroyed || m.machine.TaskState.IsTerminal())
	if err == nil && chunk.Done && chunk.Exact {
		err = m.setExit(chunk)
	}
	return chunk, err
}

// initChunk creates the sources that r selects, at their positions.
func (m *lineMerger) initChunk(r ChunkRequest) error {
	m.Streams, m.Since, m.Last = r.Streams, r.Since, r.Last
	m.Until = r.Until
	if r.Grep == "" && r.Last == nil {
		m.blockSize = r.Size / 2 // most of a small chunk's cost would be for lines that do not fit
	}
	if err := m.SetSearch(r.Grep, false); err != nil {
		return err
	}
	if err := m.initSources(); err != nil {
		return err
	}
	m.sources = slices.DeleteFunc(m.sources, func(s *lineSource) bool {
		return len(r.Processes) > 0 && !slices.Contains(r.Processes, s.run.Process)
	})
	for _, s := range m.sources {
		if p, ok := r.From[LogName(s.run.Process, s.stream)]; ok {
			s.run.Run, s.resume = p.Run, &p
		}
	}
	return nil
}

// collect adds lines to chunk until their sizes add up to size. It adds at least one, unless
// there is none or the search for it takes longer than searchSlice.
func (m *lineMerger) collect(ctx context.Context, chunk *Chunk, size int) error {
	ctx, cancel := context.WithTimeout(ctx, searchSlice)
	defer cancel()
	for !chunk.More {
		s, err := m.next(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			chunk.More = true
			break
		}
		if err != nil {
			return err
		}
		if s == nil {
			break
		}
		line := ChunkLine{Process: s.run.Process, Stream: s.stream, At: s.lines[0].At, Text: []byte(s.lines[0].Text)}
		if chunk.Exact {
			line.Ending = s.lines[0].Ending
		}
		s.lines = s.lines[1:]
		if line.Next, _, err = s.position(); err != nil {
			return err
		}
		chunk.Lines = append(chunk.Lines, line)
		size -= line.Size()
		chunk.More = size <= 0
	}
	return m.setNext(chunk)
}

// seekLast sets the count and the positions of the last lines in chunk.
func (m *lineMerger) seekLast(ctx context.Context, chunk *Chunk) error {
	type lineStart struct {
		source *lineSource
		Position
	}
	var last []lineStart
	for {
		s, err := m.next(ctx)
		if err != nil {
			return err
		}
		if s == nil {
			break
		}
		p, _, err := s.position()
		if err != nil {
			return err
		}
		s.lines = s.lines[1:]
		last = append(last, lineStart{s, p})
		last = last[max(0, len(last)-*m.Last):]
	}
	err := m.setNext(chunk)
	for _, start := range slices.Backward(last) {
		chunk.Next[LogName(start.source.run.Process, start.source.stream)] = start.Position
	}
	chunk.Count = len(last)
	chunk.More = len(last) > 0
	return err
}

func (m *lineMerger) setNext(chunk *Chunk) error {
	chunk.Next = Positions{}
	for _, s := range m.sources {
		p, ok, err := s.position()
		if err != nil {
			return err
		}
		if ok {
			chunk.Next[LogName(s.run.Process, s.stream)] = p
		}
	}
	return nil
}
