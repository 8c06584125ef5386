package logscan

import (
	"regexp"
	"slices"
	"strings"
)

// clockRE matches a time of day, such as 03:17:02.481.
var clockRE = regexp.MustCompile(`\d\d:\d\d:\d\d([.,]\d+)?`)

// decodedKey is like keyOf, but ignores the fields of a JSON log line that Quote omits. In the others, it ignores
// IDs, durations and numbers.
func decodedKey(line string) string {
	e, ok := parseEntry(line)
	if !ok {
		return keyOf(line, line)
	}
	var key strings.Builder
	key.WriteString(keyOf(line, e.summary()))
	for _, f := range e.others { // not formatFields, whose cut moves with the length of a number
		varies := strings.HasSuffix(f.name(), "id") || strings.HasSuffix(f.name(), "duration")
		if !varies {
			key.WriteString(withoutDigits(formatField(f)))
		}
	}
	return key.String()
}

// keyOf returns a text that is equal for lines that repeat one message. It ignores times and, in
// an error, all numbers, because servers add a PID or the number of a request. Other lines keep theirs,
// which may be all that tells status 200 from 500.
func keyOf(line, message string) string {
	message = strings.TrimSpace(message)
	if len(FindErrors([]string{strings.TrimSpace(line)})) == 0 {
		return clockRE.ReplaceAllString(message, "")
	}
	return withoutDigits(message)
}

func withoutDigits(s string) string {
	return strings.Map(func(r rune) rune {
		if '0' <= r && r <= '9' {
			return -1
		}
		return r
	}, s)
}

// FoldRepeats keeps only the last line with each key. Blank and indented lines all stay, because they
// are part of a longer message, such as a stack trace.
func FoldRepeats(lines []Line, keyOf func(Line) string) (folded []Line) {
	positions := make(map[string]int) // in folded
	for _, line := range slices.Backward(lines) {
		if key := keyOf(line); key != "" && !line.IsIndented() {
			if position, ok := positions[key]; ok {
				folded[position].Repeated = true
				continue
			}
			positions[key] = len(folded)
		}
		folded = append(folded, line)
	}
	slices.Reverse(folded)
	return folded
}
