package logscan

import (
	"slices"
	"strings"
	"unicode"

	"github.com/dewarhq/dewar/internal/text"
)

// isCaret reports whether a line points to a column of the line above it.
func isCaret(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), "^") }

// ErrorLine returns the index of the line of a program's output that explains why it exited:
// the last one that is not blank, or the error of a trailing stack trace. It returns -1 if
// there is no line, and for a trace without its error.
func ErrorLine(lines []string) int {
	const maxMessageLines = 50 // between an error and its frames; an error further up is unrelated
	if c, ok := findCrash(lines); ok {
		return c.message
	}
	topFrame := -1
	for i, line := range slices.Backward(lines) {
		switch {
		case strings.TrimSpace(line) == "", matches(crashDumpNotice, line):
		case isErrorLine(line):
			return i
		case isCaret(line), i > 0 && i+1 < len(lines) && isCaret(lines[i+1]): // an excerpt of the input
		case isTraceLine(line):
			topFrame = i
		case topFrame < 0:
			return i
		case topFrame-i > maxMessageLines:
			return -1
		}
	}
	return -1
}

// maxLineBytes lets two lines fit into a health summary.
const maxLineBytes = 240

// Describe returns the two lines to quote from a stored excerpt, redacted. last is the excerpt's ErrorLine
// or, failing that, its last line. message is an earlier line that may be the real error, or "":
// the one above the Omission, or else an error line directly below a frame. For a syntax error of
// Node.js, it is the place.
func Describe(tail string) (message, last string) {
	message, lines := cutHead(strings.Split(strings.TrimRightFunc(Redact(tail), unicode.IsSpace), "\n"))
	i := ErrorLine(lines)
	if i < 0 {
		i = len(lines) - 1
	}
	if _, isCrash := findCrash(lines); message == "" && !isCrash && !isErrorLine(lines[i]) {
		message = errorBelowFrame(lines[:i])
	}
	if place := syntaxErrorPlace(lines, i); message == "" && place >= 0 {
		message = lines[place]
	}
	return ShortenSandboxPaths(strings.TrimSpace(message)), ShortenSandboxPaths(strings.TrimSpace(lines[i]))
}

// WithoutExitNotice returns the stored excerpts of a run's two streams. It omits one that only ends with the
// notice of Erlang's virtual machine, if the other has the message of the Elixir release that has crashed.
func WithoutExitNotice(stderr, stdout string) (_, _ string) {
	switch {
	case isExitNotice(stderr) && hasElixirMessage(stdout):
		return "", stdout
	case isExitNotice(stdout) && hasElixirMessage(stderr):
		return stderr, ""
	}
	return stderr, stdout
}

func isExitNotice(tail string) bool { return matchesAny(erlangClosing, Summarize(tail)) }

func hasElixirMessage(tail string) bool { return matches(elixirMarker, Summarize(tail)) }

// Summarize joins the results of Describe into one line.
func Summarize(tail string) string {
	message, last := Describe(tail)
	if message == "" {
		last, _ = ShortenJSON(last, 2*maxLineBytes)
		return last
	}
	last, _ = ShortenJSON(last, maxLineBytes)
	return shortenLine(message, max(maxLineBytes, 2*maxLineBytes-len(last))) + summarySeparator + last
}

const summarySeparator = " " + Omission + " "

// Shorten cuts a result of Describe or Summarize to the length that a health summary allows. A JSON log
// line at its start stays valid.
func Shorten(line string) string {
	const minLastBytes = maxLineBytes / 4
	message, last, isJoined := strings.Cut(line, summarySeparator)
	if !isJoined || len(line) <= maxLineBytes {
		return shortenLine(line, maxLineBytes)
	}
	message, isJSON := ShortenJSON(message, maxLineBytes-minLastBytes)
	if !isJSON {
		return text.TruncateMiddle(line, maxLineBytes)
	}
	room := maxLineBytes - len(message) - len(summarySeparator)
	return message + summarySeparator + shortenLine(last, room)
}

// shortenLine cuts a line to limit bytes. A JSON log line stays valid if it can.
func shortenLine(line string, limit int) string {
	line, _ = ShortenJSON(line, limit)
	return text.TruncateMiddle(line, limit)
}

// QuoteSummary is like Quote for a result of Summarize or Shorten. It omits a last line that only closes the
// stack trace below the message.
func QuoteSummary(summary string) string {
	message, last, isJoined := strings.Cut(summary, summarySeparator)
	message = Quote(message)
	last = Quote(last)
	if !isJoined || last == message || isClosingLine(last) {
		return message
	}
	return message + summarySeparator + last
}

// ShortenSandboxPaths replaces each path of a Mesos sandbox with "…". Such a path has about 250 bytes,
// and would push the file name and the error out of a summary.
func ShortenSandboxPaths(line string) string {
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
