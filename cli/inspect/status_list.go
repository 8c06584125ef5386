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
// is 0. A row that is too long is truncated, unless it shows a current problem; its note then moves
// below it.
func formatList(statuses []taskview.Status, now time.Time, width int, styles tree.Styles) string {
	hasProblem := make(map[string]bool) // by directory
	if width > 0 {
		for _, s := range taskview.WithoutSuperseded(statuses) {
			hasProblem[s.Directory] = s.Broken() || len(s.SurvivedOOMs(now)) > 0
		}
	}
	return taskview.List(statuses, now, func(s *taskview.Status, row string) string {
		lines := []string{row}
		if s != nil && hasProblem[s.Directory] && ansi.StringWidth(row) > width {
			note := strings.TrimSpace(text.Printable(s.Note(now)))
			lines[0] = strings.TrimSpace(strings.TrimSuffix(row, note))
			lines = append(lines, tree.Wrap("  "+note, width, tree.MaxCauseLines)...)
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
