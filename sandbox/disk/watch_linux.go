package disk

import (
	"context"
	"errors"
	"path/filepath"
	"time"
)

// Measurement is the result of one walk of a Watch.
type Measurement struct {
	Usage
	Exceeded bool  // two consecutive walks have found more than the limit
	Err      error // the directory could not be walked; Usage is empty then
}

// WatchConfig describes what a Watch measures.
type WatchConfig struct {
	Dir        string
	ExtraPaths []string // as for Measure
	Limit      int64    // in bytes, 0 for none; to change it, start another Watch

	// Parent returns the process whose descendants write to Dir, or 0 if there is none. If it is
	// nil, only walks detect growth, and unlinked files are not counted.
	Parent func() int
	// Aliases are other paths under which those processes see parts of what is measured.
	Aliases []string

	// Reclaim, if not nil, may delete files after each walk. The bytes that it frees are not
	// reported, and those that it could free later do not exceed the limit. It is called on the
	// goroutine of the Watch.
	Reclaim func(used, limit int64) (freed, trimmable int64)
}

// Watch measures a directory repeatedly.
type Watch struct {
	results chan Measurement
	cancel  context.CancelFunc
	done    chan struct{}

	// The remaining fields belong to the goroutine, except for writers.forks.
	config   WatchConfig
	writers  writers
	last     Usage     // of the last complete walk
	baseline counters  // from the start of that walk; zero if they were not read
	nextPoll time.Time // when to compare the counters with baseline
	unlinked unlinkedScan
}

// counters show, without a walk, whether a tree may have grown.
type counters struct {
	activity int64 // see writers.activity
	written  int64 // by the writers, to any disk; fallocate and writes to tmpfs do not count
	used     int64 // in the whole file system; deletions by others hide growth
}

// unlinkedScan is the last search for deleted files that are still open.
type unlinkedScan struct {
	bytes    int64
	activity int64     // see writers.activity
	next     time.Time // the earliest time of the next search
}

// errMayExceed interrupts a slow walk, or the wait for the next one.
var errMayExceed = errors.New("the tree may have outgrown its limit")

// NewWatch measures a directory repeatedly until ctx is canceled or Close is called.
func NewWatch(ctx context.Context, config WatchConfig) *Watch {
	ctx, cancel := context.WithCancel(ctx)
	w := &Watch{results: make(chan Measurement, 1), cancel: cancel, done: make(chan struct{}), config: config}
	w.writers.root = config.Parent
	if config.Parent == nil {
		w.writers.root = func() int { return 0 }
	}
	go w.run(ctx)
	return w
}

// Results returns the channel of results. It holds only the newest one: a result that was not received
// is replaced. It is never closed.
func (w *Watch) Results() <-chan Measurement { return w.results }

// NoteFork must be called after the process that Parent returns has started a child.
func (w *Watch) NoteFork() { w.writers.forks.Add(1) }

// Close stops the watch and waits for its goroutine to exit.
func (w *Watch) Close() {
	w.cancel()
	<-w.done
}

func (w *Watch) run(ctx context.Context) {
	defer close(w.done)
	defer w.cancel()
	w.nextPoll = time.Now().Add(maxAge)
	urgent := false
	for ctx.Err() == nil {
		urgent = w.measureAndWait(ctx, urgent)
	}
}

