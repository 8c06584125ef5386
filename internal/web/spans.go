package web

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// Span is a part of a line that has one look.
type Span struct{ Class, Text string }

// escape matches the sequences by which programs control a terminal (ECMA-35 and ECMA-48). The first
// group has the parameters of one that sets colours.
var escape = regexp.MustCompile(`\x1b(?:\[([0-9;:]*)m|\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)|[ -/]+[0-~]|[0-Z\\-~])`)

// Spans splits a line of a log by the colours that its escape sequences set. Each becomes the nearest
// of eight, which can be read on a light page and on a dark one. All other sequences are left out, and
// other control characters are shown as '·'.
func Spans(line string) []Span {
	var all []Span
	var look style
	at := 0
	add := func(text string) {
		if text = Printable(text); text != "" {
			all = append(all, Span{look.class(), text})
		}
	}
	for _, m := range escape.FindAllStringSubmatchIndex(line, -1) {
		add(line[at:m[0]])
		if at = m[1]; m[2] >= 0 {
			look.set(strings.Split(line[m[2]:m[3]], ";"))
		}
	}
	add(line[at:])
	return all
}

// style is the look of text. Colours are the digits 0 to 7, or empty.
type style struct {
	colour, background string
	bold               bool
}

func (s style) class() (class string) {
	if s.background != "" {
		class = "inverse c" + s.background
	} else if s.colour != "" {
		class = "c" + s.colour
	}
	if s.bold {
		return strings.TrimSpace(class + " bold")
	}
	return class
}

// set applies the parameters of one sequence.
func (s *style) set(codes []string) {
	for len(codes) > 0 {
		code, within, joined := strings.Cut(codes[0], ":")
		codes = codes[1:]
		n, _ := strconv.Atoi(code) // an empty one is 0
		part := &s.colour
		if n/10 == 4 || n/10 == 10 {
			part = &s.background
		}
		switch {
		case n == 0:
			*s = style{}
		case n == 1 || n == 22:
			s.bold = n == 1
		case n == 39 || n == 49:
			*part = ""
		case n == 38 || n == 48:
			if joined { // 38:2::R:G:B has a place for a colour space
				*part, _ = nearest(strings.Split(strings.Replace(within, "::", ":", 1), ":"))
			} else {
				*part, codes = nearest(codes)
			}
		case n%10 < 8 && (n/10 == 3 || n/10 == 4 || n/10 == 9 || n/10 == 10):
			*part = strconv.Itoa(n % 10)
		}
	}
}

// nearest returns the colour for parameters that begin with 5;INDEX or 2;RED;GREEN;BLUE, and those that
// follow. Greys have none.
func nearest(codes []string) (colour string, rest []string) {
	number := func(i int) int {
		n, _ := strconv.Atoi(codes[i]) // an empty one is 0
		return min(n, 255)
	}
	var rgb [3]int
	switch {
	case len(codes) >= 4 && codes[0] == "2":
		rgb, rest = [3]int{number(1), number(2), number(3)}, codes[4:]
	case len(codes) < 2 || codes[0] != "5":
		return "", nil
	case number(1) < 16:
		return strconv.Itoa(number(1) % 8), codes[2:]
	case number(1) < 232: // a cube of 6 × 6 × 6
		n, level := number(1)-16, [...]int{0, 95, 135, 175, 215, 255}
		rgb, rest = [3]int{level[n/36], level[n/6%6], level[n%6]}, codes[2:]
	default:
		return "", codes[2:]
	}
	bits := 0
	for i, share := range rgb {
		if 2*share >= max(rgb[0], rgb[1], rgb[2]) {
			bits |= 1 << i
		}
	}
	if bits == 7 {
		return "", rest
	}
	return strconv.Itoa(bits), rest
}

// Printable replaces characters that are not seen, or that would change the order of others.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r != '\t' && (unicode.IsControl(r) || r > unicode.MaxASCII && unicode.Is(unicode.Bidi_Control, r)) {
			return '·'
		}
		return r
	}, text)
}
