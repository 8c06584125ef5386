package chaos

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/test/support/hostinfo"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
	"github.com/dewarhq/dewar/test/support/wait"
)

// agingTask has a process that crashes and a check that flaps, as often as the file "limit" in the
// sandbox says. The files "restarts" and "probes" have the counts; a flap is two probes.
const agingTask = `{"processes": [
	{
		"name": "crasher", "restart": "always", "min_duration": "1ms", "backoff": {"max": "1ms"},
		"cmdline": "echo $DEWAR_RUN >restarts; until read n <limit && ((DEWAR_RUN < n)); do sleep 0.1; done; echo crashed >&2; exit 1"
	},
	{
		"name": "flapper", "cmdline": "exec sleep 86400",
		"check": {
			"role": "readiness", "interval": "5ms", "timeout": "1h",
			"shell": "read i <probes; until read n <limit && ((i < 2 * n)); do sleep 0.1; done; echo $((i + 1)) >probes; exit $((i % 2))"
		}
	}
]}`

// resourceUse is the amount of one resource that a task uses.
type resourceUse struct {
	name      string
	amount    int64
	maxGrowth int64 // the difference between two measurements that is not a leak
}

// TestResourcesLevelOff compares a task after N restarts and flaps with the same task after 10 N.
func TestResourcesLevelOff(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	n := soak.Times(t, 200)
	f := newFixture(t, programs.Dir(t))
	f.run([]byte(agingTask))
	defer f.dewar("kill", "--now", f.id)

	f.ageTo(n)
	shim := f.shimPID()
	supervisor := f.supervisorPID()
	young := f.measureResources(shim, supervisor)
	f.ageTo(10 * n)
	old := f.measureResources(shim, supervisor) // fails if either was replaced, which would hide a leak

	for i, before := range young {
		seen := fmt.Sprintf("%s: %d after %d, %d after %d", before.name, before.amount, n, old[i].amount, 10*n)
		t.Log(seen)
		soak.Record(t, "a restart and a flap of a check", 10*n, seen)
		if growth := old[i].amount - before.amount; growth > before.maxGrowth {
			t.Errorf("%s grew by %d, want at most %d", before.name, growth, before.maxGrowth)
		}
	}
}

// ageTo lets agingTask continue until it has restarted and flapped n times in total.
func (f *fixture) ageTo(n int) {
	f.t.Helper()
	path := func(name string) string { return filepath.Join(f.dir().Sandbox(), name) }
	wait.Until(f.t, "the first run", func() bool { return hostinfo.FirstLine(path("restarts")) != "" })
	if err := os.WriteFile(path("limit"), fmt.Appendln(nil, n), 0o644); err != nil {
		f.t.Fatal(err)
	}
	for name, want := range map[string]int{"restarts": n, "probes": 2 * n} {
		wait.UntilWithin(f.t, time.Duration(n)*time.Second, fmt.Sprint(want, " ", name), func() bool {
			return hostinfo.FirstLine(path(name)) == strconv.Itoa(want)
		})
	}
}

// measureResources measures the task's directory and daemons. The tolerances are for garbage between two
// collections, a journal between two compactions, and the descriptors of a run or probe that is starting.
func (f *fixture) measureResources(shim, supervisor int) []resourceUse {
	f.t.Helper()
	usage, err := disk.Count(f.t.Context(), string(f.dir()))
	if err != nil {
		f.t.Fatal(err)
	}
	return []resourceUse{
		{name: "shim's memory (KB)", amount: f.privateMemoryKB(shim), maxGrowth: 2048},
		{name: "supervisor's memory (KB)", amount: f.privateMemoryKB(supervisor), maxGrowth: 3072},
		{name: "shim's descriptors", amount: f.countDescriptors(shim), maxGrowth: 16},
		{name: "supervisor's descriptors", amount: f.countDescriptors(supervisor), maxGrowth: 16},
		{name: "disk space (KB)", amount: usage.Bytes >> 10, maxGrowth: 1536},
		{name: "files", amount: usage.Files, maxGrowth: 32},
	}
}

func (f *fixture) privateMemoryKB(pid int) (kb int64) {
	f.t.Helper()
	field := hostinfo.Field(fmt.Sprintf("/proc/%d/status", pid), "RssAnon")
	if _, err := fmt.Sscan(field, &kb); err != nil {
		f.t.Fatalf("read the memory of process %d: %v", pid, err)
	}
	return kb
}

func (f *fixture) countDescriptors(pid int) int64 {
	f.t.Helper()
	entries, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		f.t.Fatal(err)
	}
	return int64(len(entries))
}
