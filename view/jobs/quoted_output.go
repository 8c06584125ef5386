package jobs

import (
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/health"
)

// outputDelimiters are what precedes and follows a line of a task's output in a message for people.
var outputDelimiters = []struct{ before, after string }{
	{before: `: "`, after: `"`},
	{before: health.OutputLabel, after: " (on "},
}

// QuotesOutput reports whether a message for people quotes a whole line of a task's output. The message may
// have masked a secret that the line contains. Such a line must not be printed for being different.
func QuotesOutput(message, line string) bool {
	for _, d := range outputDelimiters {
		if strings.Contains(message, d.before+line+d.after) {
			return true
		}
		for _, quotation := range findBetween(message, d.before, d.after) {
			if isMaskedForm(quotation, line) {
				return true
			}
		}
	}
	return false
}

// findBetween returns every part of s that follows before and precedes after. A quotation may contain its
// own delimiters, so the parts overlap.
func findBetween(s, before, after string) (parts []string) {
	for {
		_, rest, found := strings.Cut(s, before)
		if !found {
			return parts
		}
		for end := range len(rest) {
			if strings.HasPrefix(rest[end:], after) {
				parts = append(parts, rest[:end])
			}
		}
		s = rest
	}
}

// isMaskedForm reports whether masking words of a line would result in quotation.
func isMaskedForm(quotation, line string) bool {
	before, _, isMasked := strings.Cut(quotation, text.Redacted)
	if !isMasked || !strings.HasPrefix(line, before) {
		return false
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta(quotation), text.Redacted, `\S+`)
	matches, _ := regexp.MatchString("^"+pattern+"$", line) // only invalid UTF-8 is an error
	return matches
}
