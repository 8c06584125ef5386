package health

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/logscan"
)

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

// quotedJSONRE matches a phrase of machine.Run.QuoteOutput that may quote a JSON log line. It captures the
// label and the quotation.
var quotedJSONRE = regexp.MustCompile(`((?:on|last line of) std(?:err|out): )("\{(?:[^"\\]|\\.)*")`)

// decodeQuotations decodes the JSON log lines in the final message of a task.
func decodeQuotations(message string) string {
	return quotedJSONRE.ReplaceAllStringFunc(message, func(phrase string) string {
		match := quotedJSONRE.FindStringSubmatch(phrase)
		line, err := strconv.Unquote(match[2])
		if err != nil || !logscan.IsJSON(line) {
			return phrase
		}
		return match[1] + `"` + logscan.Quote(line) + `"`
	})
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
	quote := func(line string) string { return `"` + plainText(logscan.QuoteSummary(line)) + `"` }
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
