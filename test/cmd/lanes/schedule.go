package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/dewarhq/dewar/test/support/soak"
)

// runLanes runs two lanes at a time, because tests mostly wait. With more concurrency, tests that
// measure time fail too often. One of the two is always a secondary lane. The lanes that run alone
// and the reruns of failed tests follow, on an otherwise idle host. The results are in the order of
// the lanes.
func runLanes(w io.Writer, lanes []*lane, o options) ([]results, error) {
	w = &lockedWriter{w: w}
	all := make([]results, len(lanes))
	primary := queueLanes(lanes, func(l *lane) bool { return !l.secondary && !l.alone })
	secondary := queueLanes(lanes, func(l *lane) bool { return l.secondary })
	alone := queueLanes(lanes, func(l *lane) bool { return l.alone })
	runQueue := func(ctx context.Context, queue <-chan int) (err error) {
		for i := range queue {
			if ctx.Err() != nil {
				break
			}
			all[i], err = lanes[i].runTimed(w, o, len(lanes) > 1)
			if err != nil {
				return fmt.Errorf("lane %s: %w", lanes[i].name, err)
			}
		}
		return nil
	}
	group, ctx := errgroup.WithContext(context.Background())
	group.Go(func() error { return runQueue(ctx, secondary) })
	group.Go(func() error {
		if err := runQueue(ctx, primary); err != nil {
			return err
		}
		return runQueue(ctx, secondary)
	})
	if err := group.Wait(); err != nil {
		return all, err
	}
	err := runQueue(context.Background(), alone)
	if err != nil || o.noRetry {
		return all, err
	}
	for i, l := range lanes {
		all[i], err = l.retry(w, o, all[i])
		if err != nil {
			return nil, fmt.Errorf("lane %s: %w", l.name, err)
		}
	}
	return all, nil
}

// queueLanes returns a closed channel with the indexes of the lanes for which keep returns true.
func queueLanes(lanes []*lane, keep func(*lane) bool) <-chan int {
	queue := make(chan int, len(lanes))
	for i, l := range lanes {
		if keep(l) {
			queue <- i
		}
	}
	close(queue)
	return queue
}

// numSlowest is how many of a lane's slowest tests are printed.
const numSlowest = 5

// runTimed calls runOnce between a header and a line with the duration. With label, each line
// of output ends with the lane's name, because the output of lanes is interleaved.
func (l *lane) runTimed(w io.Writer, o options, label bool) (results, error) {
	printf(w, "== lane %s (%s)\n", l.name, l.description)
	out := w
	if label {
		out = labelWriter{"\t[" + l.name + "]", w}
	}
	o.packages = l.packages
	r, err := l.runOnce(out, o)
	if err == nil {
		printf(w, "== lane %s finished: %s; slowest: %s\n", l.name, r.describeTime(), r.slowest(numSlowest))
	}
	return r, err
}

// lockedWriter serializes writes.
type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (w *lockedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.w.Write(p)
}

// labelWriter appends a label to each write, except to the records of a soak. Lines begin as
// in the output of go test, so that they can be searched in the same way.
type labelWriter struct {
	label string
	w     io.Writer
}

func (w labelWriter) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte(soak.Prefix)) {
		return w.w.Write(p)
	}
	_, err := fmt.Fprintf(w.w, "%s%s\n", bytes.TrimSuffix(p, []byte("\n")), w.label)
	return len(p), err
}
