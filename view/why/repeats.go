package why

import (
	"regexp"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/taskdir"
)

// clockRE matches a time of day, such as 03:17:02.481.
var clockRE = regexp.MustCompile(`\d\d:\d\d:\d\d([.,]\d+)?`)

// messageKey returns a text that is equal for lines that repeat one message. It ignores times and, in
// an error, all numbers, because servers add a PID or the number of a request. Other lines keep theirs,
// which may be all that tells status 200 from 500.
func messageKey(line string) string {
	line = strings.TrimSpace(line)
	if len(logscan.FindErrors([]string{line})) > 0 {
		return numberRE.ReplaceAllString(line, "")
	}
	return clockRE.ReplaceAllString(line, "")
}

// foldedLine is the last line with a messageKey.
type foldedLine struct {
	taskdir.Line
	repeated bool
}

// foldRepeats keeps only the last line of each message. Blank and indented lines all stay, because they
// are part of a longer message, such as a stack trace.
func foldRepeats(lines []taskdir.Line) (folded []foldedLine) {
	for _, l := range lines {
		key := messageKey(l.Text)
		isEarlier := func(other foldedLine) bool { return !isIndented(other.Line) && messageKey(other.Text) == key }
		count := len(folded)
		if key != "" && !isIndented(l) {
			folded = slices.DeleteFunc(folded, isEarlier)
		}
		folded = append(folded, foldedLine{Line: l, repeated: len(folded) < count})
	}
	return folded
}
