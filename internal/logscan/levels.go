package logscan

import (
	"encoding/json"
	"slices"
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
		isPlain := !strings.ContainsFunc(word, func(r rune) bool { return !unicode.IsLetter(r) })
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

// FinalError is the position of the error that a program has logged before it exited by itself.
type FinalError struct {
	// First and Last are the lines to quote. They are equal, unless the error has several lines or is one of
	// several in a row with the same level. A server often closes those with a line such as "Aborting".
	First, Last int

	// End is the line after the error and its stack trace. The lines from there on are the shutdown.
	End int
}

// FindFinalError uses the levels in a program's final output to tell its error from the shutdown after it.
// isFinal reports whether a line was written within the FinalOutputWindow.
//
// The last of the errors with the highest level applies, because some servers log a harmless one at every
// start. ok is false if there is none, or if the output ends with a crash or with a line without a level: a
// program that dies often bypasses its logger.
func FindFinalError(lines []string, isFinal func(i int) bool) (e FinalError, ok bool) {
	last := ErrorLine(lines)
	if last < 0 || levelOf(lines[last]) == noLevel || endsWithCrash(lines) {
		return FinalError{}, false
	}
	highest := errorLevel
	isOpen := false // no line with another level has followed e.First
	for i, line := range lines {
		if !isFinal(i) || strings.TrimSpace(line) == "" {
			continue
		}
		switch l := levelOf(line); {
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
		return FinalError{}, false
	}
	if !isRoutine(lines[last]) { // it may be the cause, after a harmless error
		e.End = max(e.End, last+1)
	}
	logged := lines[e.First:e.End]
	e.Last = e.End - 1
	if i := ErrorLine(logged); i >= 0 {
		e.Last = e.First + i
	}
	if endsWithCrash(logged) || DecodedKey(lines[e.First]) == DecodedKey(lines[e.Last]) {
		e.First = e.Last
	}
	return e, true
}

// isRoutine reports whether a line states a level below warning, and contains no error. A program may log the
// cause of its exit at such a level, as Go's log.Fatal does when slog is the default logger.
func isRoutine(line string) bool {
	hasError := findError(parseObject(line)) != "" || hasErrorKey(line) || hasSystemError(line)
	return levelOf(line) == routineLevel && !hasError
}

// hasErrorKey reports whether a line in logfmt has an error that is not empty.
func hasErrorKey(line string) bool {
	for word := range strings.FieldsSeq(line) {
		key, value, _ := strings.Cut(word, "=")
		isEmpty := slices.Contains([]string{"", `""`, "null", "nil", "<nil>"}, value)
		if (key == "err" || key == "error") && !isEmpty {
			return true
		}
	}
	return false
}

// systemErrors are the texts of the errno values and resolver errors that commonly end a server.
var systemErrors = []string{
	"address already in use",
	"broken pipe",
	"cannot allocate memory",
	"cannot assign requested address",
	"connection refused",
	"connection reset by peer",
	"connection timed out",
	"device or resource busy",
	"disk quota exceeded",
	"exec format error",
	"file exists",
	"input/output error",
	"invalid argument",
	"is a directory",
	"network is unreachable",
	"no route to host",
	"no space left on device",
	"no such device",
	"no such file or directory",
	"no such host",
	"not a directory",
	"operation not permitted",
	"permission denied",
	"read-only file system",
	"resource temporarily unavailable",
	"text file busy",
	"too many open files",
}

// hasSystemError reports whether a line has one of systemErrors, in any case.
func hasSystemError(line string) bool {
	line = strings.ToLower(line)
	return slices.ContainsFunc(systemErrors, func(text string) bool { return strings.Contains(line, text) })
}

// endsWithCrash reports whether the ErrorLine is the message of a crash or an exception.
func endsWithCrash(lines []string) bool {
	if _, isCrash := findCrash(lines); isCrash {
		return true
	}
	i := ErrorLine(lines)
	return i >= 0 && isErrorLine(lines[i])
}
