package machine

import (
	"slices"
	"strings"
	"time"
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

// ErrorLine returns the index of the line of a program's output that explains why it exited:
// the last one that is not blank, or the error of a trailing stack trace. It returns -1 if
// there is no line, and for a trace without its error.
func ErrorLine(lines []string) int {
	trace := false
	for i, line := range slices.Backward(lines) {
		switch {
		case strings.TrimSpace(line) == "":
		case isErrorLine(line), !trace && !isTraceLine(line):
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

// Output returns the last lines that a failed run wrote to stderr, or to stdout if stderr is empty
// or old, and the name of that stream.
func (r *Run) Output() (stream, text string) {
	if r.StdoutTail != "" {
		return "stdout", r.StdoutTail
	}
	return "stderr", r.Tail
}

// ErrorMessage returns the line of Output that explains why the run failed, or "" if it has not
// failed or wrote nothing.
func (r *Run) ErrorMessage() string {
	_, text := r.Output()
	lines := strings.Split(strings.TrimSpace(text), "\n")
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
