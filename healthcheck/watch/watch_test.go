package watch

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/test/support/bubble"
	"github.com/dewarhq/dewar/test/support/needs"
)

// fakeProber returns after a delay, or when it is closed, and records when it was probed.
type fakeProber struct {
	duration func(n int) time.Duration // duration of the nth attempt, from 0
	outcome  judge.Outcome

	mu         sync.Mutex
	starts     []time.Time
	running    atomic.Int32
	overlapped atomic.Bool
	closed     chan struct{}
	once       sync.Once
}

func newFakeProber(d time.Duration, o judge.Outcome) *fakeProber {
	return &fakeProber{duration: func(int) time.Duration { return d }, outcome: o, closed: make(chan struct{})}
}

func (p *fakeProber) Probe(deadline time.Time) healthcheck.Result {
	if p.running.Add(1) > 1 {
		p.overlapped.Store(true)
	}
	defer p.running.Add(-1)
	p.mu.Lock()
	n := len(p.starts)
	p.starts = append(p.starts, time.Now())
	p.mu.Unlock()
	result := healthcheck.Result{Outcome: p.outcome}
	d := p.duration(n)
	if until := time.Until(deadline); d > until {
		d, result = until, healthcheck.Result{Outcome: judge.Fail, Reason: "timeout"}
	}
	select {
	case <-time.After(d):
		return result
	case <-p.closed:
		return healthcheck.Result{Outcome: judge.Fail, Reason: "closed"}
	}
}

func (p *fakeProber) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

// offsets returns the start times of the attempts, relative to the first.
func (p *fakeProber) offsets() (values []time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, at := range p.starts {
		values = append(values, at.Sub(p.starts[0]))
	}
	return values
}

func newSpec(check string, interval, timeout time.Duration, a healthcheck.Prober) Spec {
	return Spec{Process: "web", Check: check, Interval: interval, Timeout: timeout, Prober: a}
}

func seconds(values ...float64) (d []time.Duration) {
	for _, s := range values {
		d = append(d, time.Duration(s*float64(time.Second)))
	}
	return d
}

// While probes fail, attempts start one interval apart, however long they take. If one is still
// running when more than half of the next interval is over, the next one is skipped.
func TestIntervalIsStartToStart(t *testing.T) {
	for name, c := range map[string]struct {
		timeout, duration time.Duration
		starts            []time.Duration
		missed            int
	}{
		"quick":                  {time.Second, 100 * time.Millisecond, seconds(0, 10, 20, 30, 40), 0},
		"as long as the timeout": {9 * time.Second, time.Minute, seconds(0, 10, 20, 30, 40), 0},
		"timeout is interval":    {10 * time.Second, time.Minute, seconds(0, 10, 20, 30, 40), 0},
		"a little longer":        {12 * time.Second, time.Minute, seconds(0, 12, 24, 40, 52), 1},
		"much longer":            {17 * time.Second, time.Minute, seconds(0, 20, 40, 60, 80), 4},
		"longer than two":        {26 * time.Second, time.Minute, seconds(0, 30, 60, 90, 120), 8},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				target := newFakeProber(c.duration, judge.Fail)
				w := New("t")
				defer w.Stop()
				w.Add(newSpec("live", 10*time.Second, c.timeout, target))
				var results []Result
				for len(results) < len(c.starts) {
					<-w.Ready()
					more, _ := w.Drain()
					results = append(results, more...)
				}
				if got := target.offsets()[:len(c.starts)]; !slices.Equal(got, c.starts) || target.overlapped.Load() {
					t.Errorf("attempts started at %v (concurrently: %t), want %v", got, target.overlapped.Load(), c.starts)
				}
				missed := 0
				for _, result := range results {
					missed += result.Missed
					if result.Probe.Outcome != judge.Fail {
						t.Errorf("got %+v, want Fail", result)
					}
				}
				if missed != c.missed {
					t.Errorf("got %d missed attempts, want %d", missed, c.missed)
				}
			})
		})
	}
}

// The attempts of a healthy target drift to their offset, never to an earlier time, and another
// Watch arrives at the same offset.
func TestOffsetConverges(t *testing.T) {
	const interval = 8 * time.Second
	var offsets []int64
	for round := range 2 {
		bubble.Test(t, func(t *testing.T) {
			start := time.Now()
			target := newFakeProber(time.Millisecond, judge.OK)
			w := New("t")
			w.boot = func() int64 { return int64(time.Since(start)) + int64(len(offsets))*int64(3*time.Second) }
			w.Add(newSpec("live", interval, time.Second, target))
			time.Sleep(12 * interval)
			if !w.Stop() {
				t.Error("Stop() = false, want true")
			}
			after := target.offsets()
			for i, at := range after[1:] {
				gap := at - after[i]
				maxGap := interval + interval/8
				if i >= 8 { // the offset has been reached
					maxGap = interval
				}
				if gap < interval || gap > maxGap {
					t.Errorf("round %d: attempt %d started %v after the previous one, want %v to %v", round, i+1, gap, interval, maxGap)
				}
			}
			offsets = append(offsets, (int64(after[len(after)-1])+int64(len(offsets))*int64(3*time.Second))%int64(interval))
		})
	}
	if offsets[0] != offsets[1] {
		t.Errorf("got offsets %v, want the same twice", offsets)
	}
}

