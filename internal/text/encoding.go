package text

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// EncodingError is the position of the first character that is not text. Both fields count from 1.
type EncodingError struct{ Line, Col int }

// newEncodingError returns the error for the character at an offset in s.
func newEncodingError(s string, offset int) *EncodingError {
	before := s[:offset]
	lineStart := strings.LastIndexByte(before, '\n') + 1
	return &EncodingError{Line: 1 + strings.Count(before, "\n"), Col: 1 + utf8.RuneCountInString(before[lineStart:])}
}

func (e *EncodingError) Error() string {
	return fmt.Sprintf("line %d is not valid text: save the file as UTF-8", e.Line)
}

// Decode turns a file that a user has written into text. The file is in UTF-8, or in UTF-16 with a
// byte-order mark. The lines of the result end with LF, and do not start with a mark, of which
// concatenated files have several.
//
// Bytes that are not UTF-8 are kept, because they may be in a comment. A NUL, which any other wide
// encoding results in, or damaged UTF-16 is an *EncodingError. The text is complete even then.
func Decode(data []byte) (string, error) {
	decoded, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // it replaces what is invalid
	s := strings.ReplaceAll(string(decoded), "\r\n", "\n")
	s = trimByteOrderMarks(strings.ReplaceAll(s, "\r", "\n"))
	if offset := strings.IndexByte(s, 0); offset >= 0 {
		return s, newEncodingError(s, offset)
	}
	const replacement = "\ufffd"
	if offset := strings.Index(s, replacement); offset >= 0 && !bytes.Contains(data, []byte(replacement)) {
		return s, newEncodingError(s, offset)
	}
	return s, nil
}

// trimByteOrderMarks removes the marks at the start of each line. An empty file has one too, so they
// can follow each other.
func trimByteOrderMarks(s string) string {
	var b strings.Builder
	b.Grow(len(s))
	for line := range strings.Lines(s) {
		b.WriteString(strings.TrimLeft(line, "\ufeff"))
	}
	return b.String()
}
