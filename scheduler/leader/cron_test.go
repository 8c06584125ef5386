package leader

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// scheduleOf sets the schedule of a job in a transcript.
func scheduleOf(j *task.Job, words []string) {
	j.CronSchedule = strings.ReplaceAll(option(words, "when", ""), "_", " ")
	if j.CronSchedule != "" {
		j.Service = false
	}
	j.CronTimezone = option(words, "zone", "")
	j.CronCollision = task.Collision(option(words, "collision", ""))
	j.Misfire = task.Misfire(option(words, "misfire", ""))
}

// printCronRuns prints what is new in the runs of each schedule.
func (h *harness) printCronRuns() {
	for _, key := range slices.Sorted(maps.Keys(h.s.Jobs)) {
		c := h.s.Jobs[key].Cron
		if c == nil {
			continue
		}
		for _, run := range append(slices.Clone(c.RecentRuns), c.Running, c.Waiting) {
			if run == nil {
				continue
			}
			due := run.Due.Format("15:04")
			if !run.First.IsZero() {
				due = run.First.Format("15:04") + " to " + due
			}
			is := "waits"
			switch {
			case !run.Ended.IsZero():
				is = "has ended: " + strings.Trim(fmt.Sprint(run.Tasks), "map[]")
			case !run.Began.IsZero():
				is = "begins"
			case run != c.Waiting:
				is = "is skipped"
			}
			if line := strings.TrimSuffix(fmt.Sprintf("run of %s, %s, %s: %s", key, due, is, wording.Reword(run.Why)), ": "); !h.printedRuns[line] {
				h.printedRuns[line] = true
				h.out.WriteString(line + "\n")
			}
		}
	}
}

func TestDiscardedResultIsNoSuccess(t *testing.T) {
	h := newHarness()
	h.commands("format 5; create a/b/c 2 max_task_failures=1 when=0_0_1_1_*")
	h.commands("cron start a/b/c; start; failed #1; after 49h; finished #2") // recorded as a success
	success := h.now
	h.commands("cron start a/b/c; start; failed #3; after 49h; upgrade 6; finished #4")
	job := h.s.Jobs["a/b/c"]
	if c := job.Cron; c.Counts != (fsm.CronCounts{Succeeded: 1, Unknown: 1}) || !c.Success.Equal(success) || query.FailingRun(job) == nil {
		t.Errorf("got %+v, want the recorded success and an unknown result", c)
	}
	if h.s.TasksCreated != 4 {
		t.Errorf("%d tasks were created, want 4", h.s.TasksCreated)
	}
}

func TestCorrectionReplacesOnlyUnplacedRun(t *testing.T) {
	for script, want := range map[string]bool{
		"FIX; DUE":                              true,
		"DUE; DUE; FIX; DUE":                    true,
		"FIX; cron start a/b/c":                 true,
		"restart a/b/c 0; after 100h; FIX; DUE": true,
		"DUE":                                   false,
		"assign #2 a1; finished #2; FIX; DUE":   false,
		"assign #2 a1; lost #2; FIX; DUE":       false,
		"assign #2 a1; lost #2; restart a/b/c 1; after 100h; FIX; DUE": false,
	} {
		for _, policy := range []string{"skip", "queue"} {
			job := "a/b/c 2 when=0_*_*_*_* collision=" + policy
			h := newHarness()
			h.commands("lead; create " + job + "; after 1h; decide; after 1s")
			first := h.s.Jobs["a/b/c"].Cron.Running
			h.commands(strings.NewReplacer("FIX", "update "+job+" cpu=2", "DUE", "after 1h; decide").Replace(script))
			if got := h.s.Jobs["a/b/c"].Cron.Running.Began.After(first.Began); got != want {
				t.Errorf("%s with %s: the run was replaced: %v, want %v", script, policy, got, want)
			}
		}
	}
}

func TestFailingRun(t *testing.T) {
	for script, want := range map[string]bool{
		"kill; DUE; start; DUE; killed #1":                                       true,
		"kill; DUE; start; DUE; finished #1":                                     false,
		"kill; DUE; start; after 59m; kill a/b/c 0; after 1m; decide; killed #1": false,
		"kill; DUE; start; failed #1; DUE; kill a/b/c 0":                         true,
		"kill; DUE; start; failed #1; DUE; start; finished #2":                   false,
		"skip; DUE; start; DUE; DUE; finished #1; DUE; DUE":                      false,
		"queue; DUE; start; after 1s; cron start a/b/c; DUE":                     false,
		"queue; DUE; start; after 1s; cron start a/b/c; DUE; DUE":                true,
		"skip; DUE; update a/b/c 1 when=0_*_*_*_* collision=skip cpu=2; DUE":     true,
	} {
		h := newHarness()
		h.commands("lead; create a/b/c 1 max_task_failures=1 when=0_*_*_*_* collision=" + strings.ReplaceAll(script, "DUE", "after 1h; decide"))
		if got := query.FailingRun(h.s.Jobs["a/b/c"]); (got != nil) != want {
			t.Errorf("%s: got the failing run %+v, want one: %v", script, got, want)
		}
	}
}
