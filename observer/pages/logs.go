package pages

import (
	"context"
	"errors"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

const (
	usualLines = 200
	mostLines  = 5000
)

// logPage is what the page of the latest lines of a task shows.
type logPage struct {
	At        place
	ID        string
	Processes []string
	observer.Filter
	Count   int
	Lines   []observer.Line
	Files   []web.Link
	Problem string // why not all lines are there
}

func (s *Site) logs(w http.ResponseWriter, r *http.Request) {
	v, ok := s.view(w, r)
	if !ok {
		return
	}
	p := logPage{At: placeOf(v.Dir), ID: v.ID}
	p.Process, p.Stream, p.Grep = r.FormValue("process"), r.FormValue("stream"), r.FormValue("grep")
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
	o, err := p.Options(p.Processes)
	o.MayRead = mayRead(r)
	if err == nil && r.FormValue("download") != "" {
		err = web.Download(w, v.ID+".log", func(to io.Writer) error { return observer.WriteLines(r.Context(), to, v.Dir, o) })
		if err != nil {
			s.refuse(w, http.StatusInternalServerError, "The log cannot be read: "+err.Error())
		}
		return
	}
	if err == nil {
		err = p.read(r.Context(), v.Dir, o)
	}
	if err != nil {
		p.Problem = err.Error()
	}
	s.write(w, "logs.html", web.Page{Title: "Log of " + v.ID, Up: []web.Link{top, {Text: v.ID, To: string(p.At)}}, Body: &p})
}

// read reads the last lines that match.
func (p *logPage) read(ctx context.Context, dir task.Dir, o observer.LinesOptions) error {
	o.Last = &p.Count
	ctx, cancel := context.WithTimeoutCause(ctx, patience, errors.New("the search took too long: search in one log, below"))
	defer cancel()
	return observer.Lines(ctx, dir, o, func(l observer.Line) error {
		p.Lines = append(p.Lines, shorter(l))
		return nil
	})
}

// Download returns the address at which all lines that match are sent.
func (p *logPage) Download() string {
	return p.At.Logs("") + "?" + url.Values{"download": {"yes"}, "process": {p.Process}, "stream": {p.Stream}, "grep": {p.Grep}}.Encode()
}

// Rows returns the lines, each with a link to its place in its log.
func (p *logPage) Rows() template.HTML {
	var rows web.LogRows
	var before observer.Line
	var in textPage
	var run string
	for _, l := range p.Lines {
		if l.RunID != before.RunID || l.Stream != before.Stream {
			before, in.At, run = l, p.At.Log(l.RunID, l.Stream), l.RunID.String()
		}
		if l.Undated {
			l.At = time.Time{}
		}
		rows.Add(web.LogRow{At: l.At, Run: run, Stderr: l.Stream == observer.Stderr, To: in.Line(l), Text: l.Text})
	}
	return rows.HTML()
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
