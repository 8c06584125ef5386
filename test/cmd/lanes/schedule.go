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
// measure time fail too often. One of the two is always a secondary lane. Failed tests are rerun
// afterwards, on an otherwise idle host. The results are in the order of the lanes.
func runLanes(w io.Writer, lanes []*lane, o options) ([]results, error) {
	w = &lockedWriter{w: w}
	all := make([]results, len(lanes))
	primary, secondary := queueLanes(lanes, false), queueLanes(lanes, true)
	group, ctx := errgroup.WithContext(context.Background())
	runQueue := func(queue <-chan int) (err error) {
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
	group.Go(func() error { return runQueue(secondary) })
	group.Go(func() error {
		if err := runQueue(primary); err != nil {
			return err
		}
		return runQueue(secondary)
	})
	err := group.Wait()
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

// queueLanes returns a closed channel with the indexes of the secondary lanes, or of the others.
func queueLanes(lanes []*lane, secondary bool) <-chan int {
	queue := make(chan int, len(lanes))
	for i, l := range lanes {
		if l.secondary == secondary {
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
