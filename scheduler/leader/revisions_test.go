package leader

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
)

// addRevertOrRemoval turns some generated events into reverts and removals that fit the state.
// With the random values of fillNewFields, nearly all of them would be rejected.
func (h *history) addRevertOrRemoval(e *fsm.Event) {
	e.Removed = nil
	if h.state.Format < fsm.RevisionsFormat {
		return
	}
	if h.oneIn(30) {
		*e = fsm.Event{At: e.At, Removed: &fsm.Removed{Job: oneOf(h.generator, h.jobs...), Reason: "test"}}
	}
	if u := e.Updated; u != nil && !h.oneIn(10) {
		u.RevertsTo = 0
		if job := h.state.Jobs[fsm.KeyOf(&u.Job)]; job != nil && h.oneIn(10) {
			e.Updated = revertTo(job, oneOf(h.generator, slices.Sorted(maps.Keys(job.Configs))...))
		}
	}
}

func revertTo(job *fsm.Job, revision int) *fsm.Updated {
	u := &fsm.Updated{Job: job.Configs[revision].Job, RevertsTo: revision}
	u.Job.Instances = job.CurrentJob().Instances
	u.Job.Everywhere = job.CurrentJob().Everywhere
	return u
}

const revisedJob fsm.Key = "www/prod/web"

