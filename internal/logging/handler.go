package logging

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/dewarhq/dewar/internal/text"
)

// Stack is the key of an attribute with a stack trace. It keeps its lines, which in text follow the
// message and are indented.
const Stack = "stack"

// handler formats each record as a line.
type handler struct {
	level      slog.Level
	program    string
	timestamps bool
	json       bool

	// write receives each line with its newline. It is called concurrently, and must not retain line.
	write func(line []byte, isError bool)

	attrs []slog.Attr // the sanitized attributes of WithAttrs
	group string      // the names of WithGroup, each followed by a dot
}

var lineBuffers = sync.Pool{New: func() any { return new([]byte) }}

func (h *handler) Enabled(_ context.Context, level slog.Level) bool { return level >= h.level }

func (h *handler) Handle(_ context.Context, r slog.Record) error {
	line := lineBuffers.Get().(*[]byte)
	defer lineBuffers.Put(line)
	*line = h.appendLine((*line)[:0], &r)
	h.write(*line, r.Level >= slog.LevelError)
	return nil
}

func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	child := *h
	child.attrs = slices.Clone(h.attrs)
	for _, a := range attrs {
		child.attrs = append(child.attrs, sanitizeAttr(h.group, a))
	}
	return &child
}

func (h *handler) WithGroup(name string) slog.Handler {
	child := *h
	child.group += name + "."
	return &child
}

func (h *handler) appendLine(line []byte, r *slog.Record) []byte {
	if h.json {
		return h.appendJSON(line, r)
	}
	return h.appendText(line, r)
}

// appendText appends the message of a record, in the format of package log.
func (h *handler) appendText(line []byte, r *slog.Record) []byte {
	if h.timestamps {
		line = r.Time.AppendFormat(line, "2006/01/02 15:04:05 ")
	}
	if h.program != "" {
		line = append(line, h.program...)
		line = append(line, ": "...)
	}
	line = append(line, sanitize(r.Message)...)
	for a := range r.Attrs {
		if a.Key == Stack {
			line = append(line, strings.ReplaceAll("\n"+sanitizeLines(a.Value.String()), "\n", "\n\t")...)
		}
	}
	return append(line, '\n')
}

// sanitize returns s as one printable line without the credentials of URLs. A newline, as between
// joined errors, becomes a semicolon.
func sanitize(s string) string {
	if isPlain(s) {
		return s
	}
	s = strings.TrimSuffix(text.RedactURLs(s), "\n")
	return text.Printable(strings.ReplaceAll(s, "\n", "; "))
}

// sanitizeLines is like sanitize, but keeps newlines and tabs.
func sanitizeLines(s string) string {
	return text.PrintableLines(strings.TrimSuffix(text.RedactURLs(s), "\n"))
}

// isPlain reports whether s needs no sanitizing, which is true of most strings.
func isPlain(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' {
			return false
		}
	}
	return !strings.Contains(s, "://")
}
