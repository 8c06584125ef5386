package why

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// A kind of line is recurring if the end of a log has it this often within this time.
const (
	minRecurrences   = 3
	recurrenceWindow = 5 * time.Minute
)

// Limits on the recurring lines that are quoted.
const (
	maxKindsPerStream = 3
	maxKindsPerTask   = 9
	maxQuoteBytes     = 300
)

// recurrence is the latest line of a kind, and the number of such lines.
type recurrence struct {
	taskdir.Line
	count int
}

// quoteRecurringLines adds the most frequent lines of the running processes, whatever they mean.
func (x *explainer) quoteRecurringLines() {
	now := time.Unix(0, x.now.Wall)
	quoted := 0
	for _, r := range x.readRecurrences(maxKindsPerStream) {
		if quoted == maxKindsPerTask || x.shown[lineKind(r.Text)] {
			continue
		}
		quoted++
		line := printableLine(text.TruncateMiddle(r.Text, maxQuoteBytes))
		age := format.Duration(max(0, now.Sub(r.At)))
		x.addDetail("logged", fmt.Sprintf("%s, %d lines like: %s  [%s ago]", r.Process, r.count, line, age))
	}
}

// readRecurrences returns up to limit kinds of lines from each stream of the running processes.
func (x *explainer) readRecurrences(limit int) (all []recurrence) {
	for _, stream := range []taskdir.Stream{taskdir.Stderr, taskdir.Stdout} {
		for i := range x.view.State.Processes {
			p := &x.view.State.Processes[i]
			if !isLive(p) || (x.Process != "" && x.Process != p.Name) {
				continue
			}
			lines := x.readLog(task.RunID{Process: p.Name, Run: p.Last().Run}, stream)
			kinds := countRecurrences(lines, time.Unix(0, x.now.Wall))
			all = append(all, kinds[:min(len(kinds), limit)]...)
		}
	}
	return all
}

// countRecurrences returns the recurring kinds of lines, the most frequent first. An indented line
// continues the one before it.
func countRecurrences(lines []taskdir.Line, now time.Time) (kinds []recurrence) {
	index := make(map[string]int)
	for _, l := range slices.Backward(lines) {
		kind := lineKind(l.Text)
		if kind == "" || l.Undated || now.Sub(l.At) > recurrenceWindow || strings.IndexAny(l.Text, " \t") == 0 {
			continue
		}
		if _, ok := index[kind]; !ok {
			index[kind] = len(kinds)
			kinds = append(kinds, recurrence{Line: l})
		}
		kinds[index[kind]].count++
	}
	slices.SortStableFunc(kinds, func(a, b recurrence) int { return b.count - a.count })
	return slices.DeleteFunc(kinds, func(r recurrence) bool { return r.count < minRecurrences })
}

// lineKind returns a text that is equal for lines that differ only in times, counters and IDs.
func lineKind(line string) string {
	return strings.Map(func(r rune) rune {
		if r <= '9' || ('a' <= r && r <= 'f') {
			return -1
		}
		return r
	}, line)
}
