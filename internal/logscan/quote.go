package logscan

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
)

// MaxQuoteBytes limits a quoted line.
const MaxQuoteBytes = 2 << 10

// Quote returns a line of a program's output as every report shows it: redacted, printable and without
// escape sequences, with only the LastUpdate of a progress bar, decoded if it is a JSON log line, and cut in
// the middle if it is too long.
func Quote(line string) string {
	line = decode(Redact(LastUpdate(text.StripEscapes(line))))
	return text.Printable(text.TruncateMiddle(line, MaxQuoteBytes))
}

// Redact hides the credentials of the URLs in a program's output, which must have no escape sequences. It
// must precede any decoding or cut, because the rest of a URL is no longer recognizable as one.
func Redact(output string) string {
	if strings.Contains(output, `:\/\/`) { // JSON may escape slashes
		output = strings.NewReplacer(`\\`, `\\`, `\/`, `/`).Replace(output)
	}
	return text.RedactURLs(output)
}

// LastUpdate returns the last text of a line that a program has redrawn with carriage returns, as a terminal
// would show it. Other lines stay whole, because an error about a file with CRLF line endings contains a
// few carriage returns too.
func LastUpdate(line string) string {
	const maxStrayReturns = 3
	line = strings.TrimRight(line, "\r")
	if !strings.HasPrefix(line, "\r") && strings.Count(line, "\r") <= maxStrayReturns {
		return line
	}
	for _, update := range slices.Backward(strings.Split(line, "\r")) {
		if strings.TrimSpace(update) != "" {
			return update
		}
	}
	return ""
}
