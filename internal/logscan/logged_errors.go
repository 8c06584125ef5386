package logscan

import (
	"regexp"
	"strings"
)

// A server that stays up after an error, until a check stops it, ends its output with an orderly
// shutdown. The error can then only be recognized by its level or as an exception. Such lines are
// quoted in addition to the last ones, never instead of them.
var errorLevelRE = regexp.MustCompile(`\b(ERROR|FATAL|SEVERE|CRITICAL|PANIC)\b|` +
	`(?i:[\[:](error|fatal|crit|critical|alert|emerg)\]|\blevel"?[=:] ?"?(error|fatal)\b|^(error|fatal)\b|(fatal|parse) error:)`)

// isException is like isErrorLine for a line that a logger may have indented.
func isException(line string) bool { return isErrorLine(strings.TrimLeft(line, " \t")) }

// FindErrors returns the errors in a log, in order. Each consists of the indexes of up to three
// lines: the one that reports it, and the first and last exception of the stack trace below.
func FindErrors(lines []string) (found [][]int) {
	const maxLines = 3
	var current []int
	for i, line := range lines {
		switch {
		case current != nil && isException(line):
			current = append(current[:min(len(current), maxLines-1)], i)
			found[len(found)-1] = current
		case isException(line), errorLevelRE.MatchString(line):
			current = []int{i}
			found = append(found, current)
		case !isFrame(line) && !strings.HasPrefix(line, "Traceback "):
			current = nil
		}
	}
	return found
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
