package logscan

import (
	"slices"
	"strings"
	"unicode"
)

// A stack trace in any language is a block of lines that are indented or name a place in a file. Many
// programs print their error above it. Other output can look the same, so the line above such a block
// is only ever quoted in addition to the last line.
const (
	minTraceLines   = 5
	maxClosingLines = 3 // after the trace, such as a hint

	// Omission stands for the lines between the two ends of an excerpt.
	Omission = "[…]"
)

// isFrame reports whether a line is indented, or has a place such as app.rb:3 or app.php(3).
func isFrame(line string) bool {
	if line == "" || isIndented(line) {
		return true
	}
	for _, part := range strings.Split(line, ".")[1:] {
		rest := strings.TrimLeftFunc(part, unicode.IsLetter)
		if len(rest) < len(part) && len(rest) > 1 && (rest[0] == ':' || rest[0] == '(') && unicode.IsDigit(rune(rest[1])) {
			return true
		}
	}
	return false
}

// Trace is the position of a stack trace in a list of lines.
type Trace struct {
	Head int // the line above the first frame
	End  int // the line after the last frame
}

// FindTraces returns what may be stack traces, in order.
func FindTraces(lines []string) (traces []Trace) {
	head := -1
	for i := 0; i <= len(lines); i++ {
		if i < len(lines) && isFrame(lines[i]) {
			continue
		}
		if head >= 0 && i-head > minTraceLines {
			traces = append(traces, Trace{Head: head, End: i})
		}
		head = i
	}
	return traces
}

// selectExcerpt returns the indexes of the lines that explain why a program exited: the last n, or n from the
// error that ErrorLine finds above them, or from its syntaxErrorPlace. If they end with another stack
// trace, they are preceded by up to two lines above that, its indented exceptions, and -1. For a
// crashFormat, those lines are its marker and its message. The first oldLines were written
// well before the last.
func selectExcerpt(lines []string, n, oldLines int) (indexes []int) {
	isFinal := func(i int) bool { return i >= oldLines }
	from := max(0, len(lines)-n)
	cause := ErrorLine(lines)
	traces := FindTraces(lines)
	c, isCrash := findCrash(lines)
	switch place := syntaxErrorPlace(lines, cause); {
	case isCrash && !isErrorLine(lines[cause]):
		if first := min(c.marker, c.message); first < from && isFinal(cause) {
			return crashExcerpt(first, max(c.marker, c.message), from, len(lines))
		}
	case place >= 0 && place < from && isFinal(cause):
		from = max(place, cause-n+1)
	case cause >= 0 && cause < from && isFinal(cause):
		from = cause
	case len(traces) > 0 && (cause < from || !isErrorLine(lines[cause])):
		last := traces[len(traces)-1]
		if last.Head >= from || len(lines)-last.End > maxClosingLines || !isFinal(last.Head) {
			break
		}
		if above := last.Head - 1; above >= 0 && lines[above] != "" && isFinal(above) {
			indexes = append(indexes, above)
		}
		indexes = append(indexes, last.Head)
		indexes = append(indexes, indentedExceptions(lines, last.Head+1, min(last.End, from))...)
		indexes = append(indexes, -1)
	}
	for i := from; i < min(len(lines), from+n); i++ {
		indexes = append(indexes, i)
	}
	return indexes
}

// TailLines is the number of lines in a stored excerpt, apart from a message above them.
const TailLines = 5

// joinExcerpt returns the lines of selectExcerpt in the form that Describe reads.
func joinExcerpt(lines []string, oldLines int) string {
	var selected []string
	indexes := selectExcerpt(lines, TailLines, oldLines)
	for _, i := range indexes {
		if i < 0 {
			selected = append(selected, Omission)
		} else {
			selected = append(selected, lines[i])
		}
	}
	startsWithError := indexes[len(indexes)-1] < len(lines)-1
	if startsWithError && ErrorLine(selected) > 0 { // the line at the cut would be taken for the error
		selected = append(selected, "\t"+Omission)
	}
	return strings.Join(selected, "\n")
}

