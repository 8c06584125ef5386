package why

import (
	"cmp"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// An error is recurring if it was logged on this many occasions within this time.
const (
	minRecurrences   = 3
	recurrenceWindow = 5 * time.Minute
)

// Warnings returns what may harm the users of a task that is not failing: recurring errors, OOM kills
// that its running processes have survived, and throttling.
func Warnings(v *taskdir.View) (warnings []string) {
	x := &explainer{view: v, now: taskdir.Now(), inspectHost: true, mayRead: func(fs.FileInfo) bool { return true }}
	x.explainRecurringErrors()
	for i := range v.State.Processes {
		if p := &v.State.Processes[i]; isLive(p) {
			x.explainOOMKills(p.Name, p.Last())
		}
	}
	for _, d := range x.Details {
		if d.Label != labelLogs {
			warnings = append(warnings, d.Text)
		}
	}
	for _, r := range readResources(v, "") {
		if r.Label == labelCPU {
			warnings = append(warnings, r.Text)
		}
	}
	return warnings
}

// explainRecurringErrors adds the errors that running processes keep logging, unless a failure has
// been explained. A check that only reads still passes while every write fails.
func (x *explainer) explainRecurringErrors() {
	if !x.inspectHost || len(x.Excerpts) > 0 {
		return
	}
	now := time.Unix(0, x.now.Wall)
	var first, hint string
	for i := range x.view.State.Processes {
		p := &x.view.State.Processes[i]
		if !isLive(p) || (x.Process != "" && x.Process != p.Name) {
			continue
		}
		id := task.RunID{Process: p.Name, Run: p.Last().Run}
		lines := slices.Concat(recurringErrors(x.readLog(id, taskdir.Stderr), now), recurringErrors(x.readLog(id, taskdir.Stdout), now))
		if len(lines) == 0 {
			continue
		}
		first = cmp.Or(first, p.Name)
		age := format.Duration(max(0, now.Sub(lines[0].At)))
		x.addDetail("errors", fmt.Sprintf("%s has logged repeatedly: %s  [%s ago]", p.Name, printableLine(lines[0].Text), age))
		for _, l := range lines {
			if hint == "" {
				hint = diagnoseResource(x.view, p.Name, l.Text)
			}
		}
	}
	if hint != "" {
		x.addDetail("hint", hint)
	}
	if first != "" {
		x.addLogsCommand(first, nil)
	}
}

// recurringErrors returns the latest line of each kind of recurring error, newest first. A burst is
// one occasion, and indented lines belong to stack traces.
func recurringErrors(lines []taskdir.Line, now time.Time) (latest []taskdir.Line) {
	occasions := make(map[string]int)
	counted := make(map[string]time.Time)
	for _, l := range slices.Backward(lines) {
		isError := diskFullRE.MatchString(l.Text) || (errorWordRE.MatchString(l.Text) && !warningRE.MatchString(l.Text))
		if !isError || l.Undated || now.Sub(l.At) > recurrenceWindow || strings.IndexAny(l.Text, " \t") == 0 {
			continue
		}
		kind := lineKind(l.Text)
		if occasions[kind] == 0 {
			latest = append(latest, l)
		}
		isOngoing := now.Sub(l.At) <= machine.FinalOutputWindow // in a busy log, all lines that were read are this new
		if occasions[kind] == 0 || isOngoing || counted[kind].Sub(l.At) > machine.FinalOutputWindow {
			occasions[kind]++
			counted[kind] = l.At
		}
	}
	return slices.DeleteFunc(latest, func(l taskdir.Line) bool { return occasions[lineKind(l.Text)] < minRecurrences })
}
