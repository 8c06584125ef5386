package why

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
)

// addLoggedErrors adds the errors of a run that its last lines do not show.
func (x *explainer) addLoggedErrors(o output) {
	hasExitedByItself := o.run.Stop == nil && o.run.Kill == "" && !o.run.Live()
	for _, lines := range o.streams {
		quoted := make(map[string]bool)
		for _, l := range lastLines(lines, maxShownLines) {
			quoted[logscan.MessageKey(l.Text)] = true
		}
		if hasExitedByItself {
			x.addFinalError(o, lines, quoted)
		} else {
			x.addErrorsBeforeStop(o, lines, quoted)
		}
	}
}

// addFinalError adds the error in one stream that the one-line cause quotes.
func (x *explainer) addFinalError(o output, lines []taskdir.Line, quoted map[string]bool) {
	e, ok := logscan.FindFinalError(textsOf(lines), func(i int) bool { return o.isFinal(lines[i]) })
	if ok {
		x.quoteError("error", o, []taskdir.Line{lines[e.First], lines[e.Last]}, quoted)
	}
}

// addErrorsBeforeStop adds errors in one stream of a run whose last lines do not explain it: the first one if
// it has never been healthy, and the last one before its stop signal.
func (x *explainer) addErrorsBeforeStop(o output, lines []taskdir.Line, quoted map[string]bool) {
	findErrors := func(lines []taskdir.Line) (found [][]taskdir.Line) {
		if i := slices.IndexFunc(lines, o.isAfterStop); i >= 0 {
			lines = lines[:i]
		}
		for _, indexes := range logscan.FindErrors(textsOf(lines)) {
			var block []taskdir.Line
			for _, i := range indexes {
				block = append(block, lines[i])
			}
			found = append(found, block)
		}
		return found
	}
	recent := findErrors(lines)
	if o.run.Healthy == (machine.Instant{}) {
		if all := append(findErrors(redactLines(x.readLogStart(o.id, lines[0].Stream))), recent...); len(all) > 0 {
			x.quoteError("first error", o, all[0], quoted)
		}
	}
	if len(recent) > 0 && !o.run.Live() {
		x.quoteError("last error", o, recent[len(recent)-1], quoted)
	}
}

// quoteError adds the lines of an error whose logscan.MessageKey is not quoted yet.
func (x *explainer) quoteError(label string, o output, lines []taskdir.Line, quoted map[string]bool) {
	for i, l := range lines {
		line := printableLine(strings.TrimSpace(l.Text))
		if quoted[logscan.MessageKey(line)] {
			continue
		}
		quoted[logscan.MessageKey(line)] = true
		x.shown[lineKind(l.Text)] = true
		plain := strings.TrimSpace(text.StripEscapes(l.Text))
		f := fact{label: label, text: line + o.formatAge(l), shortText: logscan.Quote(plain), process: o.id.Process, run: o.run}
		if i == len(lines)-1 { // they were written together
			f.shortText += o.formatAge(l)
		}
		isRepeat := x.markDisplayed(o.id.Process, logscan.DecodedKey(plain))
		if isRepeat {
			f.audience = forScripts
		}
		x.appendFact(f)
	}
}
