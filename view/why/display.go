package why

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// DisplayDetails returns the facts in the form for people, which is shorter than a Report: it decodes JSON log
// lines, omits what a run has logged after its stop signal, and states each thing once.
func (e *Explanation) DisplayDetails() (details []Detail) {
	for _, f := range e.facts {
		if f.audience == forScripts || e.isInCause(f) {
			continue
		}
		if e.hasErrorInCause(f) {
			f.shortText = taskview.CheckReport{ID: f.check.ID, State: f.check.State}.String()
		}
		details = append(details, Detail{Label: f.label, Text: cmp.Or(f.shortText, f.text), Evidence: f.evidence, outputLine: f.line})
	}
	return details
}

// isInCause reports whether the cause states all of a fact. That of a run which a check has stopped includes
// the check's state. That of an undone deployment includes a failure and a line of its output.
func (e *Explanation) isInCause(f fact) bool {
	switch {
	case f.run == nil:
		return e.hasErrorInCause(f) && f.check == e.causeFact.check
	case isOutput(f.label):
		return f.line != "" && `"`+f.line+`"` == e.undoCause.Output
	}
	return f.text == e.undoCause.Failure
}

// hasErrorInCause reports whether a fact describes a check that has stopped the run in the cause, with the
// same error.
func (e *Explanation) hasErrorInCause(f fact) bool {
	blamed := e.causeFact.check
	describesCheck := f.run == nil && f.check.State != ""
	return describesCheck && e.causeFact.run != nil && f.check.ID == blamed.ID && f.check.Error == blamed.Error
}

// String formats the explanation for a terminal.
func (e *Explanation) String() string { return e.format(e.DisplayDetails()) }

func (e *Explanation) format(details []Detail) string {
	var b strings.Builder
	b.WriteString(e.formatHeading(e.Cause) + "\n")
	var rows format.Table
	for _, d := range details {
		label := d.Label + ":"
		for _, line := range d.lines() {
			rows = append(rows, []string{label, line})
			label = ""
		}
	}
	width := 0
	for _, row := range rows {
		width = max(width, len(row[0]))
	}
	for _, row := range rows {
		b.WriteString(strings.TrimRight(fmt.Sprintf("  %-*s %s", width, row[0], text.Printable(row[1])), " ") + "\n")
	}
	return b.String()
}

// formatHeading returns the first line of String, with the given cause.
func (e *Explanation) formatHeading(cause string) string {
	return text.Printable(strings.TrimSpace(e.ID+" "+string(e.State)) + ": " + cause)
}

// lines returns the text of each line that String has for a detail.
func (d Detail) lines() []string {
	if isOutput(d.Label) {
		return strings.Split(d.Text, "\n")
	}
	return []string{d.Text}
}
