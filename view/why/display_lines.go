package why

import (
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// This file selects the lines that the form for people quotes from a log.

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

// isAfterStop reports whether the run has written a line after its stop signal.
func (o *output) isAfterStop(l taskdir.Line) bool {
	return o.run.Stop != nil && !l.Undated && l.At.After(time.Unix(0, o.run.Stop.At.Wall))
}

// withoutShutdown returns the lines of a stream that logscan.BeforeShutdown keeps.
func (o *output) withoutShutdown(lines []taskdir.Line) []taskdir.Line {
	return lines[:logscan.BeforeShutdown(textsOf(lines), func(i int) bool { return o.isAfterStop(lines[i]) })]
}

// displayLines returns up to about n lines of a stream in the form for people.
func (o *output) displayLines(lines []taskdir.Line, n int) []quotedLine {
	quoted := foldRepeats(excerptOf(o.withoutShutdown(lines), n), logscan.DecodedKey)
	for i, l := range quoted {
		if short := logscan.Quote(l.Text); short != printableLine(l.Text) { // other lines keep their colors
			quoted[i].Text = short
		}
		quoted[i].omitsAge = i+1 < len(quoted) && quoted[i+1].At.Sub(l.At) <= logscan.FinalOutputWindow
	}
	return quoted
}

// formatLines returns the text of a fact that quotes lines.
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
