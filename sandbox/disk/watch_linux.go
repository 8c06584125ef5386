package disk

import (
	"context"
	"time"
)

// Measurement is the result of one walk of a Watch.
type Measurement struct {
	Usage
	Over bool  // two consecutive walks have found more than the limit
	Err  error // the directory could not be walked; Usage is empty then
}

// Watch measures a directory repeatedly.
type Watch struct {
	told chan Measurement
	stop context.CancelFunc
	done chan struct{}
}

// NewWatch starts to watch what a directory holds, until ctx ends or Close is called. limit is in
// bytes, 0 for none; to change it, start another Watch. more is as for Measure.
func NewWatch(ctx context.Context, dir string, limit int64, more ...string) *Watch {
	ctx, stop := context.WithCancel(ctx)
	w := &Watch{told: make(chan Measurement, 1), stop: stop, done: make(chan struct{})}
	go w.run(ctx, dir, limit, more)
	return w
}

// Results returns the channel of results. It holds only the newest one: a result that was not received
// is replaced. It is never closed.
func (w *Watch) Results() <-chan Measurement { return w.told }

// Close ends the watch, and waits for its goroutine.
func (w *Watch) Close() {
	w.stop()
	<-w.done
}

func (w *Watch) run(ctx context.Context, dir string, limit int64, more []string) {
	defer close(w.done)
	defer w.stop()
	before := false
	for {
		begun := time.Now()
		u, err := Measure(ctx, dir, more...)
		if ctx.Err() != nil {
			return
		}
		over := err == nil && u.Over(limit)
		t := Measurement{Usage: u, Over: over && before, Err: err}
		w.tell(t)
		if sleep(ctx, rest(u.CPU, time.Since(begun), over && !before)) != nil {
			return
		}
		before = over
	}
}

// tell never blocks: only one goroutine sends, and it empties the channel first.
func (w *Watch) tell(t Measurement) {
	select {
	case <-w.told:
	default:
	}
	w.told <- t
}
