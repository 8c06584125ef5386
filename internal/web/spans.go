package web

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// Span is a part of a line that has one look.
type Span struct{ Class, Text string }

// escape matches the sequences by which programs control a terminal. The first group has the
// parameters of one that sets colours.
var escape = regexp.MustCompile(`\x1b(?:\[([0-9;]*)m|\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)|[@-Z\\-_])`)

// Spans splits a line of a log by the colours that its escape sequences set. All other sequences
// are left out, and other control characters are shown as '·'.
func Spans(line string) []Span {
	var all []Span
	colour, bold, at := "", "", 0
	add := func(text string) {
		if text = printable(text); text != "" {
			all = append(all, Span{strings.TrimSpace(colour + bold), text})
		}
	}
	for _, m := range escape.FindAllStringSubmatchIndex(line, -1) {
		add(line[at:m[0]])
		at = m[1]
		if m[2] < 0 {
			continue
		}
		for code := range strings.SplitSeq(line[m[2]:m[3]], ";") {
			n, _ := strconv.Atoi(code) // an empty one is 0
			if n == 38 || n == 48 {    // a colour of many, in the parameters that follow
				break
			}
			switch {
			case n == 0:
				colour, bold = "", ""
			case n == 1:
				bold = " bold"
			case n == 22:
				bold = ""
			case n == 39:
				colour = ""
			case 30 <= n && n <= 37:
				colour = "c" + strconv.Itoa(n-30)
			case 90 <= n && n <= 97:
				colour = "c" + strconv.Itoa(n-90)
			}
		}
	}
	add(line[at:])
	return all
}

// printable replaces characters that are not seen, or that would change the order of others.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r != '\t' && (unicode.IsControl(r) || r > unicode.MaxASCII && unicode.Is(unicode.Bidi_Control, r)) {
			return '·'
		}
		return r
	}, text)
}
