package supervisor

import (
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// A check that fails because of silence is excused if the target was throttled since
// the attempt before. A wrong answer that comes at once is never excused.
func TestFairToTheSilent(t *testing.T) {
	for _, silence := range []bool{true, false} {
		s := &pressure{}
		f := &fairAsker{
			Asker: fixedAnswer{healthcheck.Answer{Outcome: judge.Fail}}, snoozed: new(atomic.Bool),
			snoozeFile: filepath.Join(t.TempDir(), snoozeName), pressure: s, silence: silence,
		}
		throttled := func(n int64) judge.Outcome {
			s.last = pressureReading{at: time.Now(), of: []cgroup.Contention{{Throttled: n}}}
			return f.Ask(time.Now().Add(time.Minute)).Outcome
		}
		throttled(1)
		want := judge.Fail
		if silence {
			want = judge.Inconclusive
		}
		if got := throttled(2); got != want {
			t.Errorf("silence %t, throttled since the last attempt: %s, want %s", silence, got, want)
		}
		if got := throttled(2); got != judge.Fail {
			t.Errorf("silence %t, not throttled since the last attempt: %s", silence, got)
		}
	}
}
