package taskview

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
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
	var notes []string
	if s.Summary.CrashLoop != "" {
		notes = append(notes, "crash loop")
	}
	for _, f := range s.Failing {
		notes = append(notes, f.String())
	}
	notes = append(notes, s.SurvivedOOMs(now)...)
	if s.Paused != nil {
		notes = append(notes, "paused")
	}
	notes = append(notes, FormatCounts(s.Counts))
	if unhealthy := s.Unhealthy(); len(unhealthy) > 0 {
		notes = append(notes, "unhealthy: "+AbbreviateList(unhealthy))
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
	if s.State.IsTerminal() {
		notes = []string{s.Cause}
	}
	return []string{s.ID, s.state(), since, s.Health, restarts, strings.Join(notes, "; ")}
}
