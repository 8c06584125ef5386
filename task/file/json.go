package file

import (
	"encoding/json"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/dewarhq/dewar/task"
)

// fromJSON reads a text that is JSON. The last result is false if the text is not
// JSON; it may still be YAML.
//
// JSON has its own reader because errors need the position of each value, which encoding/json loses,
// and because the YAML library rejects the surrogate escapes that Python writes for an emoji.
func fromJSON(text string, l limits) (*node, Errors, bool) {
	if !json.Valid([]byte(text)) {
		return nil, nil, false
	}
	r := &jsonReader{rest: text, pos: position{1, 1}, budget: budget{limits: l}}
	top := r.value(1)
	return top, r.errs, true
}

// jsonSyntaxError returns the first syntax error in text, with its position.
func jsonSyntaxError(text string) Error {
	var syntax *json.SyntaxError
	var value json.RawMessage
	if err := json.Unmarshal([]byte(text), &value); errors.As(err, &syntax) {
		return errorAfter(text[:max(0, int(syntax.Offset)-1)], "invalid JSON: "+syntax.Error())
	}
	return errorAfter("", "invalid JSON")
}

// jsonReader reads a text that is known to be valid JSON.
type jsonReader struct {
	rest    string
	pos     position
	budget  budget
	errs    Errors
	aborted bool
}

func (r *jsonReader) value(depth int) *node {
	r.skipSpace()
	n := &node{kind: scalar, pos: r.pos}
	switch {
	case depth > task.MaxDepth:
		r.abort(tooDeepError(r.pos))
		return n
	case r.rest[0] == '{':
		n.kind = object
		r.object(n, depth)
	case r.rest[0] == '[':
		n.kind = list
		r.list(n, depth)
	case r.rest[0] == '"':
		n.text = r.readString()
	default:
		n.text = r.consume(scalarLength(r.rest))
		if n.text == "null" {
			n.kind = null
		}
	}
	if err := r.budget.spend(1, len(n.text)); err != nil && !r.aborted {
		r.abort(errorAt(n.pos, "%s", err))
	}
	return n
}

// abort records an exceeded limit and skips the rest of the text.
func (r *jsonReader) abort(e Error) {
	r.errs = append(r.errs, e)
	r.rest, r.aborted = "", true
}

func (r *jsonReader) object(n *node, depth int) {
	known := make(map[string]position)
	for r.nextElement('}') {
		m := member{pos: r.pos}
		m.key = r.readString()
		r.budget.usedBytes += len(m.key)
		r.skipSpace()
		r.consume(1) // the colon
		m.value = r.value(depth + 1)
		if first, duplicate := known[m.key]; duplicate {
			r.errs.addDuplicate(m, first)
			continue
		}
		known[m.key] = m.pos
		n.fields = append(n.fields, m)
	}
}

func (r *jsonReader) list(n *node, depth int) {
	for r.nextElement(']') {
		n.items = append(n.items, r.value(depth+1))
	}
}

// nextElement skips the bracket or comma before an element, or the closing bracket. It reports
// whether there is another element.
func (r *jsonReader) nextElement(end byte) bool {
	r.skipSpace()
	if r.rest == "" {
		return false
	}
	last := r.rest[0] == end
	r.consume(1)
	r.skipSpace()
	if !last && r.rest != "" && r.rest[0] == end { // {} and []
		r.consume(1)
		last = true
	}
	return !last && r.rest != ""
}

func (r *jsonReader) readString() string {
	end := 1
	for r.rest[end] != '"' {
		if r.rest[end] == '\\' {
			end++
		}
		end++
	}
	source := r.consume(end + 1)
	if !strings.Contains(source, `\`) && utf8.ValidString(source) {
		return source[1:end]
	}
	var text string
	if err := json.Unmarshal([]byte(source), &text); err != nil {
		return source
	}
	return text
}

func (r *jsonReader) skipSpace() {
	for r.rest != "" && strings.IndexByte(" \t\r\n", r.rest[0]) >= 0 {
		if r.rest[0] == '\n' {
			r.pos = position{r.pos.line + 1, 0}
		}
		r.consume(1)
	}
}

// consume skips n bytes, none of which ends a line, and returns them.
func (r *jsonReader) consume(n int) string {
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	r.pos.col += utf8.RuneCountInString(taken)
	return taken
}

func scalarLength(text string) int {
	if end := strings.IndexAny(text, ",]} \t\r\n"); end >= 0 {
		return end
	}
	return len(text)
}
