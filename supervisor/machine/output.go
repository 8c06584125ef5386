package machine

import (
	"cmp"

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
			phrases = append(phrases, "on "+stream+": "+task.Quote(text.RedactURLs(message))) // Quote may cut a URL short
		}
		if last != "" {
			phrases = append(phrases, "last line of "+stream+": "+task.Quote(text.RedactURLs(last)))
		}
	}
	quote("stderr", r.Tail)
	quote("stdout", r.StdoutTail)
	return phrases
}
