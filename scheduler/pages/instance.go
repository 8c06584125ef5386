package pages

import (
	"cmp"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer/remote"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/core"
)

const forgotten = "This task is not remembered any more. One that has ended is kept for an hour at least, and two days at most."

// instancePage is the page of an instance.
type instancePage struct {
	State    string
	Broken   bool
	Buttons  []web.Link
	Why      []explanation
	Timeline web.Timeline
	Tasks    web.Table

	Task   *core.Task // whose log and steps are shown; nil if there is none
	Chosen string     // its id, if the user has chosen it; otherwise the page goes over to the next one
	Path   string
	Steps  web.Table

	remote.Query
	remote.Log
	Forbidden, NotSetUp bool
	Problem             string // other reasons why there is no log
}

func (v *visit) instance() {
	name := v.r.PathValue("instance")
	number, err := strconv.Atoi(name)
	p := &instancePage{Chosen: v.r.FormValue("task"), Path: v.r.URL.Path}
	var tasks []*core.Task
	j := v.withJob(func(s *core.State, j *core.Job) {
		p.Framework = s.Framework
		tasks = slices.DeleteFunc(s.TasksOf(j.Key), func(t *core.Task) bool { return t.Instance != number })
		if inst := s.Instances[core.Slot{Job: j.Key, Instance: number}]; inst != nil && s.Tasks[inst.Task] != nil {
			t := s.Tasks[inst.Task]
			p.State, p.Broken, p.Task = string(t.Status), concernOf(t.Status) >= waiting, withLog(s, t)
		}
	})
	if j == nil {
		return
	}
	if err != nil || number < 0 || number >= j.Size && len(tasks) == 0 {
		v.refuse(http.StatusNotFound, fmt.Sprintf("The job %s has no such instance: it has 0 to %d.", j.Key, j.Size-1))
		return
	}
	slices.SortFunc(tasks, func(a, b *core.Task) int { return cmp.Compare(b.Number, a.Number) })
	if at := slices.IndexFunc(tasks, func(t *core.Task) bool { return t.ID == p.Chosen }); at >= 0 {
		p.Task = tasks[at]
	} else if p.Chosen != "" {
		v.refuse(http.StatusNotFound, forgotten)
		return
	}
	if number < j.Size {
		p.Buttons, p.Why = v.buttons(target{job: j, instances: []int{number}}, "restart", "kill"), v.why(j.Key, name)
	}
	if len(tasks) > 0 {
		p.Task = cmp.Or(p.Task, tasks[0])
		p.describe(tasks[:min(len(tasks), mostRows)])
		v.readLog(p)
	}
	v.write(http.StatusOK, "instance.html", core.Slot{Job: j.Key, Instance: number}.String(), p, top, jobLink(j.Key))
}

// withLog returns a task, or while that has not begun the one before it, whose log says why.
func withLog(s *core.State, t *core.Task) *core.Task {
	if before := s.Tasks[t.Ancestor]; before != nil && (t.Agent == "" || t.Status == core.TaskAssigned) {
		return before
	}
	return t
}

// describe makes the tables and the timeline of tasks, the newest first.
func (p *instancePage) describe(tasks []*core.Task) {
	p.Tasks = tasksTable("TASK", tasks, func(t *core.Task) web.Cell { return web.Cell{Text: t.ID, To: taskAddress(t)} })
	steps := [][]string{{"TIME", "STATE", "REASON", ""}}
	for _, s := range slices.Backward(p.Task.Events) {
		steps = append(steps, []string{when(s.At), string(s.Status), plain(s.Reason), plain(s.Message)})
	}
	p.Steps = web.NewTable(steps, nil).WithoutEmpty()
	now := time.Now()
	from := now
	var rows []web.TimelineRow
	for _, t := range tasks[:min(len(tasks), 10)] {
		row := web.TimelineRow{Name: cmp.Or(plain(t.Host), "no host")}
		for i, s := range t.Events {
			bar := web.Bar{State: string(s.Status), Title: string(s.Status) + " " + when(s.At), To: taskAddress(t), From: s.At, Until: s.At}
			if i+1 < len(t.Events) {
				bar.Until = t.Events[i+1].At
			} else if s.Status.Active() {
				bar.Until = now
			}
			if row.Bars = append(row.Bars, bar); s.At.Before(from) {
				from = s.At.Local()
			}
		}
		rows = append(rows, row)
	}
	p.Timeline = web.NewTimeline(from, now, rows)
}

// readLog fetches the log of the page's task. Logs have secrets as environments do, so they are for
// those who may deploy.
func (v *visit) readLog(p *instancePage) {
	p.Query = v.logQuery(p.Framework, p.Task)
	var at remote.Place
	if _, err := fmt.Sscanf(v.r.FormValue("line"), placeFormat, &at.Run, &at.Inode, &at.Offset); err == nil {
		p.Around = &at
	}
	switch {
	case v.who.Role < api.Deploy:
		p.Forbidden = true
	case v.Logs == nil:
		p.NotSetUp = true
	case p.Agent == "":
		p.Problem = "this task has had no agent"
	default:
		if log, err := v.Logs.Read(v.r.Context(), p.Task.Host, p.Query); err != nil {
			p.Problem = plain(err.Error())
		} else {
			p.Log = *log
		}
	}
}

const placeFormat = "%d-%d-%d"

// Rows returns the lines of the log.
func (p *instancePage) Rows() template.HTML {
	var rows web.LogRows
	for _, l := range p.Lines {
		rows.Add(web.LogRow{
			At: l.At, Run: fmt.Sprint(l.Process, "/", l.Run), Text: l.Text, To: p.lineAddress(l),
			Stderr: l.Stream == "stderr", Marked: p.Around != nil && l.Offset == p.Around.Offset,
		})
	}
	return rows.HTML()
}

// lineAddress returns the address of a line among those around it.
func (p *instancePage) lineAddress(l remote.Line) string {
	return address(p.Path, "task", p.Task.ID, "process", l.Process, "stream", l.Stream, "line", fmt.Sprintf(placeFormat, l.Run, l.Inode, l.Offset)) + "#line"
}

// Places returns links to other parts of the log, and to all of it.
func (p *instancePage) Places() (links []web.Link) {
	if len(p.Lines) == 0 {
		return nil
	}
	if p.Around != nil {
		links = []web.Link{{Text: "Earlier", To: p.lineAddress(p.Lines[0])}, {Text: "Later", To: p.lineAddress(p.Lines[len(p.Lines)-1])}, {Text: "Latest", To: taskAddress(p.Task)}}
	}
	return append(links, web.Link{Text: "Download", To: address("/logs/"+p.Task.ID, "process", p.Process, "stream", p.Stream, "grep", p.Grep)})
}

// logQuery returns what the request has chosen of a task's logs.
func (v *visit) logQuery(framework string, t *core.Task) remote.Query {
	q := remote.Query{Agent: t.Agent, Framework: framework, Executor: t.ID}
	q.Process, q.Stream, q.Grep = v.r.FormValue("process"), v.r.FormValue("stream"), v.r.FormValue("grep")
	return q
}
