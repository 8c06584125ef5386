package disk

import (
	"context"
	"time"
)

// Measurement is the result of one walk of a Watch.
type Measurement struct {
	Usage
	Exceeded bool  // two consecutive walks have found more than the limit
	Err      error // the directory could not be walked; Usage is empty then
}

// Watch measures a directory repeatedly.
type Watch struct {
	results chan Measurement
	cancel  context.CancelFunc
	done    chan struct{}
}

// NewWatch measures a directory repeatedly until ctx is canceled or Close is called. limit is
// in bytes, 0 for none; to change it, start another Watch. extraPaths is as for Measure.
func NewWatch(ctx context.Context, dir string, limit int64, extraPaths ...string) *Watch {
	ctx, cancel := context.WithCancel(ctx)
	w := &Watch{results: make(chan Measurement, 1), cancel: cancel, done: make(chan struct{})}
	go w.run(ctx, dir, limit, extraPaths)
	return w
}

// Results returns the channel of results. It holds only the newest one: a result that was not received
// is replaced. It is never closed.
func (w *Watch) Results() <-chan Measurement { return w.results }

// Close stops the watch and waits for its goroutine to exit.
func (w *Watch) Close() {
	w.cancel()
	<-w.done
}

func (w *Watch) run(ctx context.Context, dir string, limit int64, extraPaths []string) {
	defer close(w.done)
	defer w.cancel()
	wasExceeded := false
	lastBytes := int64(-1)
	for {
		start := time.Now()
		u, err := Measure(ctx, dir, extraPaths...)
		if ctx.Err() != nil {
			return
		}
		exceeded := err == nil && u.Exceeds(limit)
		m := Measurement{Usage: u, Exceeded: exceeded && wasExceeded, Err: err}
		w.publish(m)
		confirm := exceeded && !wasExceeded
		if sleep(ctx, nextWalkDelay(u.CPU, time.Since(start), confirm, u.Bytes == lastBytes)) != nil {
			return
		}
		wasExceeded = exceeded
		lastBytes = u.Bytes
	}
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
