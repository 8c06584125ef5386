package leader

import (
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

const absentJob fsm.Key = "www/prod/web"

// run runs the commands of a transcript, one per line, and fails if the state rejects one.
func (h *harness) run(t *testing.T, commands string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(commands)) {
		h.out.Reset()
		h.command(strings.TrimSpace(line))
		if strings.HasPrefix(h.out.String(), "refused") {
			t.Fatalf("%s: got %s, want the command to be accepted", strings.TrimSpace(line), &h.out)
		}
		if err := checkInvariants(&h.s); err != nil {
			t.Fatal(err)
		}
	}
}

// stuckUpdate returns a service of three instances on one agent, during an update to instances:
// all that has made instances 0 and 1 absent and has killed the task of instance 2.
func stuckUpdate(t *testing.T, format int, options string) *harness {
	h := newHarness()
	h.s.Format = format
	h.s.Agents = map[string]*fsm.Agent{"a1": {ID: "a1", Host: "host-a1"}} // instances: all requires a host name
	h.run(t, `create www/prod/web 3 service `+options+`
		assign #1 a1
		assign #2 a1
		assign #3 a1
		update www/prod/web 1 everywhere start_timeout=3s watch=1m `+options)
	covered := &fsm.HostsCounted{Job: absentJob, Machines: 1}
	if format >= fsm.SurplusFormat {
		covered.Unneeded = 2
	}
	h.apply(fsm.Event{HostsCounted: covered})
	h.run(t, "killed #1\nafter 3s\nkilled #2\nafter 3s\nkilled #3\nassign #6 a1\nrunning #6")
	h.wantInstances(t, fsm.Absent, fsm.Absent, fsm.Runs)
	return h
}

func (h *harness) wantInstances(t *testing.T, want ...fsm.Wanted) {
	t.Helper()
	var got []fsm.Wanted
	for i := range h.s.Jobs[absentJob].Size {
		got = append(got, h.s.Instances[fsm.Slot{Job: absentJob, Instance: i}].Wanted)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the instances are %v, want %v", got, want)
	}
}

// wantOldRevision checks that an instance has a new task of the job's first revision. The second
// one would never be placed beside its siblings.
func (h *harness) wantOldRevision(t *testing.T, instance int) {
	t.Helper()
	if got := h.s.Tasks[h.s.Instances[fsm.Slot{Job: absentJob, Instance: instance}].Task]; got.Status != fsm.TaskPending || got.Revision != 1 {
		t.Fatalf("instance %d is %s with revision %d, want PENDING with revision 1", instance, got.Status, got.Revision)
	}
}

func TestAbortRestoresAbsentInstances(t *testing.T) {
	h := stuckUpdate(t, fsm.Format, "")
	h.run(t, "abort www/prod/web")
	h.wantInstances(t, fsm.Runs, fsm.Runs, fsm.Runs)
	h.wantOldRevision(t, 0)
	h.wantOldRevision(t, 1)

	h.run(t, "scale www/prod/web 1\nassign #7 a1\nrunning #7\nrestart www/prod/web\nkilled #7")
	h.wantInstances(t, fsm.Runs)
	h.wantOldRevision(t, 0)
}

func TestKillDuringUpdateStopsAbsentInstances(t *testing.T) {
	h := stuckUpdate(t, fsm.Format, "")
	h.run(t, "kill www/prod/web")
	h.wantInstances(t, fsm.Stopped, fsm.Stopped, fsm.Stopped)
}

func TestCronJobInheritsNoAbsentInstances(t *testing.T) {
	h := stuckUpdate(t, fsm.Format, "")
	h.run(t, "after 1m\nkill www/prod/web\nkilled #6")
	h.wantInstances(t, fsm.Absent, fsm.Absent, fsm.Stopped)
	h.run(t, "create www/prod/web 2 when=0_3_*_*_*")
	h.wantInstances(t, fsm.Stopped, fsm.Stopped)
}

// This is the entry that made releases with format 2 panic.
func TestRestartWithOnlyAbsentInstances(t *testing.T) {
	h := stuckUpdate(t, 2, "")
	h.run(t, "abort www/prod/web\nscale www/prod/web 1")
	h.wantInstances(t, fsm.Absent)
	h.run(t, "restart www/prod/web")
	h.wantInstances(t, fsm.Runs)
	h.wantOldRevision(t, 0)
}

func TestUpgradeRepairsAbsentInstances(t *testing.T) {
	for _, tc := range []struct {
		name, afterAbort string
		want             []fsm.Wanted
	}{
		{"running job", "after 1s", []fsm.Wanted{fsm.Runs, fsm.Runs, fsm.Runs}},
		{"killed job", "kill www/prod/web", []fsm.Wanted{fsm.Stopped, fsm.Stopped, fsm.Stopped}},
		{"quota for one more", "quota www cpu=2", []fsm.Wanted{fsm.Runs, fsm.Stopped, fsm.Runs}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := stuckUpdate(t, 2, "tier=preferred")
			h.run(t, "abort www/prod/web\n"+tc.afterAbort)
			h.apply(fsm.Event{Upgraded: &fsm.Upgraded{Format: 3}})
			h.wantInstances(t, tc.want...)
			if tc.want[0] == fsm.Runs {
				h.wantOldRevision(t, 0)
			}
		})
	}
}
