package mask

import (
	"encoding/json"
	"strings"
)

// view is a decoded form of some output, in which values are searched.
type view struct {
	text string

	// offsets has the position in the output of each byte of text, and finally the length of the output.
	offsets []int32
}

func newView(output string) view {
	v := view{text: output, offsets: make([]int32, len(output)+1)}
	for i := range v.offsets {
		v.offsets[i] = int32(i)
	}
	return v
}

// unescape returns the view with JSON's escapes decoded.
func (v view) unescape() view {
	var b strings.Builder
	offsets := make([]int32, 0, len(v.offsets))
	for i := 0; i < len(v.text); {
		decoded, size := decodeEscape(v.text[i:])
		b.WriteString(decoded)
		for range len(decoded) {
			offsets = append(offsets, v.offsets[i])
		}
		i += size
	}
	return view{text: b.String(), offsets: append(offsets, v.offsets[len(v.text)])}
}

// decodeEscape returns the character that an escape at the start of s stands for, or else the first byte. size
// is the number of bytes that it has read.
func decodeEscape(s string) (decoded string, size int) {
	const unicodeSize = len(`\u0000`)
	if s[0] != '\\' {
		return s[:1], 1
	}
	size = len(`\n`)
	if strings.HasPrefix(s, `\u`) {
		size = unicodeSize
		if len(s) > size && isHighSurrogate(s[:size]) && strings.HasPrefix(s[size:], `\u`) {
			size += unicodeSize
		}
	}
	if size > len(s) || json.Unmarshal([]byte(`"`+s[:size]+`"`), &decoded) != nil {
		return s[:1], 1
	}
	return decoded, size
}

// isHighSurrogate reports whether an escape is the first of two for one character.
func isHighSurrogate(escape string) bool {
	escape = strings.ToLower(escape)
	return `\ud800` <= escape && escape <= `\udbff`
}

// mark sets the bytes of the output in hidden that text[from:to] stands for.
func (v view) mark(from, to int, hidden []bool) {
	for i := v.offsets[from]; i < v.offsets[to]; i++ {
		hidden[i] = true
	}
}

// markOccurrences marks each occurrence of a value.
func (v view) markOccurrences(value string, hidden []bool) {
	for from := 0; ; from += len(value) {
		i := strings.Index(v.text[from:], value)
		if i < 0 {
			return
		}
		from += i
		v.mark(from, from+len(value), hidden)
	}
}

// markCutValue marks the end of a value with which the text begins. The cut may have left the rest of an
// escape before it.
func (v view) markCutValue(value string, hidden []bool) {
	const maxEscapeRest = len(`\ud83d\ude00`) - 1
	for skipped := range min(maxEscapeRest+1, len(v.text)) {
		for n := min(len(value), len(v.text)-skipped); n >= MinLength; n-- {
			if strings.HasSuffix(value, v.text[skipped:skipped+n]) {
				v.mark(0, skipped+n, hidden)
				return
			}
		}
	}
}
