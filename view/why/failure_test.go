package why

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/taskdir/usage"
)

func TestExplainCPU(t *testing.T) {
	reading := func(cpu time.Duration, periods, throttled int64) (r usage.Reading) {
		r.CPU = cpu
		r.Periods = periods
		r.ThrottledPeriods = throttled
		return r
	}
	sample := func(second int64, process, task usage.Reading) usage.Sample {
		return usage.Sample{At: time.Unix(second, 0), Task: task, Processes: []usage.Process{{Name: "web", Reading: process}}}
	}
	start := reading(time.Second, 100, 100)
	light := reading(1100*time.Millisecond, 110, 101)
	busy := reading(1900*time.Millisecond, 110, 100)
	throttled := reading(1100*time.Millisecond, 110, 110)
	before := sample(1, start, start)
	for name, c := range map[string]struct {
		before, after usage.Sample
		want          string
	}{
		"throttled earlier": {before, sample(2, light, light), ""},
		"busy":              {before, sample(2, busy, busy), "web is busy: it uses 90% of a CPU"},
		"process quota":     {before, sample(2, throttled, light), "web is throttled at 10% of a CPU (resources: cpu_hard)"},
		"task quota":        {before, sample(2, light, throttled), "the task is throttled at 10% of a CPU (resources: cpu_hard)"},
		"no first sample":   {usage.Sample{}, before, ""},
		"no second sample":  {before, usage.Sample{}, ""},
	} {
		var x explainer
		x.explainCPU(c.before, c.after)
		if got := strings.Join(x.Causes, "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
