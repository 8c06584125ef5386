package pages

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// processPage is what the page of a process shows.
type processPage struct {
	machine.ProcessState
	At     place
	Why    explanation
	Runs   web.Table
	Checks []checkAnswers

	Command []string // its lines
	After   []show.Edge
}

// checkAnswers are the last answers of a check.
type checkAnswers struct {
	Name, Verdict, Why string
	Answers            web.Table // the latest first
}

// findProcess returns the process in a request's path. Otherwise it answers.
func (s *Site) findProcess(w http.ResponseWriter, r *http.Request) (*observer.View, *machine.ProcessState, bool) {
	v, ok := s.view(w, r)
	if !ok {
		return nil, nil, false
	}
	for _, p := range v.State.Processes {
		if p.Name == r.PathValue("process") {
			p = show.AsShown(p, v.Over())
			return v, &p, true
		}
	}
	s.refuse(w, http.StatusNotFound, "This task has no such process.")
	return nil, nil, false
}

func (s *Site) process(w http.ResponseWriter, r *http.Request) {
	v, process, ok := s.findProcess(w, r)
	if !ok {
		return
	}
	at := placeOf(v.Dir)
	p := processPage{
		ProcessState: *process, At: at, Why: explain(r, v, process.Name, process.Failing(time.Now().UnixNano()) != nil),
		Runs: runTable([]machine.ProcessState{*process}, at, observer.Now()), Checks: answersOf(process.Checks),
	}
	if v.Launch != nil {
		p.define(v.Launch.Task)
	}
	s.write(w, "process.html", web.Page{Title: process.Name, Up: []web.Link{top, {Text: v.ID, To: string(at)}}, Body: p})
}

// define adds what the task says of the process.
func (p *processPage) define(t task.Task) {
	for _, written := range t.Processes {
		if written.Name != p.Name {
			continue
		}
		text := written.Cmdline
		for _, arg := range written.Argv {
			if !plainWord.MatchString(arg) {
				arg = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
			}
			text += arg + " "
		}
		for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
			p.Command = append(p.Command, web.Printable(line))
		}
	}
	p.After = slices.DeleteFunc(show.Edges(t), func(e show.Edge) bool { return e.To != p.Name })
}

// plainWord matches arguments that need no quotes in a shell.
var plainWord = regexp.MustCompile(`^[\w./:=,@+-]+$`)

func answersOf(checks []machine.CheckState) (all []checkAnswers) {
	for i := range checks {
		c := &checks[i]
		a := checkAnswers{Name: c.Name, Verdict: show.Verdict(c.Judged.Verdict), Why: c.Why, Answers: web.Table{Head: []string{"ANSWER", "AT", "TOOK", ""}}}
		for _, answer := range slices.Backward(c.Answers) {
			a.Answers.Rows = append(a.Answers.Rows, web.Cells(string(answer.Outcome), time.Unix(0, answer.At.Wall).Format(time.DateTime),
				show.Span(time.Duration(answer.Latency)), answer.Said()))
		}
		all = append(all, a)
	}
	return all
}

// runPage is what the page of a run shows.
type runPage struct {
	*machine.Run
	At       place
	ID       task.RunID
	Facts    show.Table
	Evidence []bundle
	Checks   []checkAnswers
	Logs     []excerpt
}

// bundle is the evidence that was saved at one moment.
type bundle struct {
	machine.Evidence
	Files []evidenceFile
}

func (s *Site) run(w http.ResponseWriter, r *http.Request) {
	v, process, ok := s.findProcess(w, r)
	if !ok {
		return
	}
	number, err := strconv.Atoi(r.PathValue("run"))
	at := slices.IndexFunc(process.History, func(run machine.Run) bool { return run.Run == number })
	if err != nil || at < 0 {
		s.refuse(w, http.StatusNotFound, "This run is not known, or no longer: only the first ones and the last ones of a process are kept.")
		return
	}
	p := runPage{Run: &process.History[at], At: placeOf(v.Dir), ID: task.RunID{Process: process.Name, Run: number}}
	p.Facts = show.RunFacts(p.Run, observer.Now())
	checks := p.Run.Checks
	if at == len(process.History)-1 {
		checks = process.Checks
	}
	p.Checks = answersOf(checks)
	for _, e := range p.Run.Evidence {
		p.Evidence = append(p.Evidence, bundle{e, evidenceFiles(r, v.Dir, p.ID, e.For)})
	}
	for _, stream := range []observer.Stream{observer.Stderr, observer.Stdout} {
		const few = 20
		if end := logEnd(r, v.Dir, p.ID, stream, few); len(end.Lines) > 0 {
			p.Logs = append(p.Logs, end)
		}
	}
	s.write(w, "run.html", web.Page{
		Title: fmt.Sprintf("Run %d of %s", number, process.Name),
		Up:    []web.Link{top, {Text: v.ID, To: string(p.At)}, {Text: process.Name, To: p.At.Process(process.Name)}}, Body: p,
	})
}
