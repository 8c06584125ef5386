package pages

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/cli/why"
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

// Tail returns the address of the log to which a tail belongs.
func (p place) Tail(t show.Tail) string {
	return p.Log(task.RunID{Process: t.Process, Run: t.Run}, t.Stream)
}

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
	Events                  []event
}

// event is a line of a task's history.
type event struct {
	At   time.Time
	Text string
}

func (s *Site) task(w http.ResponseWriter, r *http.Request) {
	v, ok := s.view(w, r)
	if !ok {
		return
	}
	now := observer.Now()
	wall := time.Unix(0, now.Wall)
	p := taskPage{Status: show.Of(v, wall), At: placeOf(v.Dir), Events: events(v)}
	p.Why = explanation{explain(r, v, ""), p.At, p.Broken()}
	if !p.Since.IsZero() {
		p.For = show.Span(wall.Sub(p.Since))
	}
	p.Processes = web.NewTable(p.ProcessTable(now), p.At.Process)
	p.Graph = graph(v, p.At)
	p.Checks = web.NewTable(p.CheckTable(now), nil)
	p.Runs = runTable(v.State.Processes, p.At, now)
	p.Timeline = timeline(v, p.At, wall)
	var limits task.Resources
	if v.Launch != nil && v.Launch.Task.Resources != nil {
		limits = *v.Launch.Task.Resources
	}
	p.Charts = charts(s.used.of(v.Dir), wall, cmp.Or(p.Resized[""].CPUHard, limits.CPUHard), outOfMemory(v))
	p.Origin = p.Status.Origin(now)
	s.pages.Write(w, http.StatusOK, "task.html", web.Page{Title: v.ID, Up: []web.Link{top}, Body: p})
}

// explanation says why something is in its state, with links to the logs.
type explanation struct {
	why.Answer
	At     place
	Broken bool
}

// explain says why a task or a process is in its state.
func explain(r *http.Request, v *observer.View, process string) why.Answer {
	// The observer may see more of the machine than another user may.
	look := uid(r) == 0 || uid(r) == os.Geteuid()
	return why.Of(v, process, look)
}

// runTable returns the runs of processes, with links to their pages.
func runTable(processes []machine.ProcessState, at place, now machine.Instant) web.Table {
	t := web.NewTable(show.Runs(processes, now), nil)
	row := 0
	for _, p := range processes {
		for i := range p.History {
			t.Rows[row][0].To = at.Run(task.RunID{Process: p.Name, Run: p.History[i].Run})
			row++
		}
	}
	slices.Reverse(t.Rows) // the latest first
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
		nodes = append(nodes, web.Node{Name: p.Name, To: in.Process(p.Name)})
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

// timeline draws when the processes of a task have run. There is no room for many.
func timeline(v *observer.View, at place, now time.Time) web.Timeline {
	const most = 30
	var rows []web.TimelineRow
	from, until := now, time.Time{}
	for _, p := range v.State.Processes {
		if len(p.History) == 0 || len(rows) == most {
			continue
		}
		row := web.TimelineRow{Name: p.Name, To: at.Process(p.Name)}
		for i := range p.History {
			r := &p.History[i]
			began, ended := time.Unix(0, r.Forked.Wall), now
			if !r.Live() {
				ended = time.Unix(0, r.Ended.Wall)
			}
			if began.Before(from) {
				from = began
			}
			if ended.After(until) {
				until = ended
			}
			id := task.RunID{Process: p.Name, Run: r.Run}
			row.Bars = append(row.Bars, web.Bar{
				State: string(r.State), To: at.Run(id), From: began, Until: ended,
				Title: fmt.Sprintf("%s %s %s", id, r.State, show.RunNote(r)),
			})
		}
		rows = append(rows, row)
	}
	if len(rows) == 0 {
		return web.Timeline{}
	}
	return web.NewTimeline(from, until, rows)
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

// mostEvents is how many events of a task are shown.
const mostEvents = 50

// events returns the last events of a task, the latest first, as dewar run prints them. Records
// that cannot be read are left out: the task's problems name them.
func events(v *observer.View) []event {
	var all []event
	lines := show.RecordFormatter{State: &v.State}
	for record, err := range observer.Records(v.Dir) {
		if err != nil || record.Entry.Record == nil {
			continue
		}
		if text, ok := lines.Line(record.Entry.At, record.Entry.Record); ok {
			all = append(all, event{time.Unix(0, record.Entry.At.Wall), text})
		}
	}
	all = all[max(0, len(all)-mostEvents):]
	slices.Reverse(all)
	return all
}
