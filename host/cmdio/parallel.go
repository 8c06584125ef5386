package cmdio

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// MaxParallel limits how many tasks are handled at once, since each may start a shim and
// a supervisor and wait for them.
const MaxParallel = 16

// Parallel calls fn for each index from 0 to n-1, at most MaxParallel at a time, and
// returns the errors by index.
func Parallel(n int, fn func(i int) error) []error {
	errs := make([]error, n)
	var g errgroup.Group
	g.SetLimit(MaxParallel)
	for i := range n {
		g.Go(func() error {
			errs[i] = fn(i)
			return nil
		})
	}
	_ = g.Wait() // always nil
	return errs
}

// Sleep waits for d. It returns false if ctx is done first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
