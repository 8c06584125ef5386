package web

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
	"github.com/dewarhq/dewar/view/web"
)

// processPage is the template data for a process.
type processPage struct {
	machine.ProcessState
	At     taskURL
	Health string // shown next to the state, if the process is failing
	Why    explanation
	Runs   web.Table
	Checks []checkResults

	Command []string // one element per line
	After   []taskview.Edge
}

// checkResults holds the recent results of a check.
type checkResults struct {
	Name, Verdict, Why string
	Results            web.Table // newest first
}

// findProcess returns the process named in the request path, or writes an error response.
func (s *Site) findProcess(w http.ResponseWriter, r *http.Request) (*taskdir.View, *machine.ProcessState, bool) {
	v, ok := s.findTask(w, r)
	if !ok {
		return nil, nil, false
	}
	for _, p := range v.State.Processes {
		if p.Name == r.PathValue("process") {
			p = taskview.ForDisplay(p, v.Finished())
			return v, &p, true
		}
	}
	s.renderError(w, http.StatusNotFound, "Process not found in this task.")
	return nil, nil, false
}

func (s *Site) serveProcess(w http.ResponseWriter, r *http.Request) {
	v, process, ok := s.findProcess(w, r)
	if !ok {
		return
	}
	base := urlOf(v.Dir)
	health := processHealth(process, time.Now())
	p := processPage{
		ProcessState: *process, At: base, Health: health, Why: explain(r, v, process.Name, health != ""),
		Runs: runTable([]machine.ProcessState{*process}, base, taskdir.Now()), Checks: recentResults(process.Checks),
	}
	if v.Launch != nil {
		p.addDefinition(v.Launch.Task)
	}
	s.render(w, "process.html", web.Page{Title: process.Name, Up: []web.Link{homeLink, {Text: v.ID, To: string(base)}}, Body: p})
}

// processHealth returns "unhealthy" if a process keeps failing or is running with a failing
// check. One that passes the check which has stopped it is healthy, but may be in a crash loop.
func processHealth(p *machine.ProcessState, now time.Time) string {
	failing := p.Failing(now.UnixNano())
	switch {
	case taskview.HasUnhealthyCheck(p), failing != nil && !taskview.HasRecovered(p, failing.Last):
		return taskview.Verdict(judge.Unhealthy)
	case failing != nil && failing.Repeated():
		return "CRASH_LOOP"
	}
	return ""
}

// addDefinition fills in the process's command and dependencies from the task.
func (p *processPage) addDefinition(t task.Task) {
	for _, def := range t.Processes {
		if def.Name != p.Name {
			continue
		}
		for line := range strings.SplitSeq(web.CommandLine(def.Cmdline, def.Argv), "\n") {
			p.Command = append(p.Command, text.PrintableLines(line))
		}
	}
	p.After = slices.DeleteFunc(taskview.Edges(t), func(e taskview.Edge) bool { return e.To != p.Name })
}

func recentResults(checks []machine.CheckState) (results []checkResults) {
	for i := range checks {
		c := &checks[i]
		a := checkResults{Name: c.Name, Verdict: taskview.Verdict(c.Judged.Verdict), Why: c.Why, Results: web.Table{Head: []string{"RESULT", "TIME", "TOOK", ""}}}
		for _, result := range slices.Backward(c.Results) {
			a.Results.Rows = append(a.Results.Rows, web.Cells(string(result.Outcome), time.Unix(0, result.At.Wall).Format(time.DateTime),
				format.Duration(time.Duration(result.Latency)), result.Describe()))
		}
		a.Results = a.Results.WithoutRepeats()
		results = append(results, a)
	}
	return results
}

// runPage is the template data for a run.
type runPage struct {
	*machine.Run
	At       taskURL
	ID       task.RunID
	Facts    format.Table
	Evidence []bundle
	Checks   []checkResults
	Logs     []excerpt
}

// bundle is the evidence captured on one occasion.
type bundle struct {
	machine.Evidence
	Files []evidenceFile
}

func (s *Site) serveRun(w http.ResponseWriter, r *http.Request) {
	v, process, ok := s.findProcess(w, r)
	if !ok {
		return
	}
	number, err := strconv.Atoi(r.PathValue("run"))
	index := slices.IndexFunc(process.History, func(run machine.Run) bool { return run.Run == number })
	if err != nil || index < 0 {
		s.renderError(w, http.StatusNotFound, "Run not found. Only the first and the most recent runs of a process are retained.")
		return
	}
	p := runPage{Run: &process.History[index], At: urlOf(v.Dir), ID: task.RunID{Process: process.Name, Run: number}}
	p.Facts = taskview.RunDetails(p.Run, v.MainPID(p.Run), taskdir.Now())
	checks := p.Run.Checks
	if index == len(process.History)-1 {
		checks = process.Checks
	}
	p.Checks = recentResults(checks)
	for _, e := range p.Run.Evidence {
		p.Evidence = append(p.Evidence, bundle{e, evidenceFiles(r, v.Dir, p.ID, e.For)})
	}
	for _, stream := range []taskdir.Stream{taskdir.Stderr, taskdir.Stdout} {
		const tailLines = 20
		if end := logTail(r, v.Dir, p.ID, stream, tailLines); len(end.Lines) > 0 {
			p.Logs = append(p.Logs, end)
		}
	}
	s.render(w, "run.html", web.Page{
		Title: fmt.Sprintf("Run %d of %s", number, process.Name),
		Up:    []web.Link{homeLink, {Text: v.ID, To: string(p.At)}, {Text: process.Name, To: p.At.Process(process.Name)}}, Body: p,
	})
}
