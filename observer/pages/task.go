package pages

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// place is a task's part of the site.
type place string

func placeOf(dir task.Dir) place { return place(address(dir)) }

// Process returns the address of a process' page.
func (p place) Process(name string) string {
	return string(p) + "/processes/" + url.PathEscape(name)
}

// Run returns the address of a run's page.
func (p place) Run(id task.RunID) string { return fmt.Sprintf("%s/%d", p.Process(id.Process), id.Run) }

// Logs returns the address of the latest lines of a process, or with "" of all.
func (p place) Logs(process string) string {
	if process == "" {
		return string(p) + "/logs"
	}
	return string(p) + "/logs?" + url.Values{"process": {process}}.Encode()
}

// Log returns the address of one log.
func (p place) Log(id task.RunID, stream observer.Stream) string {
	return fmt.Sprintf("%s/logs/%s/%d/%s", p, url.PathEscape(id.Process), id.Run, stream)
}

// Files returns the address of the sandbox.
func (p place) Files() string { return string(p) + "/files/" }

// taskPage is what the page of a task shows.
type taskPage struct {
	show.Status
	At                      place
	For                     string // how long the task has been in its state
	Why                     explanation
	Processes, Checks, Runs web.Table
	Graph                   web.Graph
	Timeline                web.Timeline
	Charts                  []web.Chart
	Origin                  show.Table
	Servers                 []web.Link
	Events                  []event
}

func (s *Site) task(w http.ResponseWriter, r *http.Request) {
	v, ok := s.view(w, r)
	if !ok {
		return
	}
	now := observer.Now()
	wall := time.Unix(0, now.Wall)
	p := taskPage{Status: show.Of(v, wall), At: placeOf(v.Dir), Events: events(v)}
	p.Why = explain(r, v, "", p.Broken())
	if !v.Over() {
		p.Servers = portLinks(p.Ports, r.Host)
	}
	if !p.Since.IsZero() {
		p.For = show.Span(wall.Sub(p.Since))
	}
	p.Processes = web.NewTable(p.ProcessTable(now), p.At.Process).WithoutEmpty()
	p.Graph = graph(v, p.At)
	p.Checks = web.NewTable(p.CheckTable(now), nil)
	p.Runs = runTable(v.State.Processes, p.At, now)
	p.Timeline = timeline(v, p.Events, wall)
	p.Events = p.Events[max(0, len(p.Events)-mostEvents):]
	slices.Reverse(p.Events)
	var limits task.Resources
	if v.Launch != nil && v.Launch.Task.Resources != nil {
		limits = *v.Launch.Task.Resources
	}
	p.Charts = charts(s.used.of(v.Dir), wall, cmp.Or(p.Resized[""].CPUHard, limits.CPUHard), outOfMemory(v))
	p.Origin = p.Status.Origin(now)
	s.write(w, "task.html", web.Page{Title: v.ID, Up: []web.Link{top}, Body: p})
}

// runTable returns the runs of processes, the latest first, with links to their pages.
func runTable(processes []machine.ProcessState, at place, now machine.Instant) web.Table {
	t := web.NewTable(show.Runs(processes, now), nil)
	row, forked := 0, make(map[string]int64) // by address
	for _, p := range processes {
		for i := range p.History {
			to := at.Run(task.RunID{Process: p.Name, Run: p.History[i].Run})
			t.Rows[row][0].To, forked[to] = to, p.History[i].Forked.Wall
			row++
		}
	}
	slices.SortStableFunc(t.Rows, func(a, b []web.Cell) int { return cmp.Compare(forked[b[0].To], forked[a[0].To]) })
	return t
}

// graph draws the processes of a task that have an order, with their states. There is no room for
// many.
func graph(v *observer.View, in place) web.Graph {
	const most = 50
	if v.Launch == nil || len(v.Launch.Task.Processes) > most {
		return web.Graph{}
	}
	var nodes []web.Node
	at := make(map[string]int)
	for _, p := range v.Launch.Task.Processes {
		at[p.Name] = len(nodes)
		nodes = append(nodes, web.Node{Name: p.Name, To: in.Process(p.Name), Last: p.Final})
	}
	for _, p := range v.State.Processes {
		if i, known := at[p.Name]; known {
			nodes[i].State = string(show.AsShown(p, v.Over()).State)
		}
	}
	var edges [][2]int
	for _, e := range show.Edges(v.Launch.Task) {
		edges = append(edges, [2]int{at[e.From], at[e.To]})
	}
	if len(edges) == 0 {
		return web.Graph{}
	}
	return web.NewGraph(nodes, edges)
}

// outOfMemory returns a mark for each run in which the kernel killed a process for lack of memory.
func outOfMemory(v *observer.View) (marks []web.Mark) {
	for _, p := range v.State.Processes {
		for i := range p.History {
			r := &p.History[i]
			title := fmt.Sprintf("%s/%d: out of memory", p.Name, r.Run)
			if r.OOM != nil {
				marks = append(marks, web.Mark{At: time.Unix(0, r.Ended.Wall), Title: title})
			}
			if r.OOMKilled != nil {
				marks = append(marks, web.Mark{At: time.Unix(0, r.OOMKilled.At.Wall), Title: title})
			}
		}
	}
	return marks
}
