package machine

import (
	"cmp"
	"strconv"

	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// ErrorMessage returns one line that quotes the error in the output of a failed run, or "" if
// there is no output. If stderr and stdout differ, it quotes both, because either may explain the
// failure.
func (r *Run) ErrorMessage() string {
	stderr := logscan.Summarize(r.Tail)
	stdout := logscan.Summarize(r.StdoutTail)
	if stderr == "" || stdout == "" || stderr == stdout {
		return cmp.Or(stderr, stdout)
	}
	return health.JoinOutput(logscan.Shorten(stderr), logscan.Shorten(stdout))
}

// QuoteOutput is like ErrorMessage, but returns a separate phrase for each quoted line.
func (r *Run) QuoteOutput() (phrases []string) {
	quote := func(stream, tail string) {
		message, last := logscan.Describe(tail)
		if message != "" {
			phrases = append(phrases, "on "+stream+": "+quoteLine(message))
		}
		if last != "" {
			phrases = append(phrases, "last line of "+stream+": "+quoteLine(last))
		}
	}
	quote("stderr", r.Tail)
	quote("stdout", r.StdoutTail)
	return phrases
}

// quoteLine returns a line of output, shortened and in quotes. A JSON log line stays valid, so that it can
// be decoded for display.
func quoteLine(line string) string {
	const maxJSONBytes = 180     // four fit into a message
	line = text.RedactURLs(line) // before a URL is cut short
	if short, ok := logscan.ShortenJSON(line, maxJSONBytes); ok {
		return strconv.Quote(short)
	}
	return task.Quote(line)
}
