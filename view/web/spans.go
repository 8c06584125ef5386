package web

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
)

// Span is a uniformly styled part of a line.
type Span struct{ Class, Text string }

// escapeSequence matches terminal control sequences (ECMA-35 and ECMA-48). The first group
// captures the parameters of an SGR (color) sequence.
var escapeSequence = regexp.MustCompile(`\x1b(?:\[([0-9;:]*)m|\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)|[ -/]+[0-~]|[0-Z\\-~])`)

// Spans splits a log line at its color escape sequences. Each color is mapped to the nearest of
// eight that are legible in both light and dark themes. Other sequences are dropped, and other
// control characters are shown as '·'.
func Spans(line string) []Span {
	var spans []Span
	var current style
	pos := 0
	add := func(s string) {
		if s != "" {
			spans = append(spans, Span{current.class(), strings.ReplaceAll(text.PrintableLines(s), "\n", "·")})
		}
	}
	for _, m := range escapeSequence.FindAllStringSubmatchIndex(line, -1) {
		add(line[pos:m[0]])
		pos = m[1]
		if m[2] >= 0 {
			current.apply(strings.Split(line[m[2]:m[3]], ";"))
		}
	}
	add(line[pos:])
	return spans
}

// style is the current text style. A color is a digit from 0 to 7, or empty.
type style struct {
	color, background string
	bold              bool
}

func (s style) class() (class string) {
	if s.background != "" {
		class = "inverse c" + s.background
	} else if s.color != "" {
		class = "c" + s.color
	}
	if s.bold {
		return strings.TrimSpace(class + " bold")
	}
	return class
}

// apply applies the parameters of one SGR sequence.
func (s *style) apply(codes []string) {
	for len(codes) > 0 {
		code, subparams, hasSubparams := strings.Cut(codes[0], ":")
		codes = codes[1:]
		n, _ := strconv.Atoi(code) // an empty parameter means 0
		target := &s.color
		if n/10 == 4 || n/10 == 10 {
			target = &s.background
		}
		switch {
		case n == 0:
			*s = style{}
		case n == 1 || n == 22:
			s.bold = n == 1
		case n == 39 || n == 49:
			*target = ""
		case n == 38 || n == 48:
			if hasSubparams { // 38:2::R:G:B has an extra field for the color space
				*target, _ = nearestColor(strings.Split(strings.Replace(subparams, "::", ":", 1), ":"))
			} else {
				*target, codes = nearestColor(codes)
			}
		case n%10 < 8 && (n/10 == 3 || n/10 == 4 || n/10 == 9 || n/10 == 10):
			*target = strconv.Itoa(n % 10)
		}
	}
}

// nearestColor parses parameters that start with 5;INDEX or 2;RED;GREEN;BLUE, and returns the
// nearest color and the remaining parameters. Grays have no color.
func nearestColor(codes []string) (color string, rest []string) {
	number := func(i int) int {
		n, _ := strconv.Atoi(codes[i]) // an empty parameter means 0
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
	case number(1) < 232: // the 6×6×6 color cube
		n, level := number(1)-16, [...]int{0, 95, 135, 175, 215, 255}
		rgb, rest = [3]int{level[n/36], level[n/6%6], level[n%6]}, codes[2:]
	default:
		return "", codes[2:]
	}
	bits := 0
	for i, channel := range rgb {
		if 2*channel >= max(rgb[0], rgb[1], rgb[2]) {
			bits |= 1 << i
		}
	}
	if bits == 7 {
		return "", rest
	}
	return strconv.Itoa(bits), rest
}
