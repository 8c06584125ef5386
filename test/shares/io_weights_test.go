package shares

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// io.weight divides a busy disk between the processes of a task and between tasks, with either
// mechanism of the kernel, and follows a resize.
func TestIOWeights(t *testing.T) {
	needs.Repeat(t, needs.InV1Guest|needs.InV2Guest|needs.InOtherGuests)
	requireController(t, "io")
	for name, enable := range map[string]func(*testing.T, string){"bfq": useBFQ, "iocost": useIOCost} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			enable(t, f.useNewDisk(slowDisk))
			l := newIOLoads(t)
			out := f.run("both", fmt.Sprintf(`{processes: [{%s}, {%s, resources: {io: {weight: 1000}}}]}`,
				l.process("low", busyReader), l.process("high", busyReader)))
			if strings.Contains(out, "not applied") {
				t.Errorf("dewar run warned: %s", out)
			}
			l.checkFaster("high", "low")
			f.dewar("resize", "both", "high", "--io-weight", "5")
			l.checkFaster("low", "high")
			f.dewar("kill", "--now", "both")

			f.checkTaskIOWeights(l, func() {})
		})
	}
}

// In scopes, the weights keep their proportion although systemd scales them for BFQ, and survive
// a daemon-reload.
func TestSystemdIOWeights(t *testing.T) {
	needs.Systemd(t)
	f := newFixture(t)
	useBFQ(t, f.useNewDisk(slowDisk))
	f.checkTaskIOWeights(newIOLoads(t), func() { f.systemctl("daemon-reload") })
}

// checkTaskIOWeights runs a task with a weight next to one without, and then gives the other one
// its first weight. It calls disturb before each measurement.
func (f *fixture) checkTaskIOWeights(l ioLoads, disturb func()) {
	f.t.Helper()
	f.run("plain", fmt.Sprintf(`{processes: [{%s}]}`, l.process("plain", busyReader)))
	f.run("weighted", fmt.Sprintf(`{resources: {io: {weight: 900}}, processes: [{%s}]}`, l.process("weighted", busyReader)))
	disturb()
	l.checkFaster("weighted", "plain")
	f.dewar("resize", "weighted", "--io-weight", "110")
	f.dewar("resize", "plain", "--io-weight", "1000")
	disturb()
	l.checkFaster("plain", "weighted")
}

// On a disk that ignores weights, a task starts and is resized with a warning. With BFQ, a
// resize warns about a weight above its range.
func TestIOWeightNotApplied(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	requireController(t, "io")
	f := newFixture(t)
	disk := f.useNewDisk(0)
	reason := "disk " + disk + " does not use the BFQ scheduler"
	out := f.run("t", `{resources: {io: {weight: 50}}, processes: [
  {name: first, cmdline: exec sleep 600},
  {name: later, cmdline: "true", after: [first], resources: {io: {weight: 20}}}]}`)
	checkContains(t, out, "warning: not applied: io.weight: "+reason, "warning: not applied: io.weight of process later: "+reason)
	checkContains(t, f.dewar("status", "t"), "not applied", "io.weight: "+reason)
	doctor, _ := f.try("doctor")
	checkContains(t, doctor, "task t: io.weight: "+reason, "not applied: "+reason)
	checkContains(t, f.dewar("resize", "t", "--io-weight", "200"), "warning: not applied: io.weight: "+reason)

	useBFQ(t, disk)
	checkContains(t, f.dewar("resize", "t", "--io-weight", "5000"), "warning: not applied: io.weight: the disk's scheduler counts at most 1000")
	f.dewar("resize", "t", "--io-weight", "200")
	if status := f.dewar("status", "t"); strings.Contains(status, "io.weight:") {
		t.Errorf("the weight is still reported as not applied:\n%s", status)
	}
}
