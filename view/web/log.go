package web

import (
	"html"
	"html/template"
	"strings"
	"time"
)

// LogRow is one line in a merged view of several logs.
type LogRow struct {
	At        time.Time // zero if unknown
	Run, Text string
	To        string // site-relative URL of the line
	Stderr    bool
	Marked    bool // the requested line, with the anchor #line
}

// LogRows builds the content of an element of class "log". It is rendered again whenever a log
// grows, and a template would be several times slower.
type LogRows struct{ b strings.Builder }

// Add appends a line.
func (r *LogRows) Add(l LogRow) {
	openTag, stream, timestamp, separator := `<div class="`, "stdout", "#", " |"
	if l.Marked {
		openTag = `<div id="line" class="marked `
	}
	if l.Stderr {
		stream, separator = "stderr", " !"
	}
	if !l.At.IsZero() {
		timestamp = LogTime(l.At)
	}
	r.b.Grow(256 + len(l.Text)) // Grow doubles the capacity; a write adds only a quarter
	r.write(openTag, stream, `"><a class="from" href="`, html.EscapeString(l.To), `">`, timestamp, " ", html.EscapeString(l.Run), separator, "</a> ")
	for _, span := range Spans(l.Text) {
		r.write(`<span class="`, span.Class, `">`, html.EscapeString(span.Text), "</span>")
	}
	r.write("</div>\n")
}

// LogTime formats a log timestamp, omitting the date if it is today.
func LogTime(at time.Time) string {
	at = at.Local()
	if now := time.Now(); at.YearDay() == now.YearDay() && at.Year() == now.Year() {
		return at.Format("15:04:05.000")
	}
	return at.Format("Jan 2 15:04:05.000")
}

func (r *LogRows) write(parts ...string) {
	for _, part := range parts {
		r.b.WriteString(part)
	}
}

// HTML returns the rendered lines.
func (r *LogRows) HTML() template.HTML { return template.HTML(r.b.String()) }