// traceError returns the error of a stack trace in a JSON field: what Describe finds in the same text as a
// program's output, or else its first line.
func traceError(trace string) string {
	lines := splitLines(trace)
	message, last := Describe(joinExcerpt(lines, 0))
	switch {
	case message == "" && ErrorLine(lines) < 0:
		return lines[0]
	case message == "":
		return last
	case isClosingLine(last), isFrame(last) && !isErrorLine(last):
		return message
	}
	return message + " " + last
}

// withoutFrames reduces a long text in a JSON field that contains a stack trace to its first line, and the
// error of that trace with its details, which a cut could remove. It returns other text unchanged.
func withoutFrames(s string) string {
	lines := splitLines(s)
	hasTrace := endsWithCrash(lines) || errorBelowFrame(lines) != ""
	if len(s) <= maxLineBytes || len(lines) == 1 || !hasTrace {
		return s
	}
	err := traceError(s)
	if lines[0] == tracebackHeading || strings.Contains(err, lines[0]) {
		return err + detailsOf(err, lines)
	}
	return lines[0] + " " + err + detailsOf(err, lines)
}

// detailsOf returns the lines below an error, each after a space, without the calls of its stack trace.
// They may be indented like frames: a list of invalid settings, or a chain of causes.
func detailsOf(err string, lines []string) string {
	i := slices.IndexFunc(lines, func(line string) bool { return strings.TrimSpace(line) == err })
	if i < 0 {
		return ""
	}
	var details strings.Builder
	for _, line := range lines[i+1:] {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "at ") {
			details.WriteString(" " + line)
		}
	}
	return details.String()
}

// splitLines returns at least one line, and no blank ones at either end.
func splitLines(s string) []string {
	return strings.Split(strings.TrimSpace(strings.ReplaceAll(s, "\r\n", "\n")), "\n")
}

// crashExcerpt returns the indexes of lines[first:last+1], of -1 if there is a gap, and of lines[from:end].
func crashExcerpt(first, last, from, end int) (indexes []int) {
	for i := first; i <= last; i++ {
		indexes = append(indexes, i)
	}
	if last+1 < from {
		indexes = append(indexes, -1)
	}
	for i := max(from, last+1); i < end; i++ {
		indexes = append(indexes, i)
	}
	return indexes
}

// syntaxErrorPlace returns the index of the line with the file and line number of the Node.js syntax error
// in lines[i], or -1. Its stack trace has only Node's own frames, and the place precedes it:
//
//	/srv/app/server.js:3
//	foo(;
//	    ^
//
//	SyntaxError: Unexpected token ';'
func syntaxErrorPlace(lines []string, i int) int {
	const distance = 4
	if i < distance || !strings.HasPrefix(lines[i], "SyntaxError: ") || lines[i-1] != "" {
		return -1
	}
	place := strings.TrimPrefix(lines[i-distance], "file://") // of an ES module
	if !strings.HasPrefix(place, "/") || !isFrame(place) {
		return -1
	}
	return i - distance
}

// errorBelowFrame returns the last error that directly follows a frame, or "". A server such as
// Gunicorn logs its own shutdown after the trace of a worker.
func errorBelowFrame(lines []string) string {
	for i := len(lines) - 1; i > 0; i-- {
		if isErrorLine(lines[i]) && lines[i-1] != "" && isFrame(lines[i-1]) {
			return lines[i]
		}
	}
	return ""
}

// cutHead splits a stored excerpt into the message above its stack trace, or "", and its last lines.
func cutHead(lines []string) (message string, last []string) {
	i := slices.Index(lines, Omission)
	if i < 1 || i == len(lines)-1 {
		return "", lines
	}
	if c, ok := findCrash(lines); ok && c.message < i {
		return lines[c.message], lines[i+1:]
	}
	head, exceptions := i-1, ""
	for ; head > 0 && isIndented(lines[head]); head-- {
		exceptions = " " + strings.TrimSpace(lines[head]) + exceptions
	}
	if lines[head] == tracebackHeading && exceptions == "" {
		return "", lines[i+1:]
	}
	if head > 0 && strings.HasSuffix(lines[head], ":") { // it only announces the trace
		head--
	}
	return lines[head] + exceptions, lines[i+1:]
}
