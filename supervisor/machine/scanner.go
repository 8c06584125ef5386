package machine

import (
	"math"
	"strconv"
	"unicode/utf8"
)

// scanner reads a subset of JSON for decodeFast. Whatever it accepts has the same value for
// encoding/json. A prefix is the literal text before a value, such as `,"run":`. On unexpected
// input, the methods set failed and continue, so that the caller checks only once.
type scanner struct {
	data   []byte
	pos    int // offset of the first unread byte
	failed bool
}

// succeeded reports whether all data was read, and was as expected.
func (sc *scanner) succeeded() bool { return !sc.failed && sc.pos == len(sc.data) }

// accept consumes text if that is next, and reports whether it was.
func (sc *scanner) accept(text string) bool {
	end := sc.pos + len(text)
	if end > len(sc.data) || string(sc.data[sc.pos:end]) != text {
		return false
	}
	sc.pos = end
	return true
}

// expect consumes text, which must be next.
func (sc *scanner) expect(text string) {
	if !sc.accept(text) {
		sc.failed = true
	}
}

func (sc *scanner) number(prefix string) int64 {
	sc.expect(prefix)
	return sc.readNumber()
}

// optionalNumber returns 0 unless prefix is next.
func (sc *scanner) optionalNumber(prefix string) int64 {
	if !sc.accept(prefix) {
		return 0
	}
	return sc.readNumber()
}

func (sc *scanner) string(prefix string) string {
	sc.expect(prefix)
	return sc.readString()
}

// optionalString returns "" unless prefix is next.
func (sc *scanner) optionalString(prefix string) string {
	if !sc.accept(prefix) {
		return ""
	}
	return sc.readString()
}

// readNumber reads an integer that is not negative.
func (sc *scanner) readNumber() int64 {
	const maxDigits = 19 // of an int64
	var n uint64
	digits := 0
	for _, c := range sc.data[sc.pos:] {
		if c < '0' || c > '9' {
			break
		}
		n = 10*n + uint64(c-'0')
		digits++
	}
	leadingZero := digits > 1 && sc.data[sc.pos] == '0'
	overflow := digits > maxDigits || n > math.MaxInt64
	if digits == 0 || leadingZero || overflow {
		sc.failed = true
	}
	sc.pos += digits
	return int64(n)
}

// readString reads a string, which shares no memory with data.
func (sc *scanner) readString() string {
	const usualSize = 256 // the limit of a probe's excerpt
	value := make([]byte, 0, usualSize)
	sc.expect(`"`)
	data := sc.data
	i := sc.pos
	for i < len(data) && data[i] != '"' && data[i] >= ' ' {
		switch {
		case data[i] != '\\':
			value = append(value, data[i])
			i++
		case i+1 < len(data) && escapedBytes[data[i+1]] != 0:
			value = append(value, escapedBytes[data[i+1]])
			i += len(`\n`)
		default:
			r, ok := decodeUnicodeEscape(data[i:])
			if !ok {
				sc.failed = true
				return ""
			}
			value = utf8.AppendRune(value, r)
			i += unicodeEscapeSize
		}
	}
	sc.pos = i
	sc.expect(`"`)
	if !utf8.Valid(value) {
		sc.failed = true
	}
	return string(value)
}

// escapedBytes maps the byte after a backslash to its meaning, or to 0.
var escapedBytes = [256]byte{'"': '"', '\\': '\\', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

const unicodeEscapeSize = len(`\u001b`)

// decodeUnicodeEscape decodes the escape sequence at the start of text. ok is false if it is of
// another kind, or is half of a surrogate pair.
func decodeUnicodeEscape(text []byte) (r rune, ok bool) {
	if len(text) < unicodeEscapeSize || text[1] != 'u' {
		return 0, false
	}
	code, err := strconv.ParseUint(string(text[len(`\u`):unicodeEscapeSize]), 16, 16)
	return rune(code), err == nil && utf8.ValidRune(rune(code))
}
