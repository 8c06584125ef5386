package shares

import (
	"strings"
	"testing"
)

// The shares of a task's only process have no effect, so they are reported, also by a resize, which
// applies its other settings.
func TestSharesOfOnlyProcess(t *testing.T) {
	requireCPUController(t)
	f := newFixture(t)
	out := f.run("t", `{processes: [{name: p, argv: [sleep, "100"], resources: {cpu: 0.5, ram: 32MB}}]}`)
	checkContains(t, out, "not applied: cpu of process p: the task has no other process")

	checkContains(t, f.dewar("resize", "t", "p", "--io-weight", "500"), "not applied: io.weight of process p: the task has no other process")
	checkContains(t, f.dewar("resize", "t", "p", "--cpu", "2", "--ram", "128MB"), "not applied: cpu of process p: the task has no other process")
	f.dewar("exec", "t", "--", "sh", "-c", allocate(48))

	f.dewar("resize", "t", "p", "--cpu", "0.25", "--cpu-hard=true")
	if out := f.dewar("status", "t"); strings.Contains(out, "cpu of process p") {
		t.Errorf("a cpu that sets the quota is reported:\n%s", out)
	}
}
