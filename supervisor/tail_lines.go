package supervisor

import (
	"strings"
	"unicode"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/internal/text"
)

// This file reduces the end of a log to the excerpt that the journal stores. It performs no I/O. In each
// function, the first oldLines of the output were written well before its end.

// tailBytes limits a stored excerpt.
const tailBytes = 2 << 10

// linesUpToError is like lastLines for a run that has exited by itself. If its final output has levels, the
// result ends with the error instead of the shutdown after it. Readers of any release then quote that error.
func linesUpToError(output string, oldLines int) string {
	lines := strings.Split(output, "\n")
	e, ok := logscan.FindFinalError(lines, func(i int) bool { return i >= oldLines })
	if !ok {
		return lastLines(output, oldLines)
	}
	excerpt := lastLines(strings.Join(lines[:e.End], "\n"), oldLines)
	if message, _ := logscan.Describe(excerpt); message != "" || e.First == e.Last {
		return excerpt
	}
	return prependError(lines[e.First], lastLines(strings.Join(lines[e.First+1:e.End], "\n"), 0))
}

// prependError puts a message above an excerpt, as that of a stack trace would be. It leaves an excerpt
// unchanged that has such a message already, or ends with this one.
func prependError(message, excerpt string) string {
	const maxMessageBytes = 400
	message, _ = logscan.ShortenJSON(logscan.Redact(message), maxMessageBytes)
	message = withoutControls(text.TruncateMiddle(message, maxMessageBytes))
	head := message + "\n" + logscan.Omission + "\n"
	isRedundant := strings.HasSuffix(logscan.Redact(excerpt), message) || strings.Contains(excerpt, logscan.Omission)
	if excerpt == "" || isRedundant {
		return excerpt
	}
	if extended := head + shortenLines(excerpt, tailBytes-len(head)); len(extended) <= tailBytes {
		return extended
	}
	return excerpt
}

// lastLines returns the logscan.Excerpt of output as at most tailBytes of valid UTF-8, without a trailing
// newline.
func lastLines(output string, oldLines int) string {
	lines := strings.Split(strings.TrimRight(output, " \t\r\n"), "\n")
	if oldLines < len(lines) && logscan.ErrorLine(lines[oldLines:]) < 0 { // an old error does not belong to the final trace
		lines = lines[oldLines:]
		oldLines = 0
	}
	excerpt := logscan.JoinExcerpt(lines, func(i int) bool { return i >= oldLines })
	return text.Tail(shortenLines(withoutControls(excerpt), tailBytes), tailBytes)
}

// withoutControls makes an excerpt safe for terminals. It replaces control characters other than tabs and
// newlines with spaces. A space would end a URL, so an excerpt that has any is redacted first.
func withoutControls(excerpt string) string {
	isReplaced := func(r rune) bool { return r <= unicode.MaxASCII && unicode.IsControl(r) && r != '\n' && r != '\t' }
	excerpt = strings.ToValidUTF8(excerpt, "\ufffd")
	if !strings.ContainsFunc(excerpt, isReplaced) {
		return excerpt
	}
	return strings.Map(func(r rune) rune {
		if isReplaced(r) {
			return ' '
		}
		return r
	}, logscan.Redact(excerpt))
}

// shortenLines tries to fit an excerpt into limit bytes, so that no cut removes the message at its start. JSON
// log lines stay valid, and the error stays whole unless it is one.
func shortenLines(excerpt string, limit int) string {
	if len(excerpt) <= limit {
		return excerpt
	}
	lines := strings.Split(excerpt, "\n")
	errorLine := logscan.ErrorLine(lines)
	share := limit/len(lines) - len("\n")
	for i, line := range lines {
		short, isJSON := logscan.ShortenJSON(line, share)
		if !isJSON && i != errorLine {
			short = text.TruncateMiddle(line, share)
		}
		lines[i] = short
	}
	return strings.Join(lines, "\n")
}
