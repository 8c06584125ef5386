package logscan

import (
	"strings"
	"unicode"

	"github.com/dewarhq/dewar/internal/text"
)

// maxStoredBytes limits a stored excerpt.
const maxStoredBytes = 2 << 10

// Stored returns the excerpt for the journal, which Describe reads. It keeps the credentials of URLs.
func (q *Quotation) Stored() string {
	lines := textsOf(q.relevant)
	oldLines := countOld(q.relevant, q.lastWrite())
	if q.run.ExitedByItself && q.hasFinalOutput() {
		if e, ok := q.finalError(); ok {
			return linesWithError(lines, e, oldLines)
		}
	}
	excerpt := lastLines(lines, oldLines)
	if q.run.StopSignal.IsZero() {
		return excerpt
	}
	logged := q.errorBeforeStop() // the last lines usually show only the shutdown
	if len(logged) == 0 {
		return excerpt
	}
	return prependError(logged[len(logged)-1].Text, excerpt)
}

// linesWithError returns an excerpt with a program's final error. If its output continues after that, the
// excerpt also has the last line, because either may be the cause.
func linesWithError(lines []string, e finalError, oldLines int) string {
	excerpt := lastLines(lines[:e.End], oldLines)
	if message, _ := Describe(excerpt); message == "" && e.First != e.Last {
		excerpt = prependError(lines[e.First], lastLines(lines[e.First+1:e.End], 0))
	}
	end := ErrorLine(lines) + 1
	if end <= e.End {
		return excerpt
	}
	first, message := Describe(excerpt)
	if first != "" {
		message = Quote(first) + "; " + Quote(message)
	}
	return prependError(message, lastLines(lines[max(e.End, end-TailLines):end], 0))
}

// prependError puts a message above an excerpt, where a stack trace has its message. It returns the excerpt
// unchanged if that already has such a message, or ends with this one.
func prependError(message, excerpt string) string {
	const maxMessageBytes = 400
	message = withoutControls(shortenLine(Redact(message), maxMessageBytes))
	head := message + "\n" + Omission + "\n"
	isRedundant := strings.HasSuffix(Redact(excerpt), message) || strings.Contains(excerpt, Omission)
	if excerpt == "" || isRedundant {
		return excerpt
	}
	if extended := head + shortenLines(excerpt, maxStoredBytes-len(head)); len(extended) <= maxStoredBytes {
		return extended
	}
	return excerpt
}

// lastLines returns the selectExcerpt of lines as at most maxStoredBytes of valid UTF-8, without a trailing
// newline. The first oldLines were written well before the last.
func lastLines(lines []string, oldLines int) string {
	lines = strings.Split(strings.TrimRight(strings.Join(lines, "\n"), " \t\r\n"), "\n")
	if oldLines < len(lines) && ErrorLine(lines[oldLines:]) < 0 { // an old error does not belong to the final trace
		lines = lines[oldLines:]
		oldLines = 0
	}
	excerpt := joinExcerpt(lines, oldLines)
	return text.Tail(shortenLines(withoutControls(excerpt), maxStoredBytes), maxStoredBytes)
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
	}, Redact(excerpt))
}

// shortenLines tries to fit an excerpt into limit bytes, so that no cut removes the message at its start. JSON
// log lines stay valid, and the error stays whole unless it is one.
func shortenLines(excerpt string, limit int) string {
	if len(excerpt) <= limit {
		return excerpt
	}
	lines := strings.Split(excerpt, "\n")
	errorLine := ErrorLine(lines)
	share := limit/len(lines) - len("\n")
	for i, line := range lines {
		short, isJSON := ShortenJSON(line, share)
		if !isJSON && i != errorLine {
			short = text.TruncateMiddle(line, share)
		}
		lines[i] = short
	}
	return strings.Join(lines, "\n")
}
