package why

import (
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/view/taskview"
)

// Repeats returns the lines of String whose facts a scheduler may know too: the failure of the check that has
// stopped a run, and each quotation of a single line of output.
func (e *Explanation) Repeats() (repeats []v1.Repeat) {
	check := e.causeFact.check
	if stop, ok := strings.CutPrefix(e.Cause, check.String()+"; "); ok && e.causeFact.run != nil {
		state := taskview.CheckReport{ID: check.ID, State: check.State}
		repeats = append(repeats, v1.Repeat{Line: 0, Phrases: []string{state.String(), text.Printable(check.Error)}, Rest: e.formatHeading(stop)})
	}
	line := 1
	for _, d := range e.DisplayDetails() {
		if d.outputLine != "" {
			repeats = append(repeats, v1.Repeat{Line: line, Output: text.Printable(d.outputLine)})
		}
		line += len(d.lines())
	}
	return repeats
}