// runScript runs harness commands, in which KEY stands for revisedJob, and these:
//
//	settle    starts and stops tasks until nothing is left to do
//	revert    reverts to the default revision
//	upgrade   upgrades to the newest format
//	expire    lets the task history expire
func (h *harness) runScript(t *testing.T, script string) {
	t.Helper()
	for line := range strings.SplitSeq(strings.ReplaceAll(script, "KEY", string(revisedJob)), ";") {
		switch line = strings.TrimSpace(line); line {
		case "settle":
			for h.advanceTask() {
			}
		case "revert":
			job := h.s.Jobs[revisedJob]
			target, err := query.RevertTarget(&h.s, job)
			if err != nil {
				t.Fatal(err)
			}
			h.apply(fsm.Event{Updated: revertTo(job, target)})
		case "upgrade":
			h.apply(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
		case "expire":
			h.command("after 49h")
		default:
			h.command(line)
		}
		if err := checkInvariants(&h.s); err != nil {
			t.Fatalf("after %q: %v", line, err)
		}
	}
	if strings.Contains(h.out.String(), "refused") {
		t.Fatalf("an event was rejected:\n%s", &h.out)
	}
}

// advanceTask moves one task of revisedJob to its next status, and reports whether there was one.
func (h *harness) advanceTask() bool {
	for _, t := range h.s.TasksOf(revisedJob) {
		switch {
		case t.Status == fsm.TaskPending:
			h.command(fmt.Sprintf("assign #%d a1", t.Number))
			h.command(fmt.Sprintf("running #%d", t.Number))
		case t.Status == fsm.TaskKilling:
			h.command(fmt.Sprintf("killed #%d", t.Number))
		case t.Status == fsm.TaskRunning && !t.Until.IsZero():
			h.command("next-deadline")
		default:
			continue
		}
		return true
	}
	return false
}

func (h *harness) describeRevisions() string {
	job := h.s.Jobs[revisedJob]
	var parts []string
	for _, n := range slices.Sorted(maps.Keys(job.Configs)) {
		parts = append(parts, fmt.Sprintf("%d:%s", n, h.s.RevisionResult(job, n)))
	}
	target, _ := query.RevertTarget(&h.s, job) // 0 after an error
	return fmt.Sprintf("%s -> %d", strings.Join(parts, " "), target)
}

func TestRevisions(t *testing.T) {
	const (
		first    = "create KEY 2 service; settle; "
		second   = first + "update KEY 2 cpu=2; settle; "
		rollback = "update KEY 2 cpu=3; rollback KEY; settle; "
		cron     = "update KEY 1 when=0_0_*_*_* "
	)
	rolledBack := func(from, to int) (list string) {
		for n := from; n <= to; n++ {
			list += fmt.Sprintf(" %d:ROLLED_BACK", n)
		}
		return list
	}
	for _, c := range []struct{ name, script, want string }{
		{"new job", first + "expire", "1:CREATED -> 0"},
		{"outlives its tasks", second + "expire", "1:CREATED 2:ROLLED_FORWARD -> 1"},
		{"revert of a revert", second + "revert; settle", "1:CREATED 2:ROLLED_FORWARD 3:ROLLED_FORWARD -> 0"},
		{"rollback", second + rollback + "expire", "1:CREATED 2:ROLLED_FORWARD 3:ROLLED_BACK -> 0"},
		{"skips a rolled back revision", first + rollback + "update KEY 2 cpu=2; settle", "1:CREATED 2:ROLLED_BACK 3:ROLLED_FORWARD -> 1"},
		{"abort", second + "update KEY 2 cpu=3; abort KEY; settle", "1:CREATED 2:ROLLED_FORWARD 3:ABORTED -> 2"},
		{"revert after an abort", second + "update KEY 2 cpu=3; abort KEY; settle; revert; settle", "1:CREATED 2:ROLLED_FORWARD 3:ABORTED 4:ROLLED_FORWARD -> 0"},
		{"abort, then a rollback", second + "update KEY 2 cpu=4; abort KEY; settle; " + rollback + "settle", "1:CREATED 2:ROLLED_FORWARD 3:ABORTED 4:ROLLED_BACK -> 2"},
		{"abort, then a stop", second + "update KEY 2 cpu=3; abort KEY; settle; kill KEY; settle", "1:CREATED 2:ROLLED_FORWARD 3:ABORTED -> 2"},
		{"stop during an update", second + "update KEY 2 cpu=3; kill KEY; settle", "1:CREATED 2:ROLLED_FORWARD 3:ABORTED -> 0"},
		{"stop during an update in format 11", "format 11; " + second + "update KEY 2 cpu=3; kill KEY; settle", "1:CREATED 2:ROLLED_FORWARD 3:ABORTED -> 2"},
		{"partial update", second + "update KEY 2 cpu=3 only=1; settle", "1:CREATED 2:ROLLED_FORWARD 3:PARTIAL -> 2"},
		{"partial update, then a rollback", second + "update KEY 2 cpu=4 only=0; settle; " + rollback + "settle", "1:CREATED 2:ROLLED_FORWARD 3:PARTIAL 4:ROLLED_BACK -> 0"},
		{"change of size", second + "update KEY 3 cpu=2; settle", "1:CREATED 2:ROLLED_FORWARD 3:ROLLED_FORWARD -> 0"},
		{"incomplete first revision", "update KEY 2; abort KEY; settle; update KEY 2 cpu=2; settle", "1:ABORTED 2:ROLLED_FORWARD -> 0"},
		{"no change", second + "update KEY 2 cpu=2; update KEY 2 cpu=2 only=0", "1:CREATED 2:ROLLED_FORWARD -> 1"},
		{"no change after a scale", second + "scale KEY 3; settle; update KEY 3 cpu=2", "1:CREATED 2:ROLLED_FORWARD -> 1"},
		{"change without a restart", second + "update KEY 2 cpu=2 batch=2", "1:CREATED 2:ROLLED_FORWARD 3:ROLLED_FORWARD -> 2"},
		{"keeps the previous complete one", second + strings.Repeat(rollback, 12) + "expire", "1:CREATED 2:ROLLED_FORWARD" + rolledBack(5, 14) + " -> 0"},
		{"cron job", cron + "; " + cron + "; " + cron + "priority=1; revert", "1:SCHEDULED 2:SCHEDULED 3:SCHEDULED -> 0"},
		{"format 2 forgets", "format 2; " + second + "update KEY 2 cpu=2; expire", "2:ROLLED_FORWARD 3:ROLLED_FORWARD -> 0"},
		{"results from format 2", "format 2; " + second + strings.Repeat(rollback, 11) + "upgrade; " + rollback + "update KEY 2 cpu=4; settle",
			"1:UNKNOWN 2:ROLLED_FORWARD 14:ROLLED_BACK 15:ROLLED_FORWARD -> 2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHarness()
			h.runScript(t, c.script)
			if got := h.describeRevisions(); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
			loaded, err := fsm.Load(roundTripRecords(&h.s))
			if err != nil {
				t.Fatal(err)
			}
			if got := (&harness{s: *loaded}).describeRevisions(); got != c.want {
				t.Errorf("after a snapshot: got %s, want %s", got, c.want)
			}
		})
	}
}

