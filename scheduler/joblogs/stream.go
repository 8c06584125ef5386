package joblogs

import (
	"container/heap"
	"context"
	"strconv"
	"sync"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

const (
	// The time between two rounds doubles from minPollInterval to maxPollInterval while there is
	// no output. pollIntervalPerTask is added, which limits the request rate for large jobs.
	minPollInterval     = 200 * time.Millisecond
	maxPollInterval     = time.Second
	pollIntervalPerTask = 2 * time.Millisecond

	heartbeatInterval = 10 * time.Second
	maxBatchSize      = 32 << 10
)

// Stream is the merged logs of a job's tasks. Only the goroutine that calls Run uses its state.
type Stream struct {
	Heartbeat time.Duration // maximum time between two batches; may be changed before Run

	relay     *roleRelay
	view      func(func(*fsm.State))
	key       fsm.Key
	query     v1.LogQuery
	instances map[int]bool // of query
	opened    time.Time
	admitted  int64 // its share of relay.sources

	framework   string
	isOneOff    bool
	after       uint64             // all tasks up to this number have been considered
	expectTasks bool               // the last round found a reason to look for new tasks again
	sources     map[string]*source // unfinished, by task ID
	heap        sourceHeap

	hosts   map[string]*host
	ready   []*host // hosts whose next read has not started
	awaited int     // number of sources that the merge waits for
	running int     // number of those that are being read
	results chan readResult
	workers sync.WaitGroup

	lastLines int // with query.Lines, the number of lines that all sources start with
	merged    int // number of lines merged, including skipped ones

	pollInterval time.Duration
	nextRound    time.Time // zero during a round

	batch     v1.LogBatch
	batchSize int
	changed   map[string]bool // IDs of the tasks whose value in the cursor has changed
	resumable bool            // the start of the stream is known, so that the cursor may be sent
	sentAt    time.Time
}

func newStream(r *Relay, view func(func(*fsm.State)), key fsm.Key, q v1.LogQuery) *Stream {
	s := &Stream{
		Heartbeat: heartbeatInterval,
		relay:     r.forJob(key), view: view, key: key, query: q, instances: map[int]bool{}, opened: time.Now(),
		sources: map[string]*source{}, hosts: map[string]*host{}, results: make(chan readResult), changed: map[string]bool{},
	}
	for _, i := range q.Instances {
		s.instances[i] = true
	}
	return s
}

func (s *Stream) addSource(t *fsm.Task, p progress) *source {
	src := &source{task: t, progress: p}
	s.sources[t.ID] = src
	s.changed[t.ID] = true
	return src
}

func (s *Stream) removeSource(src *source) {
	delete(s.sources, src.task.ID)
	s.changed[src.task.ID] = true
}

func (s *Stream) warn(w v1.LogWarning) { s.batch.Warnings = append(s.batch.Warnings, w) }

// Run calls send for each batch, starting at once with one that has no lines. It returns nil
// after the last batch, the error of send, or the cause of ctx. Call it only once.
func (s *Stream) Run(ctx context.Context, send func(*v1.LogBatch) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer s.close(cancel)
	s.startRound()
	for ctx.Err() == nil {
		if s.isRoundDue() {
			s.startRound()
		}
		s.merge()
		s.batch.End = s.isFinished()
		if s.isBatchDue() {
			batch := s.drainBatch()
			if err := send(batch); err != nil || batch.End {
				return err
			}
		}
		s.startReads(ctx)
		if s.awaited > 0 || len(s.heap) == 0 {
			s.wait(ctx)
		}
	}
	return context.Cause(ctx)
}

func (s *Stream) close(cancel context.CancelFunc) {
	cancel()
	s.workers.Wait()
	for _, src := range s.sources {
		s.releaseChunk(src)
	}
	s.relay.sources.Add(-s.admitted)
}

// startRound looks for new tasks, and requests the next lines of every idle source.
func (s *Stream) startRound() {
	s.nextRound = time.Time{}
	s.view(s.refreshTasks)
	for _, src := range s.sources {
		if src.isIdle() {
			s.request(src)
		}
	}
}

func (s *Stream) isRoundDue() bool {
	return s.query.Follow && s.awaited == 0 && !s.nextRound.IsZero() && !time.Now().Before(s.nextRound)
}

// merge moves lines to the batch, until that is full or a source may have an older line.
func (s *Stream) merge() {
	if s.awaited > 0 {
		return
	}
	if s.nextRound.IsZero() {
		s.pollInterval = min(max(minPollInterval, 2*s.pollInterval), maxPollInterval)
		if len(s.heap) > 0 {
			s.pollInterval = minPollInterval
		}
		s.nextRound = time.Now().Add(s.pollInterval + time.Duration(len(s.sources))*pollIntervalPerTask)
	}
	for s.awaited == 0 && len(s.heap) > 0 && s.batchSize < maxBatchSize && !s.hasLastLines() {
		s.mergeLine()
	}
	if s.awaited == 0 && len(s.heap) == 0 {
		s.resumable = true // even if some of the lines to skip have disappeared
	}
}

func (s *Stream) mergeLine() {
	src := s.heap[0]
	size := src.chunk.Lines[0].Size()
	line := src.pop()
	s.changed[src.task.ID] = true
	s.merged++
	// Each source starts with as many lines as are wanted in total, so the oldest are skipped.
	s.resumable = s.resumable || s.query.Lines == nil || s.merged > s.lastLines-*s.query.Lines
	if s.resumable {
		s.batch.Lines = append(s.batch.Lines, line)
		s.batchSize += size
	}
	if len(src.chunk.Lines) > 0 {
		heap.Fix(&s.heap, 0)
		return
	}
	heap.Pop(&s.heap)
	s.finishChunk(src)
}

// hasLastLines reports whether a stream of only the last lines has merged them.
func (s *Stream) hasLastLines() bool {
	return !s.query.Follow && s.query.Lines != nil && s.merged >= s.lastLines
}

func (s *Stream) isFinished() bool {
	if s.query.Follow {
		return !s.expectTasks && !s.hasLiveSources()
	}
	return s.awaited == 0 && (len(s.heap) == 0 || s.hasLastLines())
}

func (s *Stream) isBatchDue() bool {
	return s.batch.End || len(s.batch.Lines) > 0 || len(s.batch.Warnings) > 0 || s.batch.Exit != nil ||
		s.resumable && s.awaited == 0 && len(s.changed) > 0 || time.Since(s.sentAt) >= s.Heartbeat
}

// drainBatch completes the batch with its cursor changes, and starts the next.
func (s *Stream) drainBatch() *v1.LogBatch {
	batch := s.batch
	s.batch, s.batchSize, s.sentAt = v1.LogBatch{}, 0, time.Now()
	if !s.resumable || len(s.changed) == 0 {
		return &batch
	}
	batch.Cursor = map[string]string{afterKey: strconv.FormatUint(s.after, 10)}
	for id := range s.changed {
		batch.Cursor[id] = ""
		if src := s.sources[id]; src != nil {
			batch.Cursor[id] = src.progress.String()
		}
	}
	clear(s.changed)
	return &batch
}

// wait waits until a read has finished, or a round or a heartbeat is due.
func (s *Stream) wait(ctx context.Context) {
	deadline := s.sentAt.Add(s.Heartbeat)
	if s.query.Follow && s.awaited == 0 && s.nextRound.Before(deadline) {
		deadline = s.nextRound
	}
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case r := <-s.results:
		s.handleResult(r)
	case <-timer.C:
	case <-ctx.Done():
	}
}
