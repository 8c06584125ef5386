package machine

import (
	"cmp"
	"strconv"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/task/logscan"
)

// ErrorMessage returns one redacted line that quotes the error in the output of a failed run, or "" if
// there is no output. If stderr and stdout differ, it quotes both, because either may explain the
// failure.
func (r *Run) ErrorMessage() string {
	stderr, stdout := logscan.WithoutExitNotice(r.Tail, r.StdoutTail)
	stderr = logscan.Summarize(stderr)
	stdout = logscan.Summarize(stdout)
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
	stderr, stdout := logscan.WithoutExitNotice(r.Tail, r.StdoutTail)
	quote("stderr", stderr)
	quote("stdout", stdout)
	return phrases
}

// quoteLine returns a result of logscan.Describe, shortened and in quotes. A JSON log line stays valid, so that it can
// be decoded for display.
func quoteLine(line string) string {
	const maxJSONBytes = 180 // four fit into a message
	if short, ok := logscan.ShortenJSON(line, maxJSONBytes); ok {
		return strconv.Quote(short)
	}
	return task.Quote(line)
}
