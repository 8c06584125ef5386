package core

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/transcript"
)

const page = "../../docs/task-states.md"

// docs/task-states.md agrees with the tables, and with the behaviour of the core when a
// task ends.
func TestPage(t *testing.T) {
	was, err := os.ReadFile(page)
	if err != nil && !*transcript.Rewrite {
		t.Fatal(err)
	}
	var out strings.Builder
	out.WriteString(`# Task states

The scheduler keeps a status for each task of a job.

| status | meaning | longest time | then |
|---|---|---|---|
`)
	meanings := meanings(t)
	for _, s := range Statuses {
		limit, then := limitOf(s)
		fmt.Fprintf(&out, "| %s | %s | %s | %s |\n", s, meanings[s], limit, then)
	}
	out.WriteString(`
## Changes of the status

A row is the current status, a column an event: a decision of the scheduler or a report of Mesos. The cell is the new status; an empty cell means no change. KILL: the task is running but is no longer wanted, and is killed.

`)
	columns := append([]Status{TaskKilling}, reports...)
	row := func(first string, cell func(Status) string) {
		out.WriteString("| " + first + " |")
		for _, c := range columns {
			out.WriteString(" " + cell(c) + " |")
		}
		out.WriteString("\n")
	}
	heads := map[Status]string{TaskAssigned: "placed, or STAGING", TaskKilling: "to be ended", TaskPartitioned: "UNREACHABLE, UNKNOWN"}
	row("", func(s Status) string { return cmp.Or(heads[s], string(s)) })
	row("---", func(Status) string { return "---" })
	for _, s := range append(Statuses, unknown) {
		row(cmp.Or(string(s), "not known"), func(to Status) string { return cond(table[s][to] == s, "", strings.ToUpper(string(table[s][to]))) })
	}
	out.WriteString(`
A task that is to be ended stays KILLING while it is running, whatever Mesos reports. A LOST task may come back: then the ` + "`partition_policy`" + ` of its job decides whether it or its replacement is kept.

## After the end of a task

An instance that is to run gets a new task as soon as its old one has ended or is LOST. The way in which the old one ended determines when and where:

| end of the old task | service | other job, with ` + "`max_task_failures: 3`" + ` | counts as a failure | delays the next task if repeated | counts against the agent |
|---|---|---|---|---|---|
`)
	for _, e := range ends {
		out.WriteString("| " + e.name + " | " + follows(e.story) + " |\n")
	}
	fmt.Fprintf(&out, `
- **Delay.** From the second such end in a row, the next task waits %s, then twice as long each time up to %s, minus a random part of up to a quarter. A run of %s or longer resets the delay.
- **Agents.** A failure counts against the agent only while the job is running on another agent. The agent then gets the replacement only if no other has room. After %d such ends, each within %s of the one before, it gets no tasks for some time, at most %s.
`, minutes(firstPause), minutes(longestPause), minutes(shortRun), avoidAfter, minutes(failureMemory), minutes(longestPause))
	transcript.Hold(t, page, string(was), out.String())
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

// meanings returns the comments of the statuses in table.go.
func meanings(t *testing.T) map[Status]string {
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
			t.Errorf("nothing is said of %s", s)
		}
	}
	return all
}

// limitOf returns how long a status lasts at most, and what follows.
func limitOf(s Status) (limit, then string) {
	switch {
	case s.over():
		return "2 days, or 1 h if 100 tasks of its job have ended since", "deleted"
	case s == TaskThrottled:
		limit = minutes(longestPause)
	case s == TaskAssigned:
		limit = minutes(launchLimit)
	case s == TaskKilling:
		limit = minutes(killLimit) + ", or 1 min more than the time that the task has to stop"
	case s == TaskPartitioned:
		limit = "as `partition_policy` says"
	default:
		return "", ""
	}
	return limit, string(expiry[s])
}

// ends are ways in which task #1 can end. It runs on a1, while #2 runs on a2.
var ends = []struct{ name, story string }{
	{"it succeeded within 5 min", "finished #1"},
	{"it succeeded later", "after 5m\nfinished #1"},
	{"it failed within 5 min", "failed #1"},
	{"it failed later", "after 5m\nfailed #1"},
	{"killed, but not by the scheduler", "killed #1"},
	{"Mesos rejected its launch", "lost #1"},
	{"its executor or its agent was lost", "lost #1 machine"},
	{"it was UNREACHABLE for too long", "unreachable #1"},
	{"it succeeded while it was UNREACHABLE", "unreachable #1\nfinished #1"},
	{"a user restarted it", "restart www/prod/web 0\nkilled #1"},
	{"a user killed it", "kill www/prod/web 0\nkilled #1"},
}

// follows simulates an end for a service and for another job, and returns the cells of
// the table.
func follows(story string) string {
	var cells []string
	var inst *Instance
	for _, kind := range []string{"", " service"} {
		delay := cond(strings.Contains(story, "finished") && strings.Contains(story, "unreachable"), "1m", "0")
		g := newStage()
		for line := range strings.Lines("create www/prod/web 2 max=3 delay=" + delay + kind + "\nassign #1 a1\nrunning #1\nassign #2 a2\nrunning #2\n" + story) {
			g.command(strings.TrimSpace(line))
		}
		inst = g.s.Instances[Slot{"www/prod/web", 0}]
		is := "none: the instance is " + string(inst.Wanted)
		if inst.Wanted == Runs {
			is = cond(g.s.Tasks[inst.Task].Status == TaskPending && g.s.Tasks[inst.Task].Number > 2, "a new task", "?")
		}
		cells = append([]string{is}, cells...)
	}
	yes := func(is bool) string { return cond(is, "yes", "") }
	return strings.Join(append(cells, yes(inst.Failures > 0), yes(inst.Short > 0), yes(inst.Avoid != "")), " | ")
}

// Each status can be reached from PENDING, and each one can be left.
func TestTable(t *testing.T) {
	reached := map[Status]bool{TaskPending: true, TaskThrottled: true}
	for range Statuses {
		for s := range reached {
			for _, to := range table[s] {
				reached[to] = true
			}
		}
	}
	for _, s := range Statuses {
		if !reached[s] {
			t.Errorf("no task is ever %s", s)
		}
		if s.over() {
			continue
		}
		for _, end := range []Status{TaskFinished, TaskFailed, TaskKilled, TaskLost} {
			if table[s][end] != end {
				t.Errorf("a task that is %s does not hear that it is %s", s, end)
			}
		}
		if told := table[s][TaskKilling]; s != TaskKilling && told != TaskKilling && told != TaskKilled {
			t.Errorf("a task that is %s cannot be told to end", s)
		}
		if then, ends := expiry[s]; ends && table[s][then] == "" {
			t.Errorf("when its time is over, a task stays %s", s)
		}
	}
}
