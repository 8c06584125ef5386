package logscan

import (
	"slices"
	"strings"
	"unicode"

	"github.com/dewarhq/dewar/internal/text"
)

// maxQuoteBytes limits a quoted line.
const maxQuoteBytes = 2 << 10

// Quote returns a line of a program's output as every report shows it: redacted, printable and without
// escape sequences, with only the lastUpdate of a progress bar, decoded if it is a JSON log line, and cut in
// the middle if it is too long.
func Quote(line string) string {
	line = decode(Redact(lastUpdate(text.StripEscapes(line))))
	return text.Printable(text.TruncateMiddle(line, maxQuoteBytes))
}

// Redact hides the credentials of the URLs in a program's output, which must have no escape sequences. It
// must precede any decoding or cut, because the rest of a URL is no longer recognizable as one.
func Redact(output string) string {
	if strings.Contains(output, `:\/\/`) { // JSON may escape slashes
		output = strings.NewReplacer(`\\`, `\\`, `\/`, `/`).Replace(output)
	}
	return text.RedactURLs(output)
}

// lastUpdate returns the last text of a line that a program has redrawn with carriage returns, as a terminal
// would show it. Other lines stay whole, because an error that quotes values from a file with CRLF line
// endings contains carriage returns too.
func lastUpdate(line string) string {
	line = strings.TrimRight(line, "\r")
	if !strings.HasPrefix(line, "\r") && !repeatsItself(line) {
		return line
	}
	for _, update := range slices.Backward(strings.Split(line, "\r")) {
		if strings.TrimSpace(update) != "" {
			return update
		}
	}
	return ""
}

// repeatsItself reports whether most carriage returns in a line are between two texts with the same words.
func repeatsItself(line string) bool {
	const minReturns = 4
	returns := strings.Count(line, "\r")
	if returns < minReturns {
		return false
	}
	keepWords := func(r rune) rune {
		if unicode.IsLetter(r) || r == '%' {
			return r
		}
		return -1
	}
	repeats := 0
	previous := ""
	for part := range strings.SplitSeq(line, "\r") {
		words := strings.Map(keepWords, part)
		if words != "" && words == previous {
			repeats++
		}
		previous = words
	}
	return 2*repeats >= returns
}
