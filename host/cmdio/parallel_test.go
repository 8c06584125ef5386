package cmdio

import (
	"io"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
)

func TestParallel(t *testing.T) {
	const n, failing = 5 * MaxParallel, 3
	var running atomic.Int32
	errs := Parallel(n, func(i int) error {
		defer running.Add(-1)
		if got := running.Add(1); got > MaxParallel {
			t.Errorf("%d concurrent calls, want at most %d", got, MaxParallel)
		}
		runtime.Gosched()
		if i == failing {
			return io.EOF
		}
		return nil
	})
	want := make([]error, n)
	want[failing] = io.EOF
	if !slices.Equal(errs, want) {
		t.Errorf("got errors %v, want %v", errs, want)
	}
}
