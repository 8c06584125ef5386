package inspect

import (
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/dewarhq/dewar/cli/tui/tree"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/view/taskview"
)

// formatList returns the task list for a terminal of a width, or with one whole line per task if that
// is 0. A row that is too long is truncated, unless it shows a current problem or why a deployment was
// undone; its note then moves below it.
func formatList(statuses []taskview.Status, now time.Time, width int, styles tree.Styles) string {
	hasProblem := make(map[string]bool) // by directory
	if width > 0 {
		for _, s := range taskview.WithoutSuperseded(statuses) {
			hasProblem[s.Directory] = s.Broken() || len(s.SurvivedOOMs(now)) > 0
		}
	}
	return taskview.List(statuses, now, func(s *taskview.Status, row string) string {
		lines := []string{row}
		isTooLong := width > 0 && ansi.StringWidth(row) > width
		if s != nil && isTooLong && (hasProblem[s.Directory] || s.HasUndoCause()) {
			lines = moveNoteBelow(row, s.Note(now), "", width)
		}
		for i, line := range lines {
			if width > 0 {
				line = ansi.Truncate(line, width, "…")
			}
			lines[i] = colorRow(s, line, styles)
		}
		return strings.Join(lines, "\n")
	})
}

// moveNoteBelow splits a row that ends with a note into the rest of the row, and the note wrapped to a
// width. The note is indented by margin and two more spaces.
func moveNoteBelow(row, note, margin string, width int) []string {
	note = strings.TrimSpace(text.Printable(note))
	if note == "" {
		return []string{row}
	}
	lines := []string{strings.TrimRight(strings.TrimSuffix(row, note), " ")}
	for _, line := range tree.Wrap("  "+note, width-len(margin), tree.MaxCauseLines) {
		lines = append(lines, margin+line)
	}
	return lines
}

// colorRow colors a line of the list by the state of its task, which is nil for the header.
func colorRow(s *taskview.Status, line string, styles tree.Styles) string {
	switch {
	case s != nil && s.Broken():
		return styles.State["FAILED"].Render(line)
	case s != nil && s.State.IsTerminal():
		return styles.Dim.Render(line)
	}
	return line
}
