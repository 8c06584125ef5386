package leader

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// The reference matches what the scheduler does after each kind of exit.
func TestReferenceReplacement(t *testing.T) {
	var out strings.Builder
	out.WriteString("| The task | Service | Batch job with `max_task_failures: 3` | Counts as a failure | Backs off if repeated | Prefers another agent |\n|---|---|---|---|---|---|\n")
	for _, e := range ends {
		out.WriteString("| " + e.name + " | " + describeFollowUp(e.story) + " |\n")
	}
	fmt.Fprintf(&out, "\nThe back-off lasts up to %.0f min. A run of %.0f min or longer resets it.\n",
		fsm.MaxBackoff.Minutes(), fsm.MinSuccessfulRun.Minutes())
	transcript.Section(t, "../../docs/reference/states.md", "replacement", out.String())
}

func cond(is bool, a, b string) string {
	if is {
		return a
	}
	return b
}

// ends are ways in which task #1 can end. It runs on a1, while #2 runs on a2.
var ends = []struct{ name, story string }{
	{"succeeded within 5 min", "finished #1"},
	{"succeeded later", "after 5m\nfinished #1"},
	{"failed within 5 min", "failed #1"},
	{"failed later", "after 5m\nfailed #1"},
	{"was killed, but not by the scheduler", "killed #1"},
	{"was rejected by Mesos", "lost #1"},
	{"lost its executor or agent", "lost #1 host-fault"},
	{"was UNREACHABLE for too long", "unreachable #1"},
	{"succeeded while UNREACHABLE", "unreachable #1\nfinished #1"},
	{"was restarted by a user", "restart www/prod/web 0\nkilled #1"},
	{"was killed by a user", "kill www/prod/web 0\nkilled #1"},
}

// describeFollowUp simulates an end for a service and for another job, and returns the cells of
// the table.
func describeFollowUp(history string) string {
	var cells []string
	var inst *fsm.Instance
	for _, kind := range []string{"", " service"} {
		delay := cond(strings.Contains(history, "finished") && strings.Contains(history, "unreachable"), "1m", "0")
		h := newHarness()
		for line := range strings.Lines("create www/prod/web 2 max_task_failures=3 delay=" + delay + kind + "\nassign #1 a1\nrunning #1\nassign #2 a2\nrunning #2\n" + history) {
			h.command(strings.TrimSpace(line))
		}
		inst = h.s.Instances[fsm.Slot{Job: "www/prod/web", Instance: 0}]
		is := "instance is " + string(inst.Wanted)
		if inst.Wanted == fsm.Runs {
			is = cond(h.s.Tasks[inst.Task].Status == fsm.TaskPending && h.s.Tasks[inst.Task].Number > 2, "replaced", "?")
		}
		cells = append([]string{is}, cells...)
	}
	yesIf := func(is bool) string { return cond(is, "yes", "") }
	return strings.Join(append(cells, yesIf(inst.Failures > 0), yesIf(inst.ShortRuns > 0), yesIf(inst.Avoid != "")), " | ")
}
