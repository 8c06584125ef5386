package taskview

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/format"
)

// ListHeader holds the column headers of a task list.
var ListHeader = []string{"TASK", "STATE", "FOR", "HEALTH", "RESTARTS", ""}

// List returns a line for each task, followed by the tasks' problems. Empty columns are
// omitted. style decorates each line; its Status is nil for the header.
func List(statuses []Status, now time.Time, style func(s *Status, line string) string) string {
	rows := format.Table{ListHeader}
	problems := ""
	for _, s := range statuses {
		rows = append(rows, s.Row(now))
		for _, t := range s.Problems() {
			problems += fmt.Sprintf("! %s: %s\n", s.ID, text.Printable(t))
		}
	}
	var b strings.Builder
	for i, line := range strings.Split(strings.TrimSuffix(rows.WithoutEmptyColumns().String(), "\n"), "\n") {
		var s *Status
		if i > 0 {
			s = &statuses[i-1]
		}
		b.WriteString(style(s, line) + "\n")
	}
	return b.String() + problems
}

// Row returns the cells of a task's row in the list.
func (s Status) Row(now time.Time) []string {
	since, restarts := "", ""
	if !s.Since.IsZero() {
		since = format.Duration(now.Sub(s.Since))
	}
	if s.Restarts > 0 {
		restarts = fmt.Sprint(s.Restarts)
	}
	return []string{s.ID, s.state(), since, s.Health, restarts, s.Note(now)}
}

// Note returns the last cell of a task's row, which begins with what is wrong with the task.
func (s Status) Note(now time.Time) string {
	if s.State.IsTerminal() {
		if last := s.Summary.LastFailure.Value(); s.State == machine.Failed && strings.HasPrefix(s.Cause, last.Process+" ") {
			return s.Cause + outputSuffix(last)
		}
		return s.Cause
	}
	var notes []string
	if s.Summary.CrashLoop != "" {
		notes = append(notes, "crash loop")
	}
	for _, f := range s.Failing {
		notes = append(notes, f.String()+s.lastOutput(f.Process))
	}
	unhealthy := s.Unhealthy()
	label := "unhealthy: "
	if len(unhealthy) > 0 && len(s.Failing) == 0 {
		notes = append(notes, s.describeNamedCheck(unhealthy[0]))
		unhealthy = unhealthy[1:]
		label = "also unhealthy: "
	}
	notes = append(notes, s.SurvivedOOMs(now)...)
	if s.Paused != nil {
		notes = append(notes, "paused")
	}
	notes = append(notes, FormatCounts(s.Counts))
	if len(unhealthy) > 0 {
		notes = append(notes, label+AbbreviateList(unhealthy))
	}
	if len(s.AwaitedSteps) > 0 {
		notes = append(notes, DescribeAwaitedSteps(s.AwaitedSteps))
	}
	if s.PendingUndo != nil {
		notes = append(notes, "undo pending")
	}
	if wait := s.RestartWait(now); wait != "" {
		notes = append(notes, wait)
	}
	if snoozed := s.snoozedChecks(); snoozed != "" {
		notes = append(notes, "snoozed: "+snoozed)
	}
	if len(s.OutdatedSecrets) > 0 {
		notes = append(notes, "outdated secret: "+AbbreviateList(slices.Sorted(maps.Keys(s.OutdatedSecrets))))
	}
	return strings.Join(notes, "; ")
}

// describeNamedCheck describes a check that Unhealthy has named, with its last result.
func (s Status) describeNamedCheck(name string) string {
	for _, p := range append([]machine.ProcessState{{Checks: s.Checks}}, s.Processes...) {
		for i := range p.Checks {
			id := machine.CheckID{Process: p.Name, Check: p.Checks[i].Name}
			if id.String() == name {
				return DescribeCheck(id, &p.Checks[i])
			}
		}
	}
	return ""
}
