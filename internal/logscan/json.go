package logscan

import (
	"cmp"
	"encoding/json"
	"strings"
	"unicode"

	"github.com/dewarhq/dewar/internal/text"
)

// jsonRecord has the fields of a JSON log line that a quotation needs, by their common names. Case does
// not matter. A field can have any type.
type jsonRecord struct {
	Level    json.RawMessage `json:"level"`
	Severity json.RawMessage `json:"severity"`

	Msg     json.RawMessage `json:"msg"`
	Message json.RawMessage `json:"message"`

	Error        json.RawMessage `json:"error"`
	Err          json.RawMessage `json:"err"`
	ErrorMessage json.RawMessage `json:"error.message"`

	// These hold the error with its stack trace.
	Exception  json.RawMessage `json:"exception"`
	ExcInfo    json.RawMessage `json:"exc_info"`
	StackTrace json.RawMessage `json:"stack_trace"`
}

// entry is a decoded jsonRecord. Its texts are single lines with redacted URLs.
type entry struct {
	Level   json.RawMessage `json:"level,omitempty"`
	Message string          `json:"msg,omitempty"`
	Error   string          `json:"error,omitempty"`
}

// parseEntry decodes a line. ok is false unless it is a JSON object with a message or an error.
func parseEntry(line string) (e entry, ok bool) {
	var r jsonRecord
	if !strings.HasPrefix(strings.TrimSpace(line), "{") || json.Unmarshal([]byte(line), &r) != nil {
		return entry{}, false
	}
	e.Level = r.Level
	if e.Level == nil {
		e.Level = r.Severity
	}
	e.Message = oneLine(cmp.Or(fieldText(r.Msg), fieldText(r.Message)))
	trace := cmp.Or(fieldText(r.Exception), fieldText(r.ExcInfo), fieldText(r.StackTrace))
	if lines := strings.Split(trace, "\n"); len(lines) > 1 {
		trace = lines[max(0, ErrorLine(lines))]
	}
	e.Error = oneLine(cmp.Or(fieldText(r.Error), fieldText(r.Err), fieldText(r.ErrorMessage), trace))
	switch {
	case strings.Contains(e.Message, e.Error):
		e.Error = ""
	case strings.Contains(e.Error, e.Message):
		e.Message = ""
	}
	return e, e.Message != "" || e.Error != ""
}

// fieldText returns a string's value, or an object's message. Any other value stays JSON, unless it is
// empty or only a flag.
func fieldText(field json.RawMessage) string {
	var value any
	if json.Unmarshal(field, &value) != nil { // the field is absent
		return ""
	}
	switch value := value.(type) {
	case nil, bool:
		return ""
	case string:
		return value
	case map[string]any:
		if len(value) == 0 {
			return ""
		}
		if message, ok := value["message"].(string); ok && message != "" {
			return message
		}
	}
	return encodeJSON(value) // unlike the original, this has no escapes that hide a URL
}

// oneLine makes decoded text safe to show. Decoding can produce control characters, and URLs that no
// earlier redaction could recognize.
func oneLine(decoded string) string {
	// White space ends a URL, but a password that was read from a file can have a line break. So it
	// is masked during the first redaction, as its escape has masked it in the raw line.
	const mask = '\x00'
	masked := strings.Map(func(r rune) rune {
		if r != ' ' && unicode.IsSpace(r) {
			return mask
		}
		return r
	}, text.StripEscapes(decoded))
	words := strings.FieldsFunc(text.RedactURLs(masked), func(r rune) bool { return r == ' ' || r == mask })
	return text.Printable(text.RedactURLs(strings.Join(words, " ")))
}

func encodeJSON(value any) string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // a value that was decoded can be encoded
	return strings.TrimSuffix(b.String(), "\n")
}

// Decode returns the message and the error of a JSON log line as one printable line, with its URLs
// redacted. It returns any other line unchanged. The result is for display; stored quotations stay JSON.
func Decode(line string) string {
	const maxFieldBytes = 400
	e, ok := parseEntry(line)
	if !ok {
		return line
	}
	message := text.TruncateMiddle(e.Message, maxFieldBytes)
	err := text.TruncateMiddle(e.Error, maxFieldBytes)
	if message == "" || err == "" {
		return message + err
	}
	return strings.TrimSuffix(message, ":") + ": " + err
}

// ShortenJSON fits a JSON log line into limit bytes, so that a later cut cannot keep Decode from reading
// it. If the line is longer, the result has only its level, message and error. ok is false, and the line
// is unchanged, if it is not such a line or cannot fit.
func ShortenJSON(line string, limit int) (short string, ok bool) {
	const minFieldBytes = 16
	e, ok := parseEntry(line)
	if !ok || len(line) <= limit {
		return line, ok
	}
	for size := limit; size >= minFieldBytes; size -= size / 8 {
		cut := entry{Level: e.Level, Message: text.TruncateMiddle(e.Message, size), Error: text.TruncateMiddle(e.Error, size)}
		if short := encodeJSON(cut); len(short) <= limit {
			return short, true
		}
	}
	return line, false
}
