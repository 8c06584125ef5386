package web

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/processgraph"
	"github.com/dewarhq/dewar/view/taskview"
	"github.com/dewarhq/dewar/view/web"
)

// taskURL is the URL path of a task's page, and the prefix of its subpages.
type taskURL string

func urlOf(dir task.Dir) taskURL { return taskURL(taskPath(dir)) }

// Process returns the URL of a process page.
func (u taskURL) Process(name string) string {
	return string(u) + "/processes/" + url.PathEscape(name)
}

// Run returns the URL of a run page.
func (u taskURL) Run(id task.RunID) string {
	return fmt.Sprintf("%s/%d", u.Process(id.Process), id.Run)
}

// Logs returns the URL of the latest log lines of a process, or of all processes if process is
// empty.
func (u taskURL) Logs(process string) string {
	if process == "" {
		return string(u) + "/logs"
	}
	return string(u) + "/logs?" + url.Values{"process": {process}}.Encode()
}

// Log returns the URL of one log.
func (u taskURL) Log(id task.RunID, stream taskdir.Stream) string {
	return fmt.Sprintf("%s/logs/%s/%d/%s", u, url.PathEscape(id.Process), id.Run, stream)
}

// Files returns the URL of the sandbox.
func (u taskURL) Files() string { return string(u) + "/files/" }

// taskPage is the template data for a task.
type taskPage struct {
	taskview.Status
	At                      taskURL
	For                     string // how long the task has been in its state
	Badge                   string // the health of a live task, shown next to its state
	Why                     explanation
	Processes, Checks, Runs web.Table
	Graph                   web.Graph
	Timeline                web.Timeline
	Charts                  []web.Chart
	Origin                  format.Table
	Servers                 []web.Link
	Events                  []event
}

func (s *Site) serveTask(w http.ResponseWriter, r *http.Request) {
	v, ok := s.findTask(w, r)
	if !ok {
		return
	}
	now := taskdir.Now()
	wall := time.Unix(0, now.Wall)
	p := taskPage{Status: taskview.NewStatus(v, wall), At: urlOf(v.Dir), Events: readEvents(v)}
	p.Why = explain(r, v, "", p.Broken())
	if !v.Finished() {
		p.Servers = portLinks(p.Ports, r.Host)
		p.Badge = p.Health
		if p.Summary.CrashLoop != "" {
			p.Badge = "crash_loop"
		}
	}
	if !p.Since.IsZero() {
		p.For = format.Duration(wall.Sub(p.Since))
	}
	p.Processes = processTable(p.Status, p.At, now)
	if v.Launch != nil {
		p.Graph = processgraph.Draw(v.Launch.Task, p.Overview(now).Processes, p.At.Process)
	}
	p.Checks = checkTable(p.Status, now)
	p.Runs = runTable(withRecentRuns(v.State.Processes), p.At, now)
	p.Timeline = timeline(v, p.Events, wall)
	p.Events = p.Events[max(0, len(p.Events)-maxEvents):]
	slices.Reverse(p.Events)
	var limits task.Resources
	if v.Launch != nil && v.Launch.Task.Resources != nil {
		limits = *v.Launch.Task.Resources
	}
	p.Charts = charts(s.history.readings(v.Dir), wall, cmp.Or(p.Resized[""].CPUHard, limits.CPUHard), oomMarks(v))
	p.Origin = p.Status.Origin(now)
	s.render(w, "task.html", web.Page{Title: v.ID, Up: []web.Link{homeLink}, Body: p})
}

// processTable returns a table of the task's processes, failed and unhealthy ones first.
func processTable(s taskview.Status, base taskURL, now machine.Instant) web.Table {
	broken := make(map[string]bool)
	for i := range s.Processes {
		p := &s.Processes[i]
		broken[p.Name] = p.State == machine.RunFailed || !s.State.IsTerminal() && processHealth(p, time.Unix(0, now.Wall)) != ""
	}
	table := web.NewTable(s.ProcessTable(now), base.Process).WithoutEmpty()
	return table.BrokenFirst(func(name string) bool { return broken[name] })
}

// checkTable returns a table of the task's checks, unhealthy ones first.
func checkTable(s taskview.Status, now machine.Instant) web.Table {
	unhealthy := s.Unhealthy()
	table := web.NewTable(s.CheckTable(now), nil)
	return table.BrokenFirst(func(id string) bool { return slices.Contains(unhealthy, id) })
}

// withRecentRuns returns the processes with only their last few runs. The page of a process
// lists all of them.
func withRecentRuns(processes []machine.ProcessState) []machine.ProcessState {
	const maxRuns = 5
	processes = slices.Clone(processes)
	for i := range processes {
		history := processes[i].History
		processes[i].History = history[max(0, len(history)-maxRuns):]
	}
	return processes
}

// runTable returns a table of the processes' runs, newest first, with links to their pages.
func runTable(processes []machine.ProcessState, base taskURL, now machine.Instant) web.Table {
	t := web.NewTable(taskview.RunTable(processes, now), nil)
	row := 0
	forked := make(map[string]int64) // keyed by URL
	for _, p := range processes {
		for i := range p.History {
			to := base.Run(task.RunID{Process: p.Name, Run: p.History[i].Run})
			t.Rows[row][0].To = to
			forked[to] = p.History[i].Forked.Wall
			row++
		}
	}
	slices.SortStableFunc(t.Rows, func(a, b []web.Cell) int { return cmp.Compare(forked[b[0].To], forked[a[0].To]) })
	return t.WithoutRepeats().WithoutEmpty()
}

// oomMarks returns a mark for each OOM kill in the task's runs.
func oomMarks(v *taskdir.View) (marks []web.Mark) {
	for _, p := range v.State.Processes {
		for i := range p.History {
			r := &p.History[i]
			title := fmt.Sprintf("%s/%d: out of memory", p.Name, r.Run)
			if r.OOM != nil && r.OOM.Kills > 0 {
				marks = append(marks, web.Mark{At: time.Unix(0, r.Ended.Wall), Title: title})
			}
			if r.OOMKilled != nil {
				marks = append(marks, web.Mark{At: time.Unix(0, r.OOMKilled.At.Wall), Title: title})
			}
		}
	}
	return marks
}
