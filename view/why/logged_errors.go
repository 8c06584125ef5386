package why

import (
	"strings"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// addLoggedErrors adds the errors of a run that has not exited by itself, and whose last lines are
// therefore no explanation: the first one if it has never been healthy, and the last one before its
// stop signal. It omits the lines that addOutput shows.
func (x *explainer) addLoggedErrors(o output) {
	if o.run.Stop == nil && o.run.Kill == "" && !o.run.Live() {
		return
	}
	findErrors := func(lines []taskdir.Line) (found [][]taskdir.Line) {
		lines = o.beforeStop(lines)
		for _, indexes := range logscan.FindErrors(textsOf(lines)) {
			var block []taskdir.Line
			for _, i := range indexes {
				block = append(block, lines[i])
			}
			found = append(found, block)
		}
		return found
	}
	for _, lines := range o.streams {
		quoted := make(map[string]bool)
		for _, l := range lastLines(lines, maxShownLines) {
			quoted[logscan.MessageKey(l.Text)] = true
		}
		recent := findErrors(lines)
		if o.run.Healthy == (machine.Instant{}) {
			if all := append(findErrors(x.readLogStart(o.id, lines[0].Stream)), recent...); len(all) > 0 {
				x.quoteError("first error", o, all[0], quoted)
			}
		}
		if len(recent) > 0 && !o.run.Live() {
			x.quoteError("last error", o, recent[len(recent)-1], quoted)
		}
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
		displayText := printableLine(logscan.Decode(plain))
		if i == len(lines)-1 { // they were written together
			displayText += o.formatAge(l)
		}
		x.appendDetail(Detail{
			Label:       label,
			Text:        line + o.formatAge(l),
			displayText: displayText,
			isRedundant: x.markDisplayed(o.id.Process, logscan.DecodedKey(plain)),
		})
	}
}

// readLogStart returns the first lines of the oldest file of a log. An unreadable log counts as empty.
func (x *explainer) readLogStart(id task.RunID, stream taskdir.Stream) []taskdir.Line {
	const maxFiles = 100 // the task can modify its logs meanwhile
	f, err := taskdir.OpenLogFile(x.view.Dir, id, stream, 0)
	for n := 0; err == nil && f.Older != 0 && n < maxFiles; n++ {
		f.Close()
		f, err = taskdir.OpenLogFile(x.view.Dir, id, stream, f.Older)
	}
	if err != nil {
		return nil
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !x.mayRead(info) {
		return nil
	}
	lines, _ := f.Around(0, 0, maxReadLines-1)
	return lines
}
