package healthcheck

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/logscan"
)

// maxTextSize is the maximum size of a Reason or Excerpt, in bytes.
const maxTextSize = 256

// Clean converts arbitrary text, such as a target's response, to a single line of valid UTF-8
// with no escape codes and at most 256 bytes. It redacts URLs.
func Clean(s string) string {
	var b strings.Builder
	space := false
	for _, r := range logscan.Redact(text.Head(s, 4*maxTextSize)) {
		if unicode.IsSpace(r) {
			space = b.Len() > 0
			continue
		}
		if !unicode.IsPrint(r) {
			r = utf8.RuneError
		}
		if space {
			b.WriteByte(' ')
			space = false
		}
		b.WriteRune(r)
	}
	return text.Abbreviate(b.String(), maxTextSize-len("…")-1)
}
