package web

import (
	"cmp"
	"path"
	"slices"
	"strconv"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/processgraph"
	"github.com/dewarhq/dewar/view/taskview"
	"github.com/dewarhq/dewar/view/web"
)

// limitedTable is a table with at most maxRows rows.
type limitedTable struct {
	Table web.Table
	More  int // rows that are not shown
}

// describeOverview sets the graph and the tables of the task's processes and checks. Like logs, the texts
// that may quote a task's output require the deploy role, which showOutput reports.
func (p *instancePage) describeOverview(o taskview.Overview, showOutput bool) {
	var logURL func(process string) string
	if showOutput {
		logURL = func(process string) string { return buildURL(p.Path, "task", p.SelectedID, "process", process) }
	}
	if config := p.job.Configs[p.Task.Revision]; config != nil && len(o.Processes) > 0 {
		p.Graph = processgraph.Draw(config.Job.Task, o.Processes, logURL)
	}
	p.ProcessTable = p.processTable(o.Processes, showOutput, logURL)
	p.CheckTable = p.checkTable(o, showOutput)
}

func (p *instancePage) processTable(processes []taskview.ProcessOverview, showOutput bool, logURL func(string) string) limitedTable {
	table := web.Table{Head: []string{"PROCESS", "STATE", "RESTARTS", "LAST EXIT", ""}}
	broken := make(map[string]bool)
	for _, process := range processes {
		name := web.Cell{Text: sanitize(process.Name)}
		if logURL != nil {
			name.To = logURL(name.Text)
		}
		restarts := web.Cell{Text: strconv.Itoa(process.Restarts), Minor: process.Restarts == 0}
		exit := web.Cell{Text: describeLastExit(process), Minor: process.State == string(machine.RunSuccess)}
		note := sanitize(process.Note)
		if reason := sanitize(process.ExitReason); showOutput && !p.Banner.has(reason) {
			note = joinNotes(note, "last exit: "+reason)
		}
		table.Rows = append(table.Rows, []web.Cell{name, {Text: sanitize(process.State)}, restarts, exit, p.Banner.noteCell(note)})
		broken[name.Text] = process.Broken
	}
	return limitRows(table, broken)
}

// describeLastExit returns how the last run of a process has ended. If it was stopped for a failure, its exit
// status is only a consequence, and may even be 0.
func describeLastExit(process taskview.ProcessOverview) string {
	return cmp.Or(process.StoppedBy.Describe(), sanitize(process.LastExit))
}

func (p *instancePage) checkTable(o taskview.Overview, showOutput bool) limitedTable {
	table := web.Table{Head: []string{"CHECK", "VERDICT", "FOR", "LAST RESULT"}}
	broken := make(map[string]bool)
	for _, check := range o.Checks {
		verdict := sanitize(check.Verdict)
		wasRestarted := func(p taskview.ProcessOverview) bool { return p.Name == path.Dir(check.Name) && p.Restarts > 0 }
		if verdict == taskview.Verdict(judge.Starting) && slices.ContainsFunc(o.Processes, wasRestarted) {
			verdict += " after a restart"
		}
		result := web.Cell{Text: sanitize(check.Outcome)}
		if showOutput {
			result = p.Banner.noteCell(describeResult(check))
		}
		name := sanitize(check.Name)
		table.Rows = append(table.Rows, append(web.Cells(name, verdict, sanitize(check.For)), result))
		broken[name] = check.Broken
	}
	return limitRows(table, broken)
}

// describeResult describes the last probe of a check. The reason comes last, where a link can replace it.
func describeResult(check taskview.CheckOverview) string {
	if check.Reason == "" {
		return check.Result
	}
	return check.Brief + ": " + check.Reason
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
