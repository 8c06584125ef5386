package logscan

import (
	"encoding/json"
	"strings"
	"unicode"
)

// level is the severity that a log line states.
type level int

const (
	noLevel      level = iota
	routineLevel       // below warning
	warningLevel
	errorLevel
	fatalLevel
)

// parseLevel returns the level with a name in any case, or noLevel.
func parseLevel(name string) level {
	switch strings.ToLower(name) {
	case "trace", "debug", "dbg", "info", "inf", "information", "notice", "note", "log":
		return routineLevel
	case "warn", "warning", "wrn":
		return warningLevel
	case "error", "err", "severe":
		return errorLevel
	case "fatal", "ftl", "crit", "critical", "alert", "emerg", "emergency", "panic":
		return fatalLevel
	}
	return noLevel
}

// asLevel returns the level that a JSON value states: a name, its initial, or a number as in pino and Bunyan.
func (f field) asLevel() level {
	var value string
	switch v := f.value.(type) {
	case string:
		value = v
	case json.Number:
		value = v.String()
	}
	switch value {
	case "D", "I", "10", "20", "30":
		return routineLevel
	case "W", "40":
		return warningLevel
	case "E", "50":
		return errorLevel
	case "F", "60":
		return fatalLevel
	}
	return parseLevel(value)
}

// levelOf returns the level that a line states. In plain text, that must precede the message, which is
// taken to begin with two words in a row that consist only of letters.
func levelOf(line string) level {
	if fields := parseObject(line); fields != nil {
		return findLevel(fields).asLevel()
	}
	if isIndented(line) { // it continues a message
		return noLevel
	}
	followsPlainWord := false
	for word := range strings.FieldsSeq(line) {
		if l := levelOfWord(word, line); l != noLevel {
			return l
		}
		isPlain := isPlainWord(word)
		if isPlain && followsPlainWord {
			break
		}
		followsPlainWord = isPlain
	}
	return noLevel
}

// levelOfWord returns the level that a word of a line states. A name in upper case counts with any
// punctuation. Otherwise it must be marked as in "[core:error]" or "level=error", or have a column between tabs.
func levelOfWord(word, line string) level {
	isSeparator := func(r rune) bool { return strings.ContainsRune(`[]()<>:|,"`, r) }
	key, value, _ := strings.Cut(word, "=")
	if key == "level" || key == "lvl" {
		return parseLevel(strings.Trim(value, `"`))
	}
	for name := range strings.FieldsFuncSeq(word, isSeparator) {
		l := parseLevel(name)
		if l == noLevel {
			continue
		}
		if name == strings.ToUpper(name) || strings.Contains(word, name+"]") || strings.Contains(line, "\t"+name+"\t") {
			return l
		}
	}
	return noLevel
}

// levelsOf returns the level of each line. A name that is not known here counts as routine if it is in brackets, in
// the place where an earlier line has its level: the same logger has written both.
func levelsOf(lines []string) (levels []level) {
	places := make(map[string]bool) // the text before a level, without the digits of its time
	for _, line := range lines {
		l := levelOf(line)
		before, rest, _ := strings.Cut(line, "[")
		name, _, isBracketed := strings.Cut(rest, "]")
		switch {
		case !isBracketed || before == "" || !isPlainWord(name):
		case parseLevel(name) != noLevel:
			places[withoutDigits(before)] = true
		case l == noLevel && places[withoutDigits(before)]:
			l = routineLevel
		}
		levels = append(levels, l)
	}
	return levels
}

func isPlainWord(word string) bool {
	return !strings.ContainsFunc(word, func(r rune) bool { return !unicode.IsLetter(r) })
}

// finalError is the position of the error that a program has logged before it exited by itself.
type finalError struct {
	// First and Last are the lines to quote. They are equal, unless the error has several lines or is one of
	// several in a row with the same level. A server often closes those with a line such as "Aborting".
	First, Last int

	// End is the line after the error and its stack trace. The lines from there on are usually the shutdown,
	// but the error may have been harmless, and the last line the cause: Go's log.Fatal writes at the level INFO
	// if slog is the default logger.
	End int
}

// findFinalError uses the levels in a program's final output to tell its error from the shutdown after it.
// The first oldLines precede the FinalOutputWindow.
//
// The last of the errors with the highest level applies, because some servers log a harmless one at every
// start. ok is false if there is none, or if the output ends with a crash or with a line without a level: a
// program that dies often bypasses its logger.
func findFinalError(lines []string, oldLines int) (e finalError, ok bool) {
	last := ErrorLine(lines)
	levels := append(make([]level, oldLines), levelsOf(lines[oldLines:])...)
	if last < 0 || levels[last] == noLevel || endsWithCrash(lines) {
		return finalError{}, false
	}
	highest := errorLevel
	isOpen := false // no line with another level has followed e.First
	for i, line := range lines {
		if i < oldLines || strings.TrimSpace(line) == "" {
			continue
		}
		switch l := levels[i]; {
		case l > highest, l == highest && !isOpen, l == noLevel && ok && !isOpen && isException(line):
			e.First = i
			highest = max(highest, l)
			isOpen = true
			ok = true
		case l != noLevel && l != highest:
			isOpen = false
		}
		if isOpen {
			e.End = i + 1
		}
	}
	if !ok {
		return finalError{}, false
	}
	logged := lines[e.First:e.End]
	e.Last = e.End - 1
	if i := ErrorLine(logged); i >= 0 {
		e.Last = e.First + i
	}
	if endsWithCrash(logged) || decodedKey(lines[e.First]) == decodedKey(lines[e.Last]) {
		e.First = e.Last
	}
	return e, true
}

// endsWithCrash reports whether the ErrorLine is the message of a crash or an exception.
func endsWithCrash(lines []string) bool {
	if _, isCrash := findCrash(lines); isCrash {
		return true
	}
	i := ErrorLine(lines)
	return i >= 0 && isErrorLine(lines[i])
}