func TestCronJobKeepsTenRevisions(t *testing.T) {
	h := newHarness()
	for i := range 15 {
		h.runScript(t, fmt.Sprint("update KEY 1 when=0_0_*_*_* priority=", i))
	}
	if got := slices.Sorted(maps.Keys(h.s.Jobs[revisedJob].Configs)); len(got) != fsm.RetainedRevisions || got[0] != 6 {
		t.Errorf("revisions = %v, want 6 to 15", got)
	}
}

// Clients that wait for an update take the status of the latest one as their result.
func TestUnchangedUpdateSupersedesRollback(t *testing.T) {
	h := newHarness()
	h.runScript(t, "update KEY 1; settle; update KEY 1 cpu=2; rollback KEY; settle; update KEY 1; update KEY 1")
	var got []string
	for _, u := range h.s.Jobs[revisedJob].RecentUpdates {
		got = append(got, fmt.Sprint(u.Revision, ":", u.Status))
	}
	if want := []string{"1:ROLLED_FORWARD", "2:ROLLED_BACK", "1:ROLLED_FORWARD"}; !slices.Equal(got, want) {
		t.Errorf("updates = %v, want %v", got, want)
	}
}

func TestRevertIsRejectedAfterScale(t *testing.T) {
	h := newHarness()
	h.runScript(t, "update KEY 1; settle; update KEY 1 cpu=2; settle")
	prepared := revertTo(h.s.Jobs[revisedJob], 1)
	h.runScript(t, "scale KEY 3")
	if o := h.apply(fsm.Event{Updated: prepared}); o.Rejection == nil || o.Rejection.Kind != fsm.Conflict {
		t.Errorf("rejection = %v, want a conflict", o.Rejection)
	}
}

func TestManualScale(t *testing.T) {
	for script, want := range map[string]bool{
		"scale KEY 3; scale KEY 4":                              true,
		"scale KEY 3; scale KEY 2":                              false,
		"scale KEY 3; revert; settle":                           true,
		"scale KEY 3; update KEY 2 cpu=3; rollback KEY; settle": true,
		"scale KEY 3; update KEY 2 cpu=3; settle":               false,
		"scale KEY 3; update KEY 3 cpu=2":                       false,
		"scale KEY 3; kill KEY; create KEY 2 service":           false,
	} {
		h := newHarness()
		h.runScript(t, "update KEY 2; settle; update KEY 2 cpu=2; settle; "+script)
		if got := h.s.Jobs[revisedJob].Scale != nil; got != want {
			t.Errorf("%s: scaled manually = %v, want %v", script, got, want)
		}
	}
}

func TestRemove(t *testing.T) {
	for script, removed := range map[string]bool{
		"create KEY 2 service; settle":                               false,
		"create KEY 2 service; settle; kill KEY":                     false,
		"create KEY 2 service; settle; kill KEY 0; settle":           false,
		"create KEY 2 service; settle; kill KEY; settle":             true,
		"create KEY 1; settle; finished #1":                          true,
		"update KEY 1 pulse=5m":                                      false,
		"create KEY 1 when=0_0_*_*_*":                                false,
		"create KEY 1 when=0_0_*_*_*; cron start KEY; kill KEY":      true,
		"update KEY 2; settle; update KEY 2 cpu=2; kill KEY; settle": true,
	} {
		h := newHarness()
		h.runScript(t, script)
		o := h.apply(fsm.Event{Removed: &fsm.Removed{Job: revisedJob}})
		left := len(h.s.Jobs) + len(h.s.Instances) + len(h.s.Tasks) + len(h.s.Agents)
		if (o.Rejection == nil) != removed || (left == 0) != removed {
			t.Errorf("%s: rejection %v and %d records left, want removed = %v", script, o.Rejection, left, removed)
		}
		if removed { // the timers of its tasks must not outlive it
			h.runScript(t, "create KEY 1 service; expire")
		}
	}
}
