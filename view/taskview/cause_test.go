package taskview

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// A process that spins on a busy host also waits for a CPU, so most of its probes are inconclusive.
// Its outage must not read like one failure that the host caused.
func TestDescribeCheckOfSpinningProcess(t *testing.T) {
	const waited = "the process waited 1s for a CPU"
	for _, failure := range []string{"timed out", strings.Repeat("timed out ", 25)} {
		result := healthcheck.Inconclusive(healthcheck.Result{Reason: failure}, waited)
		got := DescribeCheck(machine.CheckID{Process: "web", Check: "ping"}, &machine.CheckState{
			Judged:  judge.State{Verdict: judge.Healthy, Failures: 1, Inconclusive: 10},
			Results: []machine.ProbeResult{{Outcome: result.Outcome, Reason: result.Reason}},
		})
		const want = "check web/ping is failing (1 failure and at least 10 inconclusive probes): timed out"
		if !strings.HasPrefix(got, want) || !strings.HasSuffix(got, waited) {
			t.Errorf("got %q, want %q first and %q last", got, want, waited)
		}
	}
}