// Attempts at their final position stay there, exactly one interval apart, although two clocks
// cannot be read at the same moment.
func TestOffsetIsStable(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const interval = time.Second
		start := time.Now()
		reads := time.Duration(0)
		target := newFakeProber(time.Millisecond, judge.OK)
		w := New("t")
		w.boot = func() int64 { reads++; return int64(time.Since(start) + reads) }
		w.Add(newSpec("live", interval, interval, target))
		time.Sleep(1000*interval + interval/2)
		w.Stop()
		if n := len(target.offsets()); n < 1000 { // one of 1001 may be lost while moving
			t.Errorf("%d attempts in 1000 intervals", n)
		}
	})
}

// A Probe that does not return is reported once per interval. If it returns later, its result is
// reported, too.
func TestHungProbeIsReported(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const interval = 10 * time.Second
		hung := make(hangingProber)
		w := New("t")
		defer w.Stop()
		w.Add(newSpec("live", interval, time.Second, hung))
		time.Sleep(5*interval + interval/2)
		results, _ := w.Drain()
		if len(results) != 6 {
			t.Errorf("got %+v, want 6 results", results)
		}
		for i, result := range results {
			want := time.Duration(i)*interval + time.Second + hungTimeout
			if a := result.Probe; a.Outcome != judge.Inconclusive || !strings.HasPrefix(a.Reason, "the probe has been hung for ") || a.Latency < want || a.Latency > want+time.Second {
				t.Errorf("got %+v, want an inconclusive result after %v", result, want)
			}
		}
		close(hung)
		time.Sleep(interval)
		results, _ = w.Drain()
		if len(results) < 2 {
			t.Fatalf("after the probe returned: got %+v, want at least 2 results", results)
		}
		if results[0].Probe.Outcome != judge.OK {
			t.Errorf("after the probe returned: results[0].Probe.Outcome = %v, want %v", results[0].Probe.Outcome, judge.OK)
		}
		if results[1].Missed != 4 {
			t.Errorf("after the probe returned: results[1].Missed = %v, want 4", results[1].Missed)
		}
	})
}

// hangingProber returns only when the channel is closed, whatever the deadline.
type hangingProber chan struct{}

func (h hangingProber) Probe(time.Time) healthcheck.Result {
	<-h
	return healthcheck.Result{Outcome: judge.OK}
}

func (hangingProber) Close() error { return nil }

// The next run is checked although the attempt for the previous one never returns.
func TestHungProbeDoesNotBlockReplacement(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		hung := make(hangingProber)
		w := New("t")
		defer w.Stop()
		defer close(hung)
		w.Add(newSpec("live", time.Second, time.Second, hung))
		time.Sleep(time.Second)
		next := newFakeProber(0, judge.OK)
		w.Add(newSpec("live", time.Second, time.Second, next))
		time.Sleep(time.Second / 2)
		if len(next.offsets()) != 0 {
			t.Error("the new check was probed while the old attempt could still return")
		}
		time.Sleep(10 * time.Second)
		if results, _ := w.Drain(); len(results) < 8 || len(next.offsets()) != len(results) {
			t.Errorf("got %d results for %d attempts", len(results), len(next.offsets()))
		}
	})
}

// However many checks are added at once, at any interval, their attempts are spread.
func TestAttemptsAreSpread(t *testing.T) {
	needs.Time(t)
	const n = 2000
	for _, interval := range []time.Duration{time.Second, 10 * time.Second} {
		t.Run(interval.String(), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				targets := make([]*fakeProber, n)
				specs := make([]Spec, n)
				for i := range targets {
					targets[i] = newFakeProber(2*time.Millisecond, judge.OK)
					specs[i] = newSpec(fmt.Sprint(i), interval, interval/2, targets[i])
				}
				w := New("t")
				start := time.Now()
				w.Add(specs...)
				time.Sleep(10 * interval)
				w.Stop()
				bins := make(map[time.Duration]int)
				peak := 0
				for _, target := range targets {
					if first := target.starts[0].Sub(start); first > 3*interval/4 {
						t.Errorf("a check was first probed after %v", first)
					}
					for i, at := range target.starts {
						bins[at.Sub(start)/(10*time.Millisecond)]++
						if i > 0 && at.Sub(target.starts[i-1]) > interval+interval/4 {
							t.Errorf("%v passed between two attempts", at.Sub(target.starts[i-1]))
						}
					}
				}
				for _, count := range bins {
					peak = max(peak, count)
				}
				mean := n * float64(10*time.Millisecond) / float64(interval)
				t.Logf("attempts per 10 ms: mean %.0f, maximum %d", mean, peak)
				if float64(peak) > 3*mean {
					t.Errorf("%d attempts started within 10 ms, want at most 3 times the mean of %.0f", peak, mean)
				}
			})
		})
	}
}

