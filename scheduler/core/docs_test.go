package core

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/transcript"
)

const statesPage = "../../docs/reference/states.md"

// The reference lists each status with its meaning and timeout.
func TestReferenceStatuses(t *testing.T) {
	var out strings.Builder
	out.WriteString("| Status | Meaning | Timeout | Then |\n|---|---|---|---|\n")
	descriptions := statusComments(t)
	for _, s := range Statuses {
		limit, next := describeTimeout(s)
		fmt.Fprintf(&out, "| %s | %s | %s | %s |\n", s, descriptions[s], limit, next)
	}
	transcript.Section(t, statesPage, "statuses", out.String())
}

// The reference matches what the core does after each kind of exit.
func TestReferenceReplacement(t *testing.T) {
	var out strings.Builder
	out.WriteString("| The task | Service | Batch job with `max_task_failures: 3` | Counts as a failure | Backs off if repeated | Prefers another agent |\n|---|---|---|---|---|---|\n")
	for _, e := range ends {
		out.WriteString("| " + e.name + " | " + describeFollowUp(e.story) + " |\n")
	}
	fmt.Fprintf(&out, "\nThe back-off starts at %s after the second consecutive early exit and doubles up to %s, minus up to 25%% of jitter. A run of %s or longer resets it.\n",
		minutes(initialBackoff), minutes(maxBackoff), minutes(minSuccessfulRun))
	transcript.Section(t, statesPage, "replacement", out.String())
}

func cond(is bool, a, b string) string {
	if is {
		return a
	}
	return b
}

func minutes(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%d s", d/time.Second)
	}
	return fmt.Sprintf("%d min", d/time.Minute)
}

// statusComments returns the comments of the statuses in table.go.
func statusComments(t *testing.T) map[Status]string {
	file, err := parser.ParseFile(token.NewFileSet(), "table.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	all := map[Status]string{}
	ast.Inspect(file, func(n ast.Node) bool {
		if v, ok := n.(*ast.ValueSpec); ok && v.Comment != nil && len(v.Values) == 1 {
			if word, ok := v.Values[0].(*ast.BasicLit); ok {
				all[Status(strings.Trim(word.Value, `"`))] = strings.TrimSpace(v.Comment.Text())
			}
		}
		return true
	})
	for _, s := range Statuses {
		if all[s] == "" {
			t.Errorf("%s has no comment", s)
		}
	}
	return all
}

// describeTimeout returns how long a status lasts at most, and what follows.
func describeTimeout(s Status) (limit, next string) {
	switch {
	case s.isTerminal():
		return "retention", "deleted"
	case s == TaskThrottled:
		limit = minutes(maxBackoff)
	case s == TaskAssigned:
		limit = minutes(launchTimeout)
	case s == TaskKilling:
		limit = minutes(killTimeout) + ", or the task's grace period plus 1 min"
	case s == TaskPartitioned:
		limit = "set by `partition_policy`"
	default:
		return "", ""
	}
	return limit, string(statusAfterTimeout[s])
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
	var inst *Instance
	for _, kind := range []string{"", " service"} {
		delay := cond(strings.Contains(history, "finished") && strings.Contains(history, "unreachable"), "1m", "0")
		h := newHarness()
		for line := range strings.Lines("create www/prod/web 2 max_task_failures=3 delay=" + delay + kind + "\nassign #1 a1\nrunning #1\nassign #2 a2\nrunning #2\n" + history) {
			h.command(strings.TrimSpace(line))
		}
		inst = h.s.Instances[Slot{"www/prod/web", 0}]
		is := "instance is " + string(inst.Wanted)
		if inst.Wanted == Runs {
			is = cond(h.s.Tasks[inst.Task].Status == TaskPending && h.s.Tasks[inst.Task].Number > 2, "replaced", "?")
		}
		cells = append([]string{is}, cells...)
	}
	yesIf := func(is bool) string { return cond(is, "yes", "") }
	return strings.Join(append(cells, yesIf(inst.Failures > 0), yesIf(inst.ShortRuns > 0), yesIf(inst.Avoid != "")), " | ")
}

// Each status can be reached from PENDING, and each one can be left.
func TestTable(t *testing.T) {
	reached := map[Status]bool{TaskPending: true, TaskThrottled: true}
	for range Statuses {
		for s := range reached {
			for _, to := range transitionTable[s] {
				reached[to] = true
			}
		}
	}
	for _, s := range Statuses {
		if !reached[s] {
			t.Errorf("status %s is unreachable", s)
		}
		if s.isTerminal() {
			continue
		}
		for _, end := range []Status{TaskFinished, TaskFailed, TaskKilled, TaskLost} {
			if transitionTable[s][end] != end {
				t.Errorf("the table has no transition from %s to %s", s, end)
			}
		}
		if next := transitionTable[s][TaskKilling]; s != TaskKilling && next != TaskKilling && next != TaskKilled {
			t.Errorf("a task in status %s cannot be killed", s)
		}
		if next, ends := statusAfterTimeout[s]; ends && transitionTable[s][next] == "" {
			t.Errorf("status %s has no transition for its timeout", s)
		}
	}
}
