package watch

import (
	"fmt"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/test/support/bubble"
)

func TestExtraProbes(t *testing.T) {
	const never = 1000
	for name, tc := range map[string]struct {
		passesFrom      int // number of the first probe that passes
		timeout, delay  time.Duration
		hangs           bool
		probes, results string // within 21s
	}{
		"up at once": {passesFrom: 0, timeout: time.Second, results: "[0s ok]"},
		"up soon":    {passesFrom: 2, timeout: time.Second, results: "[0s fail 300ms ok extra 10.3s ok]"},
		"never up": {passesFrom: never, timeout: time.Second, results: "[0s fail 10s fail 20s fail]",
			probes: "[0s 100ms 300ms 700ms 1.5s 3.1s 6.3s 10s 16.4s 20s]"},
		"slow probes do not delay attempts": {passesFrom: never, timeout: 8 * time.Second, hangs: true, results: "[8s fail 18s fail]",
			probes: "[0s 8.1s 10s 18.2s 20s]"},
		"delayed, up at once": {passesFrom: 0, timeout: time.Second, delay: 9 * time.Second, results: "[0s ok extra 10s ok]"},
		"delayed, never up":   {passesFrom: never, timeout: time.Second, delay: 9 * time.Second, results: "[9s fail 19s fail]"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				p := newFakeProber(0, judge.OK)
				p.duration = func(n int) time.Duration {
					if tc.hangs {
						return time.Hour
					}
					p.outcome = map[bool]judge.Outcome{true: judge.OK, false: judge.Fail}[n+1 >= tc.passesFrom] // of the next probe
					return 0
				}
				if tc.passesFrom > 0 {
					p.outcome = judge.Fail
				}
				w, start := New("task"), time.Now()
				w.boot = func() int64 { return int64(time.Since(start)) }
				defer w.Stop()
				spec := newSpec("liveness", 10*time.Second, tc.timeout, p)
				spec.Eager, spec.Delay = true, tc.delay
				w.Add(spec)
				time.Sleep(21 * time.Second)
				results, _ := w.Drain()
				var got []any
				for _, r := range results {
					got = append(got, r.At.Sub(start), r.Probe.Outcome)
					if r.Early > 0 {
						got = append(got, "extra")
					} else if r.Probe.Outcome == judge.OK {
						break // later attempts drift
					}
				}
				if fmt.Sprint(got) != tc.results {
					t.Errorf("got results %v, want %s", got, tc.results)
				}
				if tc.probes != "" && fmt.Sprint(p.offsets()) != tc.probes {
					t.Errorf("got probes at %v, want %s", p.offsets(), tc.probes)
				}
			})
		})
	}
}
