package why

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/taskdir/usage"
)

// A starved check has no verdict, but its task is listed and its process is explained.
func TestStarvedCheck(t *testing.T) {
	for probes, want := range map[int]bool{2: false, 3: true} {
		v := unhealthyTask(t)
		v.State.Processes[0].Checks[0].Judged = judge.State{Verdict: judge.Healthy, Inconclusive: probes}
		got := Explain(v, AllProcesses, TaskOnly).String()
		if listed := ExhaustsResource(v, usage.NewReader()); listed != want || strings.Contains(got, "stderr:") != want {
			t.Errorf("after %d inconclusive probes: listed is %v, got\n%s", probes, listed, got)
		}
	}
}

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
		if got := strings.Join(x.Report().Causes, "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
