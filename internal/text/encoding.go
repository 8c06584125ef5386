package text

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Decode converts a file in one of the encodings of YAML 1.2 (section 5.2) to a
// string. It detects the encoding by a byte-order mark or by the position of the zero
// bytes in the first character, which is ASCII if there is no mark. The mark is not
// returned. With an error, the result is the text before the first invalid byte.
func Decode(data []byte) (string, error) {
	text, badOffset := "", -1
	hasPrefix := func(pattern string) bool { // ? matches any nonzero byte
		for i := range len(pattern) {
			if i >= len(data) || (data[i] != pattern[i] && (pattern[i] != '?' || data[i] == 0)) {
				return false
			}
		}
		return true
	}
	name := "UTF-8"
	switch {
	case hasPrefix("\x00\x00\xfe\xff"), hasPrefix("\x00\x00\x00?"):
		name = "UTF-32"
		text, badOffset = fromUTF32(data, binary.BigEndian)
	case hasPrefix("\xff\xfe\x00\x00"), hasPrefix("?\x00\x00\x00"):
		name = "UTF-32"
		text, badOffset = fromUTF32(data, binary.LittleEndian)
	case hasPrefix("\xfe\xff"), hasPrefix("\x00?"):
		name = "UTF-16"
		text, badOffset = fromUTF16(data, binary.BigEndian)
	case hasPrefix("\xff\xfe"), hasPrefix("?\x00"):
		name = "UTF-16"
		text, badOffset = fromUTF16(data, binary.LittleEndian)
	default:
		text, badOffset = fromUTF8(data)
	}
	text = strings.TrimPrefix(text, "\ufeff")
	if badOffset < 0 {
		return text, nil
	}
	return text, fmt.Errorf("byte %#02x is not valid %s: save the file as UTF-8", data[badOffset], name)
}

// Lines splits a file at LF, CRLF or CR, in any encoding that Decode detects. Invalid bytes are
// kept, because they may be in a comment. Byte-order marks are removed from all lines, because
// files may have been concatenated.
func Lines(data []byte) []string {
	text, err := Decode(data)
	if err != nil {
		text = string(data)
	}
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimPrefix(line, "\ufeff")
	}
	return lines
}

// Each of these functions returns the text before the first invalid byte, and that
// byte's offset, or -1 if there is none.

func fromUTF8(data []byte) (text string, badOffset int) {
	for pos := 0; pos < len(data); {
		r, n := utf8.DecodeRune(data[pos:])
		if r == utf8.RuneError && n == 1 {
			return string(data[:pos]), pos
		}
		pos += n
	}
	return string(data), -1
}

func fromUTF16(data []byte, order binary.ByteOrder) (string, int) {
	var text strings.Builder
	for pos := 0; pos < len(data); pos += 2 {
		if pos+2 > len(data) {
			return text.String(), pos
		}
		r := rune(order.Uint16(data[pos:]))
		if utf16.IsSurrogate(r) {
			if pos+4 > len(data) {
				return text.String(), pos
			}
			r = utf16.DecodeRune(r, rune(order.Uint16(data[pos+2:])))
			if r == utf8.RuneError {
				return text.String(), pos
			}
			pos += 2
		}
		text.WriteRune(r)
	}
	return text.String(), -1
}

func fromUTF32(data []byte, order binary.ByteOrder) (string, int) {
	var text strings.Builder
	for pos := 0; pos < len(data); pos += 4 {
		if pos+4 > len(data) || order.Uint32(data[pos:]) > utf8.MaxRune || !utf8.ValidRune(rune(order.Uint32(data[pos:]))) {
			return text.String(), pos
		}
		text.WriteRune(rune(order.Uint32(data[pos:])))
	}
	return text.String(), -1
}
