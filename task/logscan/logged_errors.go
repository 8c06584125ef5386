package logscan

import (
	"regexp"
	"slices"
	"strings"
)

// A server that stays up after an error, until a check stops it, ends its output with an orderly
// shutdown. The error can then only be recognized by its level or as an exception. Such lines are
// quoted in addition to the last ones, never instead of them. Levels 50 and 60 are those of pino and Bunyan.
var errorLevelRE = regexp.MustCompile(`\b(ERROR|FATAL|SEVERE|CRITICAL|PANIC)\b|` +
	`(?i:[\[:](error|fatal|crit|critical|alert|emerg)\]|\blevel"?[=:] ?"?(error|fatal)\b|"level": ?[56]0\b|^(error|fatal)\b|(fatal|parse) error:)`)

// isException is like isErrorLine for a line that a logger may have indented.
func isException(line string) bool { return isErrorLine(strings.TrimLeft(line, " \t")) }

// FindErrors returns the errors in a log, in order. Each consists of the indexes of up to three
// lines: the one that reports it, and the first and last exception of the stack trace below.
func FindErrors(lines []string) (found [][]int) {
	const maxLines = 3
	var current []int
	isMessageNext := false
	for i, line := range lines {
		offset, isMarker := distinctMarker(line)
		isMessage := isMessageNext || isMarker || isException(line)
		isMessageNext = offset > 0
		switch {
		case current != nil && isMessage && !isMessageNext:
			current = append(current[:min(len(current), maxLines-1)], i)
			found[len(found)-1] = current
		case isMessage, errorLevelRE.MatchString(line):
			current = []int{i}
			found = append(found, current)
		case !isFrame(line) && !strings.HasPrefix(line, "Traceback "):
			current = nil
		}
	}
	return found
}

// lastError returns the last result of FindErrors, or nil. An error that only refers to an earlier exception gives
// way to that.
func lastError(lines []string) []int {
	found := FindErrors(lines)
	if len(found) == 0 {
		return nil
	}
	messageOf := func(indexes []int) string { return lines[indexes[len(indexes)-1]] }
	last := found[len(found)-1]
	if matchesAny(summaryPatterns, strings.TrimSpace(messageOf(last))) {
		for _, indexes := range slices.Backward(found) {
			if isException(messageOf(indexes)) {
				return indexes
			}
		}
	}
	return last
}

// indentedExceptions returns the indexes of the first and last exception among the frames
// lines[from:to]. Some loggers indent a whole trace, including its exceptions.
func indentedExceptions(lines []string, from, to int) (indexes []int) {
	for i := from; i < to; i++ {
		if isIndented(lines[i]) && isException(lines[i]) {
			indexes = append(indexes[:min(len(indexes), 1)], i)
		}
	}
	return indexes
}

func isIndented(line string) bool { return strings.IndexAny(line, " \t") == 0 }
