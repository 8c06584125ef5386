package web

import (
	"html"
	"html/template"
	"strings"
	"time"
)

// LogRow is a line of a log among those of other processes and streams.
type LogRow struct {
	At        time.Time // zero: not known
	Run, Text string
	To        string // its address, which begins with a path of this site
	Stderr    bool
	Marked    bool // it was asked for, and is at #line
}

// LogRows are the content of an element of the class log. They are made again whenever a log grows, and
// a template takes several times as long for them.
type LogRows struct{ b strings.Builder }

// Add adds a line.
func (r *LogRows) Add(l LogRow) {
	begin, stream, when, sign := `<div class="`, "stdout", "#", " |"
	if l.Marked {
		begin = `<div id="line" class="marked `
	}
	if l.Stderr {
		stream, sign = "stderr", " !"
	}
	if !l.At.IsZero() {
		when = LogTime(l.At)
	}
	r.b.Grow(256 + len(l.Text)) // this doubles the room, where a write adds only a quarter
	r.write(begin, stream, `"><a class="from" href="`, html.EscapeString(l.To), `">`, when, " ", html.EscapeString(l.Run), sign, "</a> ")
	for _, span := range Spans(l.Text) {
		r.write(`<span class="`, span.Class, `">`, html.EscapeString(span.Text), "</span>")
	}
	r.write("</div>\n")
}

// LogTime says when a line was written: with its day, unless that is today.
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

// HTML returns the lines.
func (r *LogRows) HTML() template.HTML { return template.HTML(r.b.String()) }
