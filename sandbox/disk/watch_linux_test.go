package disk

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dewarhq/dewar/test/support/bubble"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestWatchReportsOverrun(t *testing.T) {
	needs.Time(t)
	dir := t.TempDir()
	writeFile(t, dir+"/.logs/web/0/stdout", 10_000)
	w := NewWatch(t.Context(), WatchConfig{Dir: dir, Limit: 1 << 20})
	defer w.Close()
	first := <-w.Results()
	if first.Err != nil {
		t.Fatalf("first measurement: %v", first.Err)
	}
	if first.Exceeded {
		t.Fatal("first measurement: Exceeded = true, want false")
	}
	if first.Files != 5 {
		t.Fatalf("first measurement: Files = %v, want 5", first.Files)
	}
	writeFile(t, dir+"/big", 2<<20)
	grown := time.Now()
	for m := range withinAMinute(t, w) {
		if !m.Exceeded {
			continue
		}
		if m.Bytes < 2<<20 || m.Started.Before(grown) {
			t.Errorf("over: %+v", m)
		}
		t.Logf("the overrun was reported after %v", time.Since(grown))
		return
	}
}

// withinAMinute yields the results of w and fails t after a minute. On an idle host 10 s
// suffice; see TestOverrunDetectionBound.
func withinAMinute(t *testing.T, w *Watch) func(func(Measurement) bool) {
	return func(yield func(Measurement) bool) {
		timeout := time.After(time.Minute)
		for {
			select {
			case m := <-w.Results():
				if !yield(m) {
					return
				}
			case <-timeout:
				t.Error("no result within a minute")
				return
			}
		}
	}
}

// Under synctest time passes when all goroutines sleep: the walks are real, their pauses are not.
func TestWatchConfirmsOverrun(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir+"/big", 2<<20)
	bubble.Test(t, func(t *testing.T) {
		start := time.Now()
		w := NewWatch(t.Context(), WatchConfig{Dir: dir, Limit: 1 << 20})
		first := <-w.Results()
		if first.Exceeded || !first.Usage.Exceeds(1<<20) {
			t.Errorf("first walk: got %+v, want an unconfirmed overrun", first)
		}
		second := <-w.Results()
		if !second.Exceeded {
			t.Errorf("second walk: got %+v, want a confirmed overrun", second)
		}
		// The pauses depend on real CPU time.
		if elapsed, cpu := time.Since(start), first.CPU+second.CPU; elapsed > cpu*cpuShareDivisor {
			t.Errorf("two walks that used %v of CPU took %v", cpu, elapsed)
		}
		must(t, os.Truncate(dir+"/big", 0))
		if m := <-w.Results(); m.Exceeded || m.Usage.Exceeds(1<<20) {
			t.Errorf("after truncation: got %+v", m)
		}
		must(t, os.Truncate(dir+"/big", 0))
		w.Close()
	})
}

func TestWatchKeepsLatestResult(t *testing.T) {
	dir := t.TempDir()
	bubble.Test(t, func(t *testing.T) {
		w := NewWatch(t.Context(), WatchConfig{Dir: dir, Limit: 0})
		defer w.Close()
		time.Sleep(time.Minute)
		synctest.Wait()
		m := <-w.Results()
		if age := time.Since(m.Finished); age > idleWalkInterval {
			t.Errorf("the result is %v old", age)
		}
	})
}

func TestWatchSlowsDownWhileUnchanged(t *testing.T) {
	dir := t.TempDir()
	bubble.Test(t, func(t *testing.T) {
		w := NewWatch(t.Context(), WatchConfig{Dir: dir, Limit: 1 << 30})
		defer w.Close()
		last := <-w.Results()
		for i, want := range []time.Duration{walkInterval, idleWalkInterval, idleWalkInterval, walkInterval} {
			if i == 2 {
				writeFile(t, dir+"/new", 1<<20)
			}
			m := <-w.Results()
			slow := max(last.CPU, m.CPU) > timeSlice // on a busy host
			if got := m.Started.Sub(last.Started); got != want && !slow {
				t.Errorf("walk %d started after %v, want %v", i+2, got, want)
			}
			last = m
		}
	})
}

func TestWatchReportsErrors(t *testing.T) {
	dir := t.TempDir() + "/none"
	bubble.Test(t, func(t *testing.T) {
		w := NewWatch(t.Context(), WatchConfig{Dir: dir, Limit: 1})
		defer w.Close()
		if m := <-w.Results(); !errors.Is(m.Err, os.ErrNotExist) || m.Exceeded {
			t.Errorf("missing directory: got %+v", m)
		}
		must(t, os.Mkdir(dir, 0o755))
		if m := <-w.Results(); m.Err != nil || m.Files != 1 {
			t.Errorf("after creating the directory: got %+v", m)
		}
	})
}
