package supervisor

import (
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A failure caused by silence is excused if the target was throttled since the previous probe.
// An immediate bad response is never excused.
func TestTimeoutIsInconclusiveWhenThrottled(t *testing.T) {
	needs.AnyUser(t)
	for _, timedOut := range []bool{true, false} {
		s := &pressureMonitor{}
		f := &fairProber{
			Prober: constantProber{healthcheck.Result{Outcome: judge.Fail}}, snoozed: new(atomic.Bool),
			snoozeFile: filepath.Join(t.TempDir(), snoozeFileName), pressure: s, passive: timedOut,
		}
		throttled := func(n int64) judge.Outcome {
			s.last = pressureReading{at: time.Now(), contention: []cgroup.Contention{{Throttled: n}}}
			return f.Probe(time.Now().Add(time.Minute)).Outcome
		}
		throttled(1)
		want := judge.Fail
		if timedOut {
			want = judge.Inconclusive
		}
		if got := throttled(2); got != want {
			t.Errorf("timeout %t, throttled since the last probe: got %s, want %s", timedOut, got, want)
		}
		if got := throttled(2); got != judge.Fail {
			t.Errorf("timeout %t, not throttled since the last probe: got %s", timedOut, got)
		}
	}
}

// A starting target gets one more attempt for each interval that it has waited for a CPU.
func TestStartAllowance(t *testing.T) {
	needs.AnyUser(t)
	for _, c := range []struct {
		name       string
		contention cgroup.Contention
		missed     int
		want       int
	}{
		{"idle host", cgroup.Contention{Queued: 400 * time.Millisecond}, 0, 0},
		{"busy host", cgroup.Contention{Queued: 2500 * time.Millisecond}, 0, 3},
		{"probes take three intervals", cgroup.Contention{Queued: 2500 * time.Millisecond}, 2, 1},
		{"own quota", cgroup.Contention{Queued: 2500 * time.Millisecond, Throttled: 28}, 0, 0},
	} {
		a := startAllowance{
			pressure: &pressureMonitor{last: pressureReading{contention: []cgroup.Contention{c.contention}}},
			baseline: pressureReading{contention: []cgroup.Contention{{}}},
			interval: time.Second,
		}
		excused := 0
		for range 10 {
			if a.excuse(healthcheck.Result{Outcome: judge.Fail}, c.missed).Outcome == judge.Inconclusive {
				excused++
			}
		}
		if excused != c.want {
			t.Errorf("%s: %d failures were excused, want %d", c.name, excused, c.want)
		}
	}
}
