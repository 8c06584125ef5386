package shares

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

const (
	smallTask = `{resources: {cpu: 0.25}, processes: [{LOOP(small)}]}`
	largeTask = `{resources: {cpu: 2}, processes: [{LOOP(large)}]}`
)

// Tasks divide a CPU in proportion to their cpu, also after a resize.
func TestTaskShares(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	requireCPUController(t)
	requireTwoCPUs(t)
	f := newFixture(t)
	if out := f.run("small", smallTask) + f.run("large", largeTask); strings.Contains(out, "not applied") {
		t.Errorf("unexpected warning: %s", out)
	}
	f.CheckRatio("large", "small", 8)

	f.dewar("resize", "large", "--cpu", "0.001") // counts as 0.1
	f.CheckRatio("small", "large", 2.5)
}

// A task cannot get more than the share of all of the host's CPUs.
func TestTaskShareIsAtMostHost(t *testing.T) {
	requireCPUController(t)
	if runtime.NumCPU() > 50 {
		t.Skip(needs.Prefix + "at most 50 CPUs")
	}
	f := newFixture(t)
	f.run("greedy", `{resources: {cpu: 1000}, processes: [{LOOP(greedy)}]}`)
	f.run("whole", `{resources: {cpu: 50}, processes: [{LOOP(whole)}]}`)
	f.CheckRatio("greedy", "whole", 1)
}

// A positive nice lowers a task's share by a factor of 1.25 per step, down to that of 0.1 CPUs.
func TestTaskNice(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	requireCPUController(t)
	for name, c := range map[string]struct {
		file  string
		ratio float64
	}{
		"task":         {`{nice: 5, processes: [{LOOP(low)}]}`, 3},
		"only process": {`{processes: [{LOOP(low), nice: 19}, {name: last, cmdline: "true", final: true}]}`, 10},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.run("normal", `{processes: [{LOOP(normal)}]}`)
			f.run("low", c.file)
			f.CheckRatio("normal", "low", c.ratio)
		})
	}
}

// Without cgroups nice works too, even if the kernel schedules each session as a group. It does
// that only in the root cpu cgroup.
func TestNiceWithoutCgroups(t *testing.T) {
	f := newFixture(t)
	f.isolation = "none"
	f.run("t", `{processes: [{LOOP(normal)}, {LOOP(low), nice: 5}, {LOOP(lower), nice: 10}]}`)
	f.CheckRatio("normal", "low", 3)
	f.CheckRatio("low", "lower", 3)
}

// A nice that cannot change the task's share is reported, and the task starts.
func TestNiceNotApplied(t *testing.T) {
	needs.Root(t)
	requireCPUController(t)
	f := newFixture(t)
	out := f.run("negative", `{nice: -5, processes: [{name: p, argv: [sleep, "100"]}]}`)
	checkContains(t, out, "not applied: nice: a negative value")
	out = f.run("lowest", `{nice: 5, resources: {cpu: 0.1}, processes: [{name: p, argv: [sleep, "100"]}]}`)
	checkContains(t, out, "not applied: nice: the task already has the lowest share")

	f.dewar("resize", "lowest", "--cpu", "1")
	if out := f.dewar("status", "lowest"); strings.Contains(out, "lowest share") {
		t.Errorf("nice is still reported after a resize:\n%s", out)
	}
}

// Running tasks and their processes get their shares when the supervisor is upgraded.
func TestUpgradeSetsShares(t *testing.T) {
	needs.AnyUser(t)
	requireCPUController(t)
	requireTwoCPUs(t)
	f := newFixture(t)
	libexec := filepath.Join(t.TempDir(), "libexec")
	install := func(dir string) {
		t.Helper()
		_ = os.Remove(libexec) // it does not exist at first
		if err := os.Symlink(dir, libexec); err != nil {
			t.Fatal(err)
		}
		f.program = filepath.Join(dir, "dewar")
	}
	install(programs.Version(4).Dir(t)) // it sets no weights between tasks
	f.env = []string{"DEWAR_LIBEXEC=" + libexec}
	f.run("small", smallTask)
	f.run("large", `{resources: {cpu: 2}, processes: [{LOOP(large)}, {LOOP(low), nice: 5}]}`)
	f.CheckRatio("large", "small", 1)

	install(programs.Dir(t))
	f.dewar("upgrade", "--all")
	f.CheckRatio("large", "small", 8)
	f.CheckRatio("large", "low", 3)
}
