package health

import (
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/logscan"
)

// OutputLabel precedes the output of a failed run in a sentence.
const OutputLabel = "; last output: "

const (
	stderrLabel = "stderr: "
	stdoutLabel = " | stdout: "
)

// JoinOutput returns the Failure.Output for a line of each stream.
func JoinOutput(stderr, stdout string) string { return stderrLabel + stderr + stdoutLabel + stdout }

// splitOutput returns the lines in a Failure.Output: the two arguments of JoinOutput, or the only one.
func splitOutput(output string) []string {
	labeled, stdout, hasBoth := strings.Cut(output, stdoutLabel)
	if stderr, ok := strings.CutPrefix(labeled, stderrLabel); ok && hasBoth {
		return []string{stderr, stdout}
	}
	return []string{output}
}

// DecodeOutput returns a Failure.Output for display; see logscan.QuoteSummary.
func DecodeOutput(output string) string {
	if lines := splitOutput(output); len(lines) == 2 {
		return JoinOutput(logscan.QuoteSummary(lines[0]), logscan.QuoteSummary(lines[1]))
	}
	return logscan.QuoteSummary(output)
}

// QuoteOutput returns the output that belongs in a one-line cause, printable and in quotes, or "" if
// there is none.
func (f Failure) QuoteOutput() string {
	output := f.Output
	if rule, _ := f.Stop(); rule == StoppedByCheck {
		output = loggedError(output)
	}
	if output == "" {
		return ""
	}
	quote := func(line string) string { return `"` + PlainText(logscan.QuoteSummary(line)) + `"` }
	if lines := splitOutput(output); len(lines) == 2 {
		return JoinOutput(quote(lines[0]), quote(lines[1]))
	}
	return quote(output)
}

// loggedError returns the error in the output of a run that a check has stopped, or "". The last line
// of such a run is usually about the probe or the shutdown, so the supervisor stores an error before it.
func loggedError(output string) string {
	for _, line := range splitOutput(output) {
		message, _, precedesLastLine := strings.Cut(line, " "+logscan.Omission+" ")
		if precedesLastLine || len(logscan.FindErrors([]string{message})) > 0 {
			return message
		}
	}
	return ""
}

var (
	escapedQuoteRE = regexp.MustCompile(`\\+"`)
	colorCodeRE    = regexp.MustCompile(`(?:\\x1b|\x{FFFD})\[[0-9;:]*m`) // one whose escape character was quoted or replaced
)

// PlainText removes escape sequences and the backslashes before quotes, and replaces control characters.
func PlainText(s string) string {
	s = text.StripEscapes(s)
	s = colorCodeRE.ReplaceAllString(s, "")
	s = escapedQuoteRE.ReplaceAllString(s, `"`)
	return text.Printable(s)
}
