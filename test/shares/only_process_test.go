package shares

import (
	"strings"
	"testing"
)

// The shares of a task's only process have no effect, so they are reported, and cannot be resized.
func TestSharesOfOnlyProcess(t *testing.T) {
	requireCPUController(t)
	f := newFixture(t)
	out := f.run("t", `{processes: [{name: p, argv: [sleep, "100"], resources: {cpu: 0.5}}]}`)
	checkContains(t, out, "not applied: cpu of process p: the task has no other process")

	for flag, value := range map[string]string{"--cpu": "2", "--io-weight": "500"} {
		out, err := f.try("resize", "t", "p", flag, value)
		if err == nil {
			t.Errorf("resize %s succeeded: %s", flag, out)
		}
		checkContains(t, out, "would have no effect: the task has no other process")
	}

	f.dewar("resize", "t", "p", "--cpu", "0.25", "--cpu-hard=true")
	if out := f.dewar("status", "t"); strings.Contains(out, "cpu of process p") {
		t.Errorf("a cpu that sets the quota is reported:\n%s", out)
	}
}
