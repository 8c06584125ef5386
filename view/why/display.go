package why

import (
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// Scripts read the Details of an explanation, so those keep every entry and quote logs as they are. People
// get a shorter form: it decodes JSON log lines, omits what a run has logged after its stop signal, and
// states each thing once.

// DisplayDetails returns the Details in the form for people.
func (e Explanation) DisplayDetails() (details []Detail) {
	for _, d := range slices.Concat(e.Details, e.displayOnly) {
		if d.isRedundant {
			continue
		}
		if d.displayText != "" {
			d.Text = d.displayText
		}
		details = append(details, d)
	}
	if _, finding, isUndone := strings.Cut(e.Cause, taskview.UndoMarker); isUndone {
		return withoutFinding(details, finding)
	}
	return details
}

// withoutFinding omits the details that the reason of an undone deployment repeats: the first failure of a
// process, and its output if that is only the quoted line.
func withoutFinding(details []Detail, finding string) []Detail {
	failure, output, _ := strings.Cut(finding, health.OutputLabel)
	isFurtherCause := func(d Detail) bool { return d.Label == labelAlso }
	i := slices.IndexFunc(details, isFurtherCause)
	if i < 0 || details[i].Text != failure {
		return details
	}
	details = slices.Delete(details, i, i+1)
	return slices.DeleteFunc(details, func(d Detail) bool {
		line, _, _ := strings.Cut(d.Text, "  [") // without its notes
		return d.isOutput() && !strings.Contains(d.Text, "\n") && `"`+line+`"` == output
	})
}

// Excerpt is the output of a run on one stream, for people.
type Excerpt struct {
	task.RunID
	Stream taskdir.Stream

	// Lines may contain control characters. One that is not in a log file has no Inode.
	Lines []taskdir.Line

	// EndsAtStop is set if the lines after the run's stop signal are omitted.
	EndsAtStop bool
}

// quotedLine is a line of output that may stand for several with the same message.
type quotedLine struct {
	taskdir.Line
	repeated bool
	key      string
	omitsAge bool // the next line was written at about the same time
}

// foldRepeats is logscan.FoldRepeats for the lines of a log.
func foldRepeats(lines []taskdir.Line, keyOf func(string) string) (quoted []quotedLine) {
	texts := textsOf(lines)
	for _, f := range logscan.FoldRepeats(texts, keyOf) {
		quoted = append(quoted, quotedLine{Line: lines[f.Index], repeated: f.Repeated, key: keyOf(texts[f.Index])})
	}
	return quoted
}

// beforeStop returns the lines that the run has written before its stop signal.
func (o *output) beforeStop(lines []taskdir.Line) []taskdir.Line {
	stop := o.run.Stop
	isAfterStop := func(l taskdir.Line) bool { return stop != nil && !l.Undated && l.At.After(time.Unix(0, stop.At.Wall)) }
	if i := slices.IndexFunc(lines, isAfterStop); i >= 0 {
		return lines[:i]
	}
	return lines
}

// withoutShutdown is like beforeStop, but returns all lines if none precedes the signal. A program may
// flush its buffered output only when it exits.
func (o *output) withoutShutdown(lines []taskdir.Line) []taskdir.Line {
	if before := withoutTrailingBlanks(o.beforeStop(lines)); len(before) > 0 {
		return before
	}
	return lines
}

// displayLines returns up to about n lines of a stream in the form for people.
func (o *output) displayLines(lines []taskdir.Line, n int) []quotedLine {
	quoted := foldRepeats(excerptOf(o.withoutShutdown(lines), n), logscan.DecodedKey)
	for i, l := range quoted {
		plain := text.StripEscapes(l.Text)
		if decoded := logscan.Decode(plain); decoded != plain { // other lines keep their colors
			quoted[i].Text = decoded
		}
		quoted[i].omitsAge = i+1 < len(quoted) && quoted[i+1].At.Sub(l.At) <= logscan.FinalOutputWindow
	}
	return quoted
}

// formatLines returns the text of a Detail that quotes lines.
func (o *output) formatLines(lines []quotedLine) string {
	var texts []string
	for _, l := range lines {
		quoted := printableLine(l.Text)
		if l.repeated {
			quoted += "  [repeated]"
		}
		if !l.omitsAge {
			quoted += o.formatAge(l.Line)
		}
		texts = append(texts, quoted)
	}
	return strings.Join(texts, "\n")
}

// displayedLine identifies a message that the form for people quotes.
type displayedLine struct {
	process string
	key     string // see logscan.DecodedKey
}

// markDisplayed records that a message is quoted, and reports whether it already was.
func (x *explainer) markDisplayed(process, key string) (isRepeat bool) {
	isRepeat = x.displayed[displayedLine{process, key}]
	x.displayed[displayedLine{process, key}] = true
	return isRepeat
}

// withoutKnownStart omits the leading lines that are quoted already, such as the banner that each run prints.
// It keeps the last line.
func (x *explainer) withoutKnownStart(process string, lines []quotedLine) []quotedLine {
	for len(lines) > 1 && x.displayed[displayedLine{process, lines[0].key}] {
		lines = lines[1:]
	}
	return lines
}

// hideFrom omits Details[start:] from the form for people.
func (x *explainer) hideFrom(start int) {
	for i := start; i < len(x.Details); i++ {
		x.Details[i].isRedundant = true
	}
}

// rewordAt sets the text for people of Details[i], unless maxDetails has kept that from being added.
func (x *explainer) rewordAt(i int, displayText string) {
	if i < len(x.Details) {
		x.Details[i].displayText = displayText
	}
}
