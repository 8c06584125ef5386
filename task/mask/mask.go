package mask

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/dewarhq/dewar/internal/text"
)

// MinLength is the number of characters in the shortest value that is masked. A shorter one, such as a port
// or a user name, would match too much ordinary text.
const MinLength = 8

// Withheld replaces all of an output that cannot be masked, because some of the values are unknown.
const Withheld = "[withheld: may contain a secret]"

// Secrets holds the values to mask. The zero value masks nothing.
type Secrets struct{ values []string }

// New returns the Secrets with the given values, without the white space around each.
func New(values [][]byte) Secrets {
	var s Secrets
	for _, value := range values {
		trimmed := strings.TrimSpace(string(value))
		if utf8.RuneCountInString(trimmed) >= MinLength && !slices.Contains(s.values, trimmed) {
			s.values = append(s.values, trimmed)
		}
	}
	return s
}

// IsEmpty reports whether there is nothing to mask.
func (s Secrets) IsEmpty() bool { return len(s.values) == 0 }

// Mask replaces each value in output with text.Redacted, and keeps the number of lines. If it finds any, the
// result has no escape sequences.
func (s Secrets) Mask(output string) string { return s.mask(output, false) }

// MaskTail is like Mask for the end of longer output, which may begin within a value.
func (s Secrets) MaskTail(output string) string { return s.mask(output, true) }

func (s Secrets) mask(output string, isTail bool) string {
	// An error is often quoted once by the program, and again by its JSON logger.
	const maxEscapings = 2
	if s.IsEmpty() {
		return output
	}
	plain := text.StripEscapes(output)
	hidden := make([]bool, len(plain))
	v := newView(plain)
	for range maxEscapings + 1 {
		for _, value := range s.values {
			v.markOccurrences(value, hidden)
			if isTail {
				v.markCutValue(value, hidden)
			}
		}
		if !strings.Contains(v.text, `\`) {
			break
		}
		v = v.unescape()
	}
	if !slices.Contains(hidden, true) {
		return output
	}
	return replaceHidden(plain, hidden)
}

// replaceHidden replaces each run of hidden bytes within a line.
func replaceHidden(output string, hidden []bool) string {
	var b strings.Builder
	for i := 0; i < len(output); {
		end := i
		for end < len(output) && hidden[end] && output[end] != '\n' {
			end++
		}
		if end == i {
			b.WriteByte(output[i])
			i++
			continue
		}
		b.WriteString(text.Redacted)
		if strings.Contains(output[i:end], "://") { // a query that follows must still be redacted as part of a URL
			b.WriteString("://" + text.Redacted)
		}
		i = end
	}
	return b.String()
}