// measureAndWait publishes one measurement, and waits until the next is due. It returns true, and
// may return early, if the next is urgent because the tree may have exceeded its limit.
func (w *Watch) measureAndWait(ctx context.Context, urgent bool) (nextIsUrgent bool) {
	start := time.Now()
	var baseline counters
	if urgent || needsBaseline(w.last.CPU) {
		baseline = w.readCounters()
	}
	u, err := w.walk(ctx, urgent)
	if errors.Is(err, errMayExceed) {
		return true
	}
	if ctx.Err() != nil {
		return false
	}
	growth := u.Bytes - w.last.LinkedBytes()
	if err == nil {
		if w.config.Reclaim != nil {
			freed, trimmable := w.config.Reclaim(u.Bytes, w.config.Limit)
			u.Bytes -= freed
			u.Trimmable = trimmable
		}
		u.Unlinked = w.countUnlinked()
		u.Bytes += u.Unlinked
	}
	exceeded := err == nil && u.Exceeds(w.config.Limit)
	wasExceeded := w.last.Exceeds(w.config.Limit)
	w.publish(Measurement{Usage: u, Exceeded: exceeded && wasExceeded, Err: err})
	delay := nextWalkDelay(u.CPU, time.Since(start), u.Bytes == w.last.Bytes)
	if w.config.Reclaim != nil && growth > 0 {
		bytesPerSecond := float64(growth) / start.Sub(w.last.Started).Seconds()
		delay = shortenDelay(delay, u.CPU, w.config.Limit-u.LinkedBytes(), bytesPerSecond)
	}
	w.last = u
	w.baseline = baseline
	w.nextPoll = start.Add(urgentWalkInterval(u.CPU))
	if err != nil {
		w.last = Usage{}
	}
	if exceeded && !wasExceeded { // confirm it at once
		return true
	}
	return errors.Is(w.wait(ctx, delay), errMayExceed)
}

// walk measures the tree. Unless it is urgent, it may fail with errMayExceed.
func (w *Watch) walk(ctx context.Context, urgent bool) (Usage, error) {
	return measure(ctx, w.config.Dir, w.config.ExtraPaths, func(current *walk) error {
		elapsed := time.Since(current.start)
		if urgent {
			return sleep(ctx, current.cpu*urgentShareDivisor-elapsed)
		}
		return w.wait(ctx, throttleDelay(current.cpu, elapsed))
	})
}

// wait sleeps for d. It returns errMayExceed early if the last measurement is old and the tree
// may have outgrown its limit since.
func (w *Watch) wait(ctx context.Context, d time.Duration) error {
	end := time.Now().Add(d)
	for w.nextPoll.Before(end) {
		if err := sleep(ctx, time.Until(w.nextPoll)); err != nil {
			return err
		}
		w.nextPoll = time.Now().Add(pollInterval)
		if w.mayExceed() {
			return errMayExceed
		}
	}
	return sleep(ctx, time.Until(end))
}

// mayExceed reports whether a writer has run since the last walk began, and enough was written
// to take the tree over its limit. Without a baseline that is unknown, so it returns true.
func (w *Watch) mayExceed() bool {
	limit := w.config.Limit
	switch {
	case limit == 0, w.last.Exceeds(limit):
		return false
	case w.baseline == counters{}:
		return true
	case w.writers.refresh() == w.baseline.activity:
		return false
	}
	now := w.readCounters()
	growth := max(now.written-w.baseline.written, now.used-w.baseline.used)
	return growth > limit-w.last.LinkedBytes()
}

func (w *Watch) readCounters() counters {
	activity := w.writers.refresh()
	space, _ := ReadSpace(w.config.Dir) // the walk reports a missing directory
	return counters{activity: activity, written: w.writers.bytesWritten(), used: space.Total - space.FreeForRoot}
}

// countUnlinked returns the size of the deleted files that are still open. It searches for them
// again if a writer has run, as often as its share of a CPU allows.
func (w *Watch) countUnlinked() int64 {
	if time.Now().Before(w.unlinked.next) {
		return w.unlinked.bytes
	}
	var cost walk
	_ = cost.chargeCPU(func() error { // the function returns no error
		activity := w.writers.refresh()
		if activity == w.unlinked.activity {
			return nil
		}
		dirs := append([]string{w.config.Dir}, w.config.Aliases...)
		if resolved, err := filepath.EvalSymlinks(w.config.Dir); err == nil {
			dirs = append(dirs, resolved)
		}
		w.unlinked = unlinkedScan{bytes: w.writers.unlinkedBytes(dirs), activity: activity}
		return nil
	})
	w.unlinked.next = time.Now().Add(cost.cpu * unlinkedShareDivisor)
	return w.unlinked.bytes
}

// publish replaces any unread result with m. It never blocks, because the only sender drains
// the channel first.
func (w *Watch) publish(m Measurement) {
	select {
	case <-w.results:
	default:
	}
	w.results <- m
}
