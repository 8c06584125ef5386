package sandbox

import (
	"os"
	"slices"
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// An older supervisor lists only defaults, which doctor and resize must not warn about.
func TestNotAppliedOfOlderSupervisor(t *testing.T) {
	dir := task.Dir(t.TempDir())
	old, err := os.ReadFile("testdata/groups-ae190f74.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir.Cgroups(), old, 0o640); err != nil {
		t.Fatal(err)
	}
	groups, _, err := ReadCgroups(dir)
	if err != nil || len(groups.Unapplied) != 1 || len(groups.NotApplied()) > 0 {
		t.Fatalf("ReadCgroups = %+v, %v; want one default", groups, err)
	}

	groups.Unapplied = append(groups.Unapplied, cgroup.Unapplied{Resource: cgroup.Swap, Reason: "no swap space"})
	if err := groups.Write(dir); err != nil {
		t.Fatal(err)
	}
	groups, _, err = ReadCgroups(dir)
	if want := []string{"swap: no swap space"}; err != nil || !slices.Equal(groups.NotApplied(), want) {
		t.Errorf("NotApplied = %q, %v; want %q", groups.NotApplied(), err, want)
	}
}
