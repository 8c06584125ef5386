package logscan

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
)

// The common names of the fields of a JSON log line, as field.name spells them. An earlier name in a list
// takes precedence.
var (
	levelNames   = []string{"level", "levelname", "loglevel", "lvl", "severity", "errorseverity", "s"}
	messageNames = []string{"msg", "message"}
	errorNames   = []string{"error", "err", "errormessage", "errmsg"}

	// exceptionNames hold an error with its stack trace. stackNames may hold only the frames.
	exceptionNames = []string{"exception", "excinfo"}
	stackNames     = []string{"stacktrace", "stack", "traceback"}

	// contextNames say when, where in the source, or for which request a line was logged. They would
	// crowd out its subject, and they differ between the repeats of one failure.
	contextNames = []string{
		"t", "ts", "time", "timestamp", "asctime", "duration",
		"pid", "logger", "caller", "errtrace",
		"req", "request", "reqid", "requestid", "traceid", "spanid", "errid",
	}
)

// Limits on the parts of a decoded line.
const (
	maxTextBytes   = 400 // each of the message and the error
	maxFieldsBytes = 240
)

// entry is a decoded JSON log line. Its texts are single lines with redacted URLs.
type entry struct {
	level   field // the zero value if the line states none
	message string
	err     string

	// others are the remaining fields. A structured logger keeps its message constant, so without an error
	// they are all that names the variable, file or address.
	others []field
}

// parseEntry decodes a line. ok is false unless it is a JSON object with a message or an error.
func parseEntry(line string) (e entry, ok bool) {
	// A decoded quote, space or line break ends a URL, but its escape does not. So the raw line is
	// redacted first, and oneLine redacts the URLs that only decoding reveals.
	fields := parseObject(Redact(line))
	e.level = findLevel(fields)
	for message := range fieldsNamed(fields, messageNames) {
		if e.message = oneLine(withoutFrames(message.text())); e.message != "" {
			break
		}
	}
	e.err = oneLine(findError(fields))
	if e.message == "" && e.err == "" {
		return entry{}, false
	}
	isSelfContained := e.err != "" || e.level.asLevel() == routineLevel
	if e.message == "" || !isSelfContained { // a message may have a name that is not known here
		e.others = e.selectOthers(fields)
	}
	switch {
	case strings.Contains(e.message, e.err):
		e.err = ""
	case strings.Contains(e.err, e.message):
		e.message = ""
	}
	return e, true
}

// findLevel returns the field that states the level of a line, or the zero value.
func findLevel(fields []field) field {
	for f := range fieldsNamed(fields, levelNames) {
		if f.asLevel() != noLevel {
			return f
		}
	}
	return field{}
}

// findError returns the error in an object or, failing that, in the first nested one that has any.
func findError(fields []field) string {
	for f := range fieldsNamed(fields, errorNames) {
		if err := errorText(f); err != "" {
			return withoutFrames(err)
		}
	}
	for f := range fieldsNamed(fields, exceptionNames) {
		if err := errorText(f); err != "" {
			return traceError(err)
		}
	}
	for f := range fieldsNamed(fields, stackNames) {
		if len(f.members()) > 0 { // the next loop searches those; encoding them at each level would take quadratic time
			continue
		}
		if err := traceError(f.text()); isException(err) || strings.Contains(err, ": ") {
			return err
		}
	}
	for _, f := range fields {
		if err := findError(f.members()); err != "" {
			return err
		}
	}
	return ""
}

// errorText returns the text of a field that is named like an error, or "" if it reports none.
func errorText(f field) string {
	switch f.value.(type) {
	case bool:
		return ""
	case json.Number:
		if f.text() == "0" {
			return ""
		}
	case []field:
		for member := range fieldsNamed(f.members(), slices.Concat(messageNames, errorNames)) {
			if message, ok := member.value.(string); ok && message != "" {
				return message
			}
		}
	}
	return f.text()
}

// selectOthers returns the fields that the entry does not show yet, apart from their context. It flattens
// nested objects.
func (e *entry) selectOthers(fields []field) (others []field) {
	omitted := slices.Concat(messageNames, errorNames, exceptionNames, stackNames, contextNames)
	for _, f := range fields {
		if f.key != e.level.key && !slices.Contains(omitted, f.name()) {
			others = appendLeaves(others, f)
		}
	}
	return slices.DeleteFunc(others, func(f field) bool {
		value := oneLine(f.text())
		return value == "" || value == e.err
	})
}

// formatFields returns fields as KEY=VALUE, each preceded by a space. The fields of a logger come first
// and the subject of a line often last, so a cut keeps both ends. An error ends with its cause, so the cut
// moves to the end of a field if that is near.
func formatFields(fields []field) string {
	const middle, maxHeadBytes = maxFieldsBytes / 2, maxFieldsBytes * 3 / 4
	var b strings.Builder
	headBytes := middle
	for _, f := range fields {
		start := b.Len()
		b.WriteString(formatField(f))
		if start < middle && middle < b.Len() && b.Len() <= maxHeadBytes {
			headBytes = b.Len()
		}
	}
	all := b.String()
	if len(all) <= maxFieldsBytes {
		return all
	}
	return text.Head(all, headBytes) + "…" + text.Tail(all, maxFieldsBytes-headBytes)
}

func formatField(f field) string { return " " + oneLine(f.key+"="+f.text()) }

// oneLine makes decoded text safe to show. Decoding can produce control characters, and URLs that no
// earlier redaction could recognize.
func oneLine(decoded string) string {
	words := strings.Fields(Redact(text.StripEscapes(decoded)))
	return text.Printable(strings.Join(words, " "))
}

// summary returns the message and the error.
func (e *entry) summary() string {
	message := text.TruncateMiddle(e.message, maxTextBytes)
	err := text.TruncateMiddle(e.err, maxTextBytes)
	if message == "" || err == "" {
		return message + err
	}
	return strings.TrimSuffix(message, ":") + ": " + err
}

// decode returns a JSON log line as one printable line, and any other line unchanged. It reduces a line that
// has a message to that and its error, if it has one or states a level below warning. Otherwise the other
// fields follow.
func decode(line string) string {
	e, ok := parseEntry(line)
	if !ok {
		return line
	}
	return e.summary() + formatFields(e.others)
}

// IsJSON reports whether Quote decodes a line as a JSON log line.
func IsJSON(line string) bool {
	_, ok := parseEntry(line)
	return ok
}

// shortLine is the result of ShortenJSON. Every release since 0.14 decodes these names.
type shortLine struct {
	Level   any    `json:"level,omitempty"`
	Message string `json:"msg,omitempty"`
	Error   string `json:"error,omitempty"`
}

// ShortenJSON fits a JSON log line into limit bytes, so that a later cut cannot keep Quote from decoding
// it. If the line is longer, the result has only its level and what Quote would show. ok is false, and the line
// is unchanged, if it is not such a line or cannot fit.
func ShortenJSON(line string, limit int) (short string, ok bool) {
	const minFieldBytes = 16
	e, ok := parseEntry(line)
	if !ok || len(line) <= limit {
		return line, ok
	}
	message := e.message
	err := e.err
	if len(e.others) > 0 {
		message = e.summary() + formatFields(e.others)
		err = ""
	}
	for size := limit; size >= minFieldBytes; size -= size / 8 {
		cut := shortLine{Level: e.level.value, Message: text.TruncateMiddle(message, size), Error: text.TruncateMiddle(err, size)}
		if short := encodeJSON(cut); len(short) <= limit {
			return short, true
		}
	}
	return line, false
}
