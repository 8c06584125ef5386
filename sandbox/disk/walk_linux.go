package disk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// Measure walks a directory once, slowly; the package's comment says what it counts and what that
// costs. It takes 160 times the CPU time that it needs: no noticeable time for a hundred files,
// minutes for a million.
//
// When ctx ends, Measure returns within a slice, with what it has counted so far and the cause of
// ctx. The directories in more are counted, too, if they exist.
func Measure(ctx context.Context, dir string, more ...string) (Usage, error) {
	return measure(ctx, dir, more, func(w *walk) error { return w.pause(ctx) })
}

func measure(ctx context.Context, dir string, more []string, pause func(*walk) error) (Usage, error) {
	w := walk{begun: time.Now()}
	for n, dir := range append([]string{dir}, more...) {
		err := w.run(ctx, dir, func() error { return pause(&w) })
		switch {
		case err == nil, n > 0 && errors.Is(err, fs.ErrNotExist):
		case n > 0 && errors.Is(err, fs.ErrPermission):
			w.tally.miss(err)
		default:
			return w.usage(), fmt.Errorf("count what %s holds: %w", dir, err)
		}
	}
	u := w.usage()
	u.Finished = time.Now()
	return u, nil
}

// Count is Measure without pauses, for callers that wait for the result. It uses a whole CPU. When
// ctx ends it returns at once.
func Count(ctx context.Context, dir string, more ...string) (Usage, error) {
	return measure(ctx, dir, more, func(*walk) error { return context.Cause(ctx) })
}

// walk is one walk over a tree, in slices.
type walk struct {
	tally tally
	begun time.Time
	cpu   time.Duration
}

func (w *walk) usage() Usage {
	u := w.tally.usage()
	u.Begun, u.CPU = w.begun, w.cpu
	return u
}

// run walks all of dir. Between two slices it calls pause, and ends if that returns an error.
func (w *walk) run(ctx context.Context, dir string, pause func() error) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	var t *tree
	err := w.spend(func() error {
		var top found
		var err error
		if t, top, err = openTree(dir); err == nil {
			w.take(top)
		}
		return err
	})
	if err != nil {
		return err
	}
	defer t.close()
	for done := false; ; {
		_ = w.spend(func() error { // the function returns no error
			done = w.slice(t)
			return nil
		})
		if done {
			return nil
		}
		if err := pause(); err != nil {
			return err
		}
	}
}

// slice walks until the end of the tree, or until it has used a slice of CPU time.
func (w *walk) slice(t *tree) (done bool) {
	const steps = 32 // steps between two readings of the clock, which is a system call
	until := threadCPU() + slice
	for {
		for range steps {
			if !w.take(t.step()) {
				return true
			}
		}
		if threadCPU() >= until {
			return false
		}
	}
}

// take counts the result of a step, and says whether the walk goes on.
func (w *walk) take(f found) bool {
	switch f.what {
	case file, folder:
		w.tally.add(f.node)
	case mounted:
		w.tally.mounts++
	case missed:
		if f.id != (fileID{}) {
			w.tally.add(f.node)
		}
		w.tally.miss(f.err)
	case nothing:
	case end:
		return false
	}
	return true
}

// spend adds the CPU time of work to that of the walk.
func (w *walk) spend(work func() error) error {
	runtime.LockOSThread() // the clock is that of the thread
	defer runtime.UnlockOSThread()
	from := threadCPU()
	defer func() { w.cpu += threadCPU() - from }()
	return work()
}

func (w *walk) pause(ctx context.Context) error {
	return sleep(ctx, owed(w.cpu, time.Since(w.begun)))
}

// threadCPU returns the CPU time that this thread has used.
func threadCPU() time.Duration {
	var ts unix.Timespec
	// This cannot fail: the clock exists since Linux 2.6.12, and ts is a valid address.
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &ts)
	return time.Duration(ts.Nano())
}

// sleep waits for d. If ctx ends before, it returns the cause.
func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return context.Cause(ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
