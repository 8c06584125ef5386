package pages

import (
	"context"
	"errors"
	"fmt"
	"html"
	"html/template"
	"io/fs"
	"net/http"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

const (
	usualLines = 500
	mostLines  = 5000
)

// logPage is what the page of the latest lines of a task shows.
type logPage struct {
	At                    place
	ID                    string
	Processes             []string
	Process, Stream, Grep string
	Count                 int
	Lines                 []observer.Line
	Files                 []web.Link
	Problem               string // why not all lines are there
}

func (s *Site) logs(w http.ResponseWriter, r *http.Request) {
	v, ok := s.view(w, r)
	if !ok {
		return
	}
	p := logPage{At: placeOf(v.Dir), ID: v.ID, Process: r.FormValue("process"), Stream: r.FormValue("stream"), Grep: r.FormValue("grep")}
	var err error
	p.Count, err = strconv.Atoi(r.FormValue("lines"))
	if err != nil || p.Count < 1 {
		p.Count = usualLines
	}
	p.Count = min(p.Count, mostLines)
	for _, process := range v.State.Processes {
		p.Processes = append(p.Processes, process.Name)
		if last := process.Last(); last != nil && (p.Process == "" || p.Process == process.Name) {
			for _, stream := range []observer.Stream{observer.Stdout, observer.Stderr} {
				id := task.RunID{Process: process.Name, Run: last.Run}
				p.Files = append(p.Files, web.Link{Text: string(stream) + " of " + id.String(), To: p.At.Log(id, stream)})
			}
		}
	}
	if err := p.read(r.Context(), v.Dir, mayRead(r)); err != nil {
		p.Problem = err.Error()
	}
	s.pages.Write(w, http.StatusOK, "logs.html", web.Page{Title: "Log of " + v.ID, Up: []web.Link{top, {Text: v.ID, To: string(p.At)}}, Body: &p})
}

// read reads the last lines that match.
func (p *logPage) read(ctx context.Context, dir task.Dir, may func(fs.FileInfo) bool) error {
	o := observer.LinesOptions{Last: &p.Count, MayRead: may}
	if p.Process != "" {
		if !slices.Contains(p.Processes, p.Process) {
			return errors.New("the task has no process " + task.Quote(p.Process))
		}
		o.Processes = []string{p.Process}
	}
	if p.Stream != "" {
		o.Streams = []observer.Stream{observer.Stderr}
		if p.Stream == string(observer.Stdout) {
			o.Streams[0] = observer.Stdout
		}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, patience, errors.New("the search took too long: search in one log, below"))
	defer cancel()
	if p.Grep != "" {
		match, err := regexp.Compile("(?i)" + p.Grep)
		if err != nil {
			return err
		}
		o.Hint = hint(p.Grep)
		o.Match = func(l observer.Line) bool { return match.MatchString(l.Text) }
	}
	return observer.Lines(ctx, dir, o, func(l observer.Line) error {
		p.Lines = append(p.Lines, shorter(l))
		return nil
	})
}

// hint returns the longest ASCII text that everything has which a regular expression matches; "" if
// none is known.
func hint(expression string) (longest string) {
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return ""
	}
	parts := []*syntax.Regexp{parsed}
	if parsed.Op == syntax.OpConcat {
		parts = parsed.Sub
	}
	for _, p := range parts {
		if p.Op == syntax.OpLiteral && len(p.Rune) > len(longest) && slices.Max(p.Rune) <= unicode.MaxASCII {
			longest = string(p.Rune)
		}
	}
	return longest
}

// Rows returns the lines, each with a link to its place in its log. The page is made again whenever a
// log grows, and a template takes several times as long for them.
func (p *logPage) Rows() template.HTML {
	var b strings.Builder
	for _, l := range p.Lines {
		when, sign, in := "#", "|", textPage{At: p.At.Log(l.RunID, l.Stream)}
		if !l.Undated {
			when = l.At.Format("15:04:05.000")
		}
		if l.Stream == observer.Stderr {
			sign = "!"
		}
		fmt.Fprintf(&b, `<div class="%s"><a class="from" href="%s">%s %s %s</a> `,
			l.Stream, html.EscapeString(in.Line(l)), when, html.EscapeString(l.RunID.String()), sign)
		for _, span := range web.Spans(l.Text) {
			fmt.Fprintf(&b, `<span class="%s">%s</span>`, span.Class, html.EscapeString(span.Text))
		}
		b.WriteString("</div>\n")
	}
	return template.HTML(b.String())
}

// log shows one log of a run.
func (s *Site) log(w http.ResponseWriter, r *http.Request) {
	v, ok := s.view(w, r)
	if !ok {
		return
	}
	number, err := strconv.Atoi(r.PathValue("run"))
	stream := observer.Stream(r.PathValue("stream"))
	id := task.RunID{Process: r.PathValue("process"), Run: number}
	if err != nil || !slices.Contains([]observer.Stream{observer.Stdout, observer.Stderr}, stream) || !hasRun(v, id) {
		s.refuse(w, http.StatusNotFound, "There is no such log.")
		return
	}
	file, _ := strconv.ParseUint(r.FormValue("file"), 10, 64) // 0, the newest, without one
	f, err := observer.OpenLogFile(v.Dir, id, stream, file)
	if err != nil {
		s.refuse(w, http.StatusNotFound, fmt.Sprintf("There is no %s of %s, or no longer.", stream, id))
		return
	}
	defer f.Close()
	at := placeOf(v.Dir)
	next := ""
	if later := (task.RunID{Process: id.Process, Run: id.Run + 1}); hasRun(v, later) {
		next = at.Logs(id.Process) + "&stream=" + string(stream)
	}
	s.text(w, r, f, fmt.Sprintf("%s of %s", stream, id), []web.Link{top, {Text: v.ID, To: string(at)}, {Text: "logs", To: at.Logs("")}, {Text: "run " + id.String(), To: at.Run(id)}}, next)
}

// hasRun reports whether the task has such a run. The names of its logs come from a request.
func hasRun(v *observer.View, id task.RunID) bool {
	return slices.ContainsFunc(v.State.Processes, func(p machine.ProcessState) bool {
		return p.Name == id.Process && slices.ContainsFunc(p.History, func(r machine.Run) bool { return r.Run == id.Run })
	})
}
