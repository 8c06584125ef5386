package machine

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// isErrorLine reports whether a line names the error of a Go, Java, Python, Node.js or Ruby
// stack trace.
func isErrorLine(line string) bool {
	for _, start := range []string{"panic: ", "fatal error: ", "Caused by: ", "Exception in thread "} {
		if strings.HasPrefix(line, start) {
			return true
		}
	}
	class, _, _ := strings.Cut(line, ":")
	return !strings.Contains(class, " ") && (strings.HasSuffix(class, "Error") || strings.HasSuffix(class, "Exception")) ||
		strings.HasSuffix(line, "Error)") && !strings.HasPrefix(line, " ")
}

// isTraceLine reports whether a line can follow the error in a stack trace.
func isTraceLine(line string) bool {
	return strings.ContainsRune(" \t}", rune(line[0])) || strings.HasPrefix(line, "Node.js v") || strings.HasPrefix(line, "exit status ")
}

// isCaret reports whether a line points to a column of the line above it.
func isCaret(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), "^") }

// ErrorLine returns the index of the line of a program's output that explains why it exited:
// the last one that is not blank, or the error of a trailing stack trace. It returns -1 if
// there is no line, and for a trace without its error.
func ErrorLine(lines []string) int {
	trace := false
	for i, line := range slices.Backward(lines) {
		switch {
		case strings.TrimSpace(line) == "":
		case isErrorLine(line):
			return i
		case isCaret(line), i > 0 && i+1 < len(lines) && isCaret(lines[i+1]): // an excerpt of the input
		case !trace && !isTraceLine(line):
			return i
		default:
			trace = true
		}
	}
	return -1
}

// LastLines returns the last n lines of a program's output, without blank ones at the end. If that
// ends with a longer stack trace, they begin with its error.
func LastLines(text string, n int) []string {
	lines := strings.Split(strings.TrimRight(text, " \t\r\n"), "\n")
	from, to := LastLinesRange(lines, n)
	return lines[from:to]
}

// LastLinesRange returns the bounds of the lines that LastLines selects.
func LastLinesRange(lines []string, n int) (from, to int) {
	from = max(0, len(lines)-n)
	if i := ErrorLine(lines); i >= 0 {
		from = min(from, i)
	}
	return from, min(len(lines), from+n)
}

// FinalOutputWindow is how long before a run's last output a line may have been written to count
// as an explanation of its failure.
const FinalOutputWindow = time.Second

// ErrorMessage returns the last line of a failed run, or "" if it wrote nothing. If both streams have
// one, it returns both, because either may explain the failure.
func (r *Run) ErrorMessage() string {
	const maxLineBytes = 240 // both fit into a health summary
	stderr := lastLine(r.Tail)
	stdout := lastLine(r.StdoutTail)
	if stderr == "" || stdout == "" || stderr == stdout {
		return cmp.Or(stderr, stdout)
	}
	shorten := func(line string) string { return text.TruncateMiddle(text.RedactURLs(line), maxLineBytes) }
	return "stderr: " + shorten(stderr) + " | stdout: " + shorten(stdout)
}

// QuoteOutput returns a phrase for each stream of a failed run that has a last line.
func (r *Run) QuoteOutput() (phrases []string) {
	quote := func(stream, tail string) {
		if line := lastLine(tail); line != "" {
			phrases = append(phrases, "last line of "+stream+": "+task.Quote(text.RedactURLs(line))) // Quote may cut a URL short
		}
	}
	quote("stderr", r.Tail)
	quote("stdout", r.StdoutTail)
	return phrases
}

// lastLine returns the ErrorLine of a stream or, if it has none, its last line.
func lastLine(tail string) string {
	lines := strings.Split(strings.TrimSpace(tail), "\n")
	i := ErrorLine(lines)
	if i < 0 {
		i = len(lines) - 1
	}
	return shortenSandboxPaths(strings.TrimSpace(lines[i]))
}

// shortenSandboxPaths replaces each path of a Mesos sandbox with "…". Such a path has about 250 bytes,
// and would push the file name and the error out of a summary.
func shortenSandboxPaths(line string) string {
	words := strings.Split(line, " ")
	for i, word := range words {
		executor, run, _ := strings.Cut(word, "/runs/")
		_, file, found := strings.Cut(run, "/")
		if found && strings.Contains(executor, "/frameworks/") && strings.Contains(executor, "/executors/") {
			prefix, _, _ := strings.Cut(executor, "/")
			words[i] = prefix + "…/" + file
		}
	}
	return strings.Join(words, " ")
}
