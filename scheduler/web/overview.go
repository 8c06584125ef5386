package web

import (
	"strconv"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/view/taskview"
)

// limitedTable is a table with at most maxRows rows.
type limitedTable struct {
	Table web.Table
	More  int // rows that are not shown
}

// describeOverview sets the tables of the task's processes and checks. Like logs, the texts that may
// quote a task's output require the deploy role, which showOutput reports.
func (p *instancePage) describeOverview(o taskview.Overview, showOutput bool) {
	p.ProcessTable = p.processTable(o.Processes, showOutput)
	p.CheckTable = checkTable(o.Checks, showOutput)
}

func (p *instancePage) processTable(processes []taskview.ProcessOverview, showOutput bool) limitedTable {
	rows := [][]string{{"PROCESS", "STATE", "RESTARTS", "LAST EXIT", ""}}
	broken := make(map[string]bool)
	for _, process := range processes {
		name, note := sanitize(process.Name), sanitize(process.Note)
		if showOutput && process.ExitReason != "" {
			note = joinNotes(note, "last exit: "+sanitize(process.ExitReason))
		}
		rows = append(rows, []string{name, sanitize(process.State), strconv.Itoa(process.Restarts), sanitize(process.LastExit), note})
		broken[name] = process.Broken
	}
	var logURL func(process string) string
	if showOutput {
		logURL = func(process string) string { return buildURL(p.Path, "task", p.SelectedID, "process", process) }
	}
	return limitRows(web.NewTable(rows, logURL), broken)
}

func checkTable(checks []taskview.CheckOverview, showOutput bool) limitedTable {
	rows := [][]string{{"CHECK", "VERDICT", "FOR", "LAST RESULT"}}
	broken := make(map[string]bool)
	for _, check := range checks {
		name, result := sanitize(check.Name), check.Outcome
		if showOutput {
			result = check.Result
		}
		rows = append(rows, []string{name, sanitize(check.Verdict), sanitize(check.For), sanitize(result)})
		broken[name] = check.Broken
	}
	return limitRows(web.NewTable(rows, nil), broken)
}

// limitRows moves the broken rows, which are keyed by their first cell, to the top, and keeps maxRows.
func limitRows(t web.Table, broken map[string]bool) limitedTable {
	t = t.BrokenFirst(func(name string) bool { return broken[name] })
	more := max(0, len(t.Rows)-maxRows)
	t.Rows = t.Rows[:len(t.Rows)-more]
	return limitedTable{Table: t.WithoutEmpty(), More: more}
}

func joinNotes(first, second string) string {
	if first == "" {
		return second
	}
	return first + "; " + second
}
