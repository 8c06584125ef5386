package why

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/sorting"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// A kind of line is recurring if the end of a log has it this often within this time.
const (
	minRecurrences   = 3
	recurrenceWindow = 5 * time.Minute
	maxCountedLines  = 200
)

// Limits on the recurring lines that are quoted.
const (
	maxKindsPerStream = 3
	maxKindsPerTask   = 9
	maxQuoteBytes     = 300
)

// recurrence is the latest line of a kind, and the number of such lines.
type recurrence struct {
	logscan.Line
	process string
	count   int
	pattern string // Text, with * for the words that vary
	decoded string // like pattern, for String
}

// RecurringLines returns the details of Explain that quote the most frequent lines of a running process,
// or of all if process is AllProcesses.
func RecurringLines(v *taskdir.View, process string) []Detail {
	return slices.DeleteFunc(Explain(v, process, TaskOnly).DisplayDetails(), func(d Detail) bool { return d.Label != labelLogged })
}

// labelLogged labels a recurring line.
const labelLogged = "logged"

// quoteRecurringLines adds the most frequent lines of the running processes, whatever they mean.
func (x *explainer) quoteRecurringLines() {
	now := time.Unix(0, x.now.Wall)
	quoted := 0
	for _, r := range x.readRecurrences(maxKindsPerStream) {
		if quoted == maxKindsPerTask || x.shown[lineKind(r.Undecoded())] {
			continue
		}
		quoted++
		age := format.Duration(max(0, now.Sub(r.At)))
		describe := func(pattern string) string {
			line := logscan.Line{Text: text.TruncateMiddle(pattern, maxQuoteBytes)}.Undecoded()
			return fmt.Sprintf("%s, %d lines like: %s  [%s ago]", r.process, r.count, line, age)
		}
		f := fact{label: labelLogged, text: describe(r.pattern), shortText: describe(r.decoded)}
		isRepeat := x.markDisplayed(r.process, r.Line)
		if isRepeat {
			f.audience = forScripts
		}
		x.appendFact(f)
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
			kinds := countRecurrences(x.readLines(p.Name, p.Last(), stream), time.Unix(0, x.now.Wall))
			for _, r := range kinds[:min(len(kinds), limit)] {
				r.process = p.Name
				all = append(all, r)
			}
		}
	}
	return all
}

// sourcePathRE matches a place such as lib/app.rb:3, but no host and port.
var sourcePathRE = regexp.MustCompile(`(^| )[^ :]*/[^ :]*\.\pL+[:(]\d`)

// withoutFrames removes the stack traces that were written at once with the line above them. It keeps
// what may be a message: a line that has no source path, or that indented ones follow.
func withoutFrames(lines []logscan.Line) (kept []logscan.Line) {
	const maxWriteTime = 100 * time.Millisecond
	var texts []string
	for _, l := range lines {
		texts = append(texts, l.Undecoded())
	}
	next := 0
	for _, t := range logscan.FindTraces(texts) {
		if lines[t.End-1].At.Sub(lines[t.Head].At) > maxWriteTime {
			continue
		}
		kept = append(kept, lines[next:t.Head+1]...)
		next = t.End
		for i := t.Head + 1; i < t.End; i++ {
			isContinued := i+1 < t.End && lines[i+1].IsIndented()
			if !lines[i].IsIndented() && (isContinued || !sourcePathRE.MatchString(lines[i].Text)) {
				kept = append(kept, lines[i])
			}
		}
	}
	return append(kept, lines[next:]...)
}

// countRecurrences returns the recurring kinds of lines, the most frequent first. An indented line
// continues the one before it, and so does a stack trace.
func countRecurrences(lines []logscan.Line, now time.Time) (kinds []recurrence) {
	lines = withoutFrames(lines)
	index := make(map[string]int)
	for _, l := range slices.Backward(lines[max(0, len(lines)-maxCountedLines):]) {
		kind := lineKind(l.Text)
		if kind == "" || l.Undated || now.Sub(l.At) > recurrenceWindow || l.IsIndented() {
			continue
		}
		if _, ok := index[kind]; !ok {
			index[kind] = len(kinds)
			kinds = append(kinds, recurrence{Line: l, pattern: l.Text, decoded: l.String()})
		}
		r := &kinds[index[kind]]
		r.count++
		r.pattern = maskDifferences(r.pattern, l.Text)
		r.decoded = maskDifferences(r.decoded, l.String())
	}
	sorting.Stable(kinds, func(a, b recurrence) int { return b.count - a.count })
	return slices.DeleteFunc(kinds, func(r recurrence) bool { return r.count < minRecurrences })
}

var wordRE = regexp.MustCompile(`[\w*]+`)

// maskDifferences replaces the words of pattern that line lacks with *. Otherwise one request with
// status 500 could stand for a hundred with status 200.
func maskDifferences(pattern, line string) string {
	words := make(map[string]bool)
	for _, word := range wordRE.FindAllString(line, -1) {
		words[word] = true
	}
	return wordRE.ReplaceAllStringFunc(pattern, func(word string) string {
		if words[word] {
			return word
		}
		return "*"
	})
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
