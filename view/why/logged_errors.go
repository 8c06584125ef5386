package why

import (
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// addLoggedErrors adds the errors of a run that has not exited by itself, and whose last lines are
// therefore no explanation: the first one if it has never been healthy, and the last one before its
// stop signal. It omits the lines that addOutput shows.
func (x *explainer) addLoggedErrors(o output) {
	stop := o.run.Stop
	if stop == nil && o.run.Kill == "" && !o.run.Live() {
		return
	}
	isAfterStop := func(l taskdir.Line) bool { return stop != nil && !l.Undated && l.At.After(time.Unix(0, stop.At.Wall)) }
	findErrors := func(lines []taskdir.Line) (found [][]taskdir.Line) {
		if i := slices.IndexFunc(lines, isAfterStop); i >= 0 {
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
	for _, lines := range o.streams {
		quoted := make(map[string]bool)
		for _, l := range lastLines(lines, maxShownLines) {
			quoted[messageKey(l.Text)] = true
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

// quoteError adds the lines of an error whose messageKey is not quoted yet.
func (x *explainer) quoteError(label string, o output, lines []taskdir.Line, quoted map[string]bool) {
	for _, l := range lines {
		text := printableLine(strings.TrimSpace(l.Text))
		if quoted[messageKey(text)] {
			continue
		}
		quoted[messageKey(text)] = true
		x.shown[lineKind(l.Text)] = true
		x.addDetail(label, text+o.formatAge(l))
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
