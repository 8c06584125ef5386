package why

import (
	"strings"
	"testing"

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

func TestExplainThrottling(t *testing.T) {
	reading := func(periods, throttled int64) (r usage.Reading) {
		r.Periods = periods
		r.ThrottledPeriods = throttled
		return r
	}
	for name, c := range map[string]struct {
		process, task usage.Reading
		want          string
	}{
		"only at its start": {process: reading(1000, 200)},
		"just started":      {process: reading(10, 10)},
		"process quota":     {process: reading(100, 90), want: "web is throttled at its limit for 90% of its busy time (resources: cpu_hard)"},
		"task quota":        {task: reading(100, 90), want: "the task is throttled at its limit for 90% of its busy time (resources: cpu_hard)"},
	} {
		sample := usage.Sample{Task: c.task, Processes: []usage.Process{{Name: "web", Reading: c.process}}}
		x := explainer{resources: describeResources(sample, AllProcesses)}
		x.explainThrottling()
		if got := strings.Join(x.Report().Causes, "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