// A check that replaces another one waits until that one's attempt has ended, whose result is
// not reported.
func TestReplaceCheck(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		old := newFakeProber(time.Hour, judge.OK)
		stubborn := &closeErrorProber{fakeProber: old}
		w := New("t")
		defer w.Stop()
		w.Add(newSpec("live", time.Second, 5*time.Second, stubborn))
		time.Sleep(time.Second)
		next := newFakeProber(0, judge.OK)
		q := newSpec("live", time.Second, time.Second, next)
		q.Run = 1
		w.Add(q)
		time.Sleep(time.Second)
		if len(next.offsets()) != 0 {
			t.Fatal("the new check was probed during the old attempt")
		}
		time.Sleep(4 * time.Second)
		results, _ := w.Drain()
		if len(results) == 0 || len(next.offsets()) == 0 {
			t.Fatal("the new check was never probed")
		}
		for _, result := range results {
			if result.Run != 1 {
				t.Errorf("got a result of the replaced check: %+v", result)
			}
		}
		w.Drop("web", "live")
		synctest.Wait()
		if results, _ := w.Drain(); len(results) > 0 || w.timer.Stop() {
			t.Errorf("a dropped check left results %v or a timer", results)
		}
	})
}

// closeErrorProber is a target that ignores Close, which returns an error.
type closeErrorProber struct{ *fakeProber }

func (*closeErrorProber) Close() error { return errors.New("cannot be closed") }

func TestStop(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := New("t")
		if !w.Stop() {
			t.Error("Stop() = false for an empty Watch")
		}
		w = New("t")
		w.Add(newSpec("polite", time.Second, 5*time.Second, newFakeProber(time.Hour, judge.OK)))
		w.Add(newSpec("stubborn", time.Second, 5*time.Second, &closeErrorProber{newFakeProber(time.Hour, judge.OK)}))
		time.Sleep(time.Second)
		start := time.Now()
		if w.Stop() || time.Since(start) != stopTimeout {
			t.Errorf("Stop with a hung attempt took %v", time.Since(start))
		}
		if _, errs := w.Drain(); len(errs) != 1 || !strings.Contains(errs[0].Error(), "cannot be closed") {
			t.Errorf("errors: %v", errs)
		}
		w.Add(newSpec("late", time.Second, time.Second, newFakeProber(0, judge.OK)))
		time.Sleep(10 * time.Second) // long enough for the stubborn target to end
		if results, _ := w.Drain(); len(results) != 0 {
			t.Errorf("got results after Stop: %v", results)
		}
	})
}

func TestDiscountStall(t *testing.T) {
	at := time.Now()
	for name, c := range map[string]struct {
		late, gap, asleep time.Duration
		timeout           time.Duration
		outcome, want     judge.Outcome
	}{
		"in time":                      {10e6, 125e6, 0, time.Second, judge.Fail, judge.Fail},
		"started late":                 {510e6, 0, 0, time.Second, judge.Fail, judge.Inconclusive},
		"stopped":                      {0, 510e6, 0, time.Second, judge.Fail, judge.Inconclusive},
		"suspended":                    {0, 0, 510e6, time.Second, judge.Fail, judge.Inconclusive},
		"stopped, and ok":              {0, time.Minute, 0, time.Second, judge.OK, judge.OK},
		"stopped, misconfigured":       {0, time.Minute, 0, time.Second, judge.Misconfigured, judge.Misconfigured},
		"short stall, short timeout":   {70e6, 70e6, 0, 100e6, judge.Fail, judge.Fail},
		"under half of a long timeout": {0, 4e9, 0, 10 * time.Second, judge.Fail, judge.Fail},
	} {
		t.Run(name, func(t *testing.T) {
			a := attempt{late: c.late, maxGap: c.gap, start: at, boot: 5e9}
			results := Result{Probe: healthcheck.Result{Outcome: c.outcome, Reason: strings.Repeat("é", 200)}, At: at.Add(time.Second), Boot: 6e9 + int64(c.asleep)}
			got := a.discountStall(results, c.timeout)
			if got.Outcome != c.want || len(got.Reason) > 256 && got.Outcome == judge.Inconclusive {
				t.Errorf("%+v, want %s", got, c.want)
			}
		})
	}
}

// With a very short timeout the clock is not read all the time.
func TestTinyTimeout(t *testing.T) {
	w := New("t")
	w.Add(newSpec("hasty", time.Hour, 1, &closeErrorProber{newFakeProber(20*time.Millisecond, judge.OK)}))
	<-w.Ready()
	if results, errs := w.Drain(); len(results) != 1 || errs != nil {
		t.Errorf("got %+v, %v; want one result and no errors", results, errs)
	}
	w.Stop()
}
