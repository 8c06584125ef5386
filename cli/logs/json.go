package logs

import (
	"strings"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/taskdir"
)

// jsonLine is the output of "dewar logs --json" and "dewar tail --json" for one line.
type jsonLine struct {
	Process string         `json:"process"`
	Run     int            `json:"run"`
	Stream  taskdir.Stream `json:"stream"`
	Line    string         `json:"line"`
	Time    time.Time      `json:"time,omitzero"`  // set only by dewar logs
	Task    string         `json:"task,omitempty"` // set only with --all
}

// lineEncoder encodes log lines of type T as IOStreams.PrintJSON does. T has the keys "line" and "time".
//
// The lines of one log differ only in those two, so it encodes the other fields once, and inserts the text and
// the time. That is several times faster; see BenchmarkLogs in test/scheduler.
type lineEncoder[T comparable] struct {
	templates map[T]*lineTemplate

	last         T // of the previous line; comparing it is faster than a map lookup
	lastTemplate *lineTemplate
	lastTime     time.Time
	lastTimeText []byte
}

// lineTemplate is an encoded line, split at the text and the time.
type lineTemplate struct {
	beforeText, beforeTime, end string
	hasTime                     bool
}

// templateTime stands for the time in the fields that are passed to a lineEncoder.
var templateTime = time.Unix(0, 0).UTC()

// append appends a line and a newline to b. fields must have an empty text, and templateTime or no time.
func (e *lineEncoder[T]) append(b []byte, fields T, line string, at time.Time) []byte {
	t := e.templateOf(fields)
	b = append(b, t.beforeText...)
	b = appendJSONString(b, line)
	b = append(b, t.beforeTime...)
	if !t.hasTime {
		return b
	}
	if at != e.lastTime || e.lastTimeText == nil { // unlike Equal, it compares the zones too
		e.lastTime = at
		e.lastTimeText = at.AppendFormat(e.lastTimeText[:0], time.RFC3339Nano)
	}
	b = append(b, e.lastTimeText...)
	return append(b, t.end...)
}

func (e *lineEncoder[T]) templateOf(fields T) *lineTemplate {
	const maxTemplates = 10_000 // a follower sees new runs forever
	if e.lastTemplate != nil && fields == e.last {
		return e.lastTemplate
	}
	t := e.templates[fields]
	if t == nil {
		if e.templates == nil || len(e.templates) == maxTemplates {
			e.templates = make(map[T]*lineTemplate)
		}
		t = newLineTemplate(encodeJSON(fields))
		e.templates[fields] = t
	}
	e.last = fields
	e.lastTemplate = t
	return t
}

// newLineTemplate splits an encoded line. A key cannot occur within a string, where its quotes would be escaped.
func newLineTemplate(encoded string) *lineTemplate {
	const textKey, timeKey = `,"line":`, `,"time":"`
	head, rest, _ := strings.Cut(encoded, textKey+`""`)
	middle, end, hasTime := strings.Cut(rest, timeKey+templateTime.Format(time.RFC3339))
	if hasTime {
		middle += timeKey
	}
	return &lineTemplate{beforeText: head + textKey, beforeTime: middle, end: end, hasTime: hasTime}
}

// appendJSONString is like encodeJSON without the newline, and faster for printable ASCII.
func appendJSONString(b []byte, s string) []byte {
	quoted := append(b, '"')
	start := 0
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			quoted = append(append(quoted, s[start:i]...), '\\')
			start = i
		case c < ' ' || c > '~':
			return append(b, strings.TrimSuffix(encodeJSON(s), "\n")...)
		}
	}
	return append(append(quoted, s[start:]...), '"')
}

// encodeJSON returns what IOStreams.PrintJSON prints for a line or a string.
func encodeJSON(v any) string {
	encoded, _ := cmdio.EncodeJSON(v) // these types can be encoded
	return encoded
}
