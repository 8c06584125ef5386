package web

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/doctor"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
	"github.com/dewarhq/dewar/view/web"
)

// tasksPerPage is the page size of the task list.
const tasksPerPage = 100

// listPage is the template data for the task list.
type listPage struct {
	Host, Search string
	Gauges       []gauge
	Facts        format.Table
	Warnings     []doctor.Fact
	Problems     []problem
	Current      bool
	Tables       []section
	Total, More  int
	Broken       int    // active tasks that need attention, on all pages
	Failed       int    // tasks that failed in the last hour; they are listed below the running ones
	Next         string // URL of the next page
}

// section is a table with a heading.
type section struct {
	Title  string
	Broken bool
	web.Table
}

// problem is a Dewar or kernel problem that affects a task.
type problem struct{ ID, To, Text string }

func (s *Site) serveList(w http.ResponseWriter, r *http.Request) {
	tasks, current, err := s.tasks.list(60 * time.Millisecond) // the first event triggers a complete refresh
	if err != nil {
		s.renderError(w, http.StatusInternalServerError, err.Error())
		return
	}
	now := time.Now()
	p := listPage{Current: current, Search: r.FormValue("search"), Gauges: hostGauges(s.tasks.Locations)}
	p.Facts, p.Warnings = hostFacts(s.tasks.Root)
	skip, _ := strconv.Atoi(r.FormValue("skip")) // defaults to 0
	skip = min(max(skip, 0), len(tasks))
	p.Next = "/?" + url.Values{"search": {p.Search}, "skip": {strconv.Itoa(skip + tasksPerPage)}}.Encode()
	for _, t := range tasks {
		if !access.MaySee(requestUID(r), t.dir) || !matchesSearch(t.Status, now, p.Search) {
			continue
		}
		if !t.State.IsTerminal() && t.Broken() {
			p.Broken++
		}
		if hasFailed(t.Status) && now.Sub(t.Since) < time.Hour && p.Search == "" {
			p.Failed++
		}
		p.Total++
		if p.Total <= skip {
			continue
		}
		if p.Total > skip+tasksPerPage {
			p.More++
			continue
		}
		isBroken := isListedAsBroken(t.Status)
		title := "Running"
		switch {
		case t.State.IsTerminal():
			title = map[bool]string{true: "Failed", false: "Finished"}[isBroken] + t.Since.Format(" on Monday, January 2")
		case isBroken:
			title = "Needs attention"
		}
		last := len(p.Tables) - 1 // tasks are sorted in table order
		if last < 0 || p.Tables[last].Title != title {
			p.Tables = append(p.Tables, section{title, isBroken, web.Table{Head: listHeader}})
			last++
		}
		p.Tables[last].Rows = append(p.Tables[last].Rows, s.taskRow(t, now, r.Host))
		for _, text := range t.Problems() {
			p.Problems = append(p.Problems, problem{t.ID, taskPath(t.dir), text})
		}
	}
	for i := range p.Tables {
		p.Tables[i].Table = p.Tables[i].WithoutEmpty()
	}
	p.Host, _ = os.Hostname()
	title := "Tasks on " + p.Host
	if p.Broken > 0 {
		title = fmt.Sprintf("(%d) %s", p.Broken, title)
	}
	s.render(w, "list.html", web.Page{Title: title, Body: p})
}

// hasFailed reports whether a task has failed, or was stopped by its deployment because it did not work.
func hasFailed(s taskview.Status) bool {
	return s.State == machine.Failed || (s.State.IsTerminal() && s.HasUndoCause())
}

// isListedAsBroken reports whether a task belongs in the tables of those that need attention or have failed.
func isListedAsBroken(s taskview.Status) bool { return s.Broken() || hasFailed(s) }

// listHeader contains the columns of dewar status, plus resource usage.
var listHeader = slices.Concat(taskview.ListHeader[:len(taskview.ListHeader)-1], []string{"CPU", "MEMORY", "DISK", "PORTS", ""})

// taskRow returns the cells of a task's row. host is the name that the browser uses for this
// host.
func (s *Site) taskRow(t *cachedTask, now time.Time, host string) []web.Cell {
	texts := t.Row(now)
	last := len(texts) - 1
	cells := web.Cells(texts[:last]...)
	cells[0].To, cells[0].Broken = taskPath(t.dir), isListedAsBroken(t.Status)
	var cpu, memory, disk web.Cell
	if readings := s.history.readings(t.dir); len(readings) > 0 && !t.State.IsTerminal() {
		cpu.Text, memory.Text = readings[len(readings)-1].format()
		cpu.Spark = sparkline(readings, 1, func(r reading) float32 { return r.cpu })
		memory.Spark = sparkline(readings, readings[len(readings)-1].limit, func(r reading) float32 { return r.memory })
	}
	if t.Disk != nil {
		disk.Text = format.Size(t.Disk.Bytes)
	}
	ports := web.Cell{}
	if !t.State.IsTerminal() {
		ports.Links = portLinks(t.Ports, host)
	}
	return slices.Concat(cells, []web.Cell{cpu, memory, disk, ports}, web.Cells(sanitize(texts[last])))
}

// portLinks returns an entry for each of a task's ports. It has a URL only if the port's name
// suggests HTTP.
func portLinks(ports map[string]int, host string) (links []web.Link) {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	for _, name := range slices.Sorted(maps.Keys(ports)) {
		link := web.Link{Text: fmt.Sprintf("%s %d", name, ports[name])}
		address := net.JoinHostPort(strings.Trim(host, "[]"), fmt.Sprint(ports[name]))
		switch {
		case strings.Contains(name, "https"):
			link.To = "https://" + address + "/"
		case strings.Contains(name, "http"), slices.Contains([]string{"admin", "health", "metrics", "ui", "web"}, name):
			link.To = "http://" + address + "/"
		}
		links = append(links, link)
	}
	return links
}

// matchesSearch reports whether every word of search occurs in the task's row or job name.
func matchesSearch(t taskview.Status, now time.Time, search string) bool {
	if search == "" {
		return true
	}
	instance := ""
	if t.Instance != nil {
		instance = fmt.Sprintf("%s/%d", t.Job, *t.Instance)
	}
	words := append(t.Row(now), t.Name, t.Job, instance)
	if hasFailed(t) { // the count of those tasks links to this search
		words = append(words, "failed")
	}
	text := strings.ToLower(strings.Join(words, " "))
	for word := range strings.FieldsSeq(strings.ToLower(search)) {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}
