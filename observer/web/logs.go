package web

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

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/web"
)

const (
	defaultLines = 200
	maxLines     = 5000
	maxShownLine = 4 << 10 // bytes
)

// logPage is the template data for a task's latest log lines.
type logPage struct {
	At        taskURL
	ID        string
	Processes []string
	taskdir.Filter
	Count   int
	Lines   []taskdir.Line
	Files   []web.Link
	Problem string // why lines are missing
}

func (s *Site) serveLogs(w http.ResponseWriter, r *http.Request) {
	v, ok := s.findTask(w, r)
	if !ok {
		return
	}
	p := logPage{At: urlOf(v.Dir), ID: v.ID}
	p.Process, p.Stream, p.Grep = r.FormValue("process"), r.FormValue("stream"), r.FormValue("grep")
	var err error
	p.Count, err = strconv.Atoi(r.FormValue("lines"))
	if err != nil || p.Count < 1 {
		p.Count = defaultLines
	}
	p.Count = min(p.Count, maxLines)
	for _, process := range v.State.Processes {
		p.Processes = append(p.Processes, process.Name)
		if last := process.Last(); last != nil && (p.Process == "" || p.Process == process.Name) {
			for _, stream := range []taskdir.Stream{taskdir.Stdout, taskdir.Stderr} {
				id := task.RunID{Process: process.Name, Run: last.Run}
				p.Files = append(p.Files, web.Link{Text: string(stream) + " of " + id.String(), To: p.At.Log(id, stream)})
			}
		}
	}
	o, err := p.Options(p.Processes)
	o.MayRead = mayRead(r)
	if err == nil && r.FormValue("download") != "" {
		err = web.Download(w, v.ID+".log", func(to io.Writer) error { return taskdir.WriteLines(r.Context(), to, v.Dir, o) })
		if err != nil {
			s.renderError(w, http.StatusInternalServerError, "Cannot read the log: "+err.Error())
		}
		return
	}
	if err == nil {
		err = p.readLines(r.Context(), v.Dir, o)
	}
	if err != nil {
		p.Problem = err.Error()
	}
	s.render(w, "logs.html", web.Page{Title: "Logs: " + v.ID, Up: []web.Link{homeLink, {Text: v.ID, To: string(p.At)}}, Body: &p})
}

// readLines reads the last matching lines.
func (p *logPage) readLines(ctx context.Context, dir task.Dir, o taskdir.LinesOptions) error {
	o.Last, o.Width = &p.Count, maxShownLine
	ctx, cancel := context.WithTimeoutCause(ctx, searchTimeout, errors.New("search timed out; search a single log file instead"))
	defer cancel()
	return taskdir.Lines(ctx, dir, o, func(l taskdir.Line) error {
		p.Lines = append(p.Lines, l)
		return nil
	})
}

// Download returns the URL for downloading all matching lines.
func (p *logPage) Download() string {
	return p.At.Logs("") + "?" + url.Values{"download": {"yes"}, "process": {p.Process}, "stream": {p.Stream}, "grep": {p.Grep}}.Encode()
}

// Rows renders the lines, each linked to its position in its log.
func (p *logPage) Rows() template.HTML {
	var rows web.LogRows
	var prev taskdir.Line
	var page textPage
	var run string
	for _, l := range p.Lines {
		if l.RunID != prev.RunID || l.Stream != prev.Stream {
			prev = l
			page.At = p.At.Log(l.RunID, l.Stream)
			run = l.RunID.String()
		}
		if l.Undated {
			l.At = time.Time{}
		}
		rows.Add(web.LogRow{At: l.At, Run: run, Stderr: l.Stream == taskdir.Stderr, To: page.Line(l), Text: l.Text})
	}
	return rows.HTML()
}

// serveLog serves one log of a run.
func (s *Site) serveLog(w http.ResponseWriter, r *http.Request) {
	v, ok := s.findTask(w, r)
	if !ok {
		return
	}
	number, err := strconv.Atoi(r.PathValue("run"))
	stream := taskdir.Stream(r.PathValue("stream"))
	id := task.RunID{Process: r.PathValue("process"), Run: number}
	if err != nil || !slices.Contains([]taskdir.Stream{taskdir.Stdout, taskdir.Stderr}, stream) || !hasRun(v, id) {
		s.renderError(w, http.StatusNotFound, "Log not found.")
		return
	}
	inode, _ := strconv.ParseUint(r.FormValue("file"), 10, 64) // defaults to 0, the newest file
	f, err := taskdir.OpenLogFile(v.Dir, id, stream, inode)
	if err != nil {
		s.renderError(w, http.StatusNotFound, fmt.Sprintf("The %s log of %s does not exist or has been removed.", stream, id))
		return
	}
	defer f.Close()
	base := urlOf(v.Dir)
	next := ""
	if later := (task.RunID{Process: id.Process, Run: id.Run + 1}); hasRun(v, later) {
		next = base.Logs(id.Process) + "&stream=" + string(stream)
	}
	breadcrumbs := []web.Link{
		homeLink,
		{Text: v.ID, To: string(base)},
		{Text: "logs", To: base.Logs("")},
		{Text: "run " + id.String(), To: base.Run(id)},
	}
	s.serveText(w, r, f, fmt.Sprintf("%s of %s", stream, id), breadcrumbs, next)
}

// hasRun reports whether the task has the run. It validates request input before that is used
// in a log path.
func hasRun(v *taskdir.View, id task.RunID) bool {
	return slices.ContainsFunc(v.State.Processes, func(p machine.ProcessState) bool {
		return p.Name == id.Process && slices.ContainsFunc(p.History, func(r machine.Run) bool { return r.Run == id.Run })
	})
}
