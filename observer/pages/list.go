package pages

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

	"github.com/dewarhq/dewar/internal/cli/doctor"
	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer/access"
)

// mostTasks is how many tasks a page lists.
const mostTasks = 100

// list is what the page of all tasks shows.
type list struct {
	Host, Search string
	Machine      []gauge
	Facts        show.Table
	Warnings     []doctor.Fact
	Problems     []problem
	Current      bool
	Tables       []section
	N, More      int
	Next         string // the address of the tasks that follow
}

// section is a table with a heading.
type section struct {
	Title string
	web.Table
}

// problem is one of Dewar or the kernel with a task.
type problem struct{ ID, To, Text string }

func (s *Site) list(w http.ResponseWriter, r *http.Request) {
	tasks, current, err := s.tasks.tasks(60 * time.Millisecond) // the first event brings the rest
	if err != nil {
		s.refuse(w, http.StatusInternalServerError, err.Error())
		return
	}
	now := time.Now()
	p := list{Current: current, Search: r.FormValue("search"), Machine: roomLeft(s.tasks.Places)}
	p.Facts, p.Warnings = findings(s.tasks.Root)
	skip, _ := strconv.Atoi(r.FormValue("skip")) // 0 without one
	skip = min(max(skip, 0), len(tasks))
	p.Next = "/?" + url.Values{"search": {p.Search}, "skip": {strconv.Itoa(skip + mostTasks)}}.Encode()
	broken := 0
	for _, t := range tasks {
		if !access.MaySee(uid(r), t.dir) || !matches(t.Status, now, p.Search) {
			continue
		}
		if !t.State.Over() && t.Broken() {
			broken++
		}
		if p.N++; p.N <= skip {
			continue
		}
		if p.N > skip+mostTasks {
			p.More++
			continue
		}
		title := "Running"
		switch {
		case t.State.Over():
			title = map[bool]string{true: "Failed", false: "Ended"}[t.Broken()] + t.Since.Format(" on Monday, January 2")
		case t.Broken():
			title = "Broken"
		}
		last := len(p.Tables) - 1 // the tasks are in the order of the tables
		if last < 0 || p.Tables[last].Title != title {
			p.Tables = append(p.Tables, section{title, web.Table{Head: listHead}})
			last++
		}
		p.Tables[last].Rows = append(p.Tables[last].Rows, s.row(t, now, r.Host))
		for _, text := range t.Problems() {
			p.Problems = append(p.Problems, problem{t.ID, address(t.dir), text})
		}
	}
	for i := range p.Tables {
		p.Tables[i].Table = p.Tables[i].WithoutEmpty()
	}
	p.Host, _ = os.Hostname()
	title := "Tasks of " + p.Host
	if broken > 0 {
		title = fmt.Sprintf("(%d) %s", broken, title)
	}
	s.write(w, "list.html", web.Page{Title: title, Body: p})
}

// listHead are the columns of dewar status, and what a task uses.
var listHead = slices.Concat(show.ListHead[:len(show.ListHead)-1], []string{"CPU", "MEMORY", "DISK", "PORTS", ""})

// row returns the cells of a task's row. host is the one at which the browser knows this machine.
func (s *Site) row(t *known, now time.Time, host string) []web.Cell {
	texts := t.Row(now)
	last := len(texts) - 1
	cells := web.Cells(texts[:last]...)
	cells[0].To = address(t.dir)
	var cpu, memory, disk web.Cell
	if all := s.used.of(t.dir); len(all) > 0 && !t.State.Over() {
		cpu.Text, memory.Text = all[len(all)-1].texts()
		cpu.Spark = sparkline(all, func(r reading) float32 { return r.cpu })
		memory.Spark = sparkline(all, func(r reading) float32 { return r.memory })
	}
	if t.Disk != nil {
		disk.Text = show.Size(t.Disk.Bytes)
	}
	ports := web.Cell{}
	if !t.State.Over() {
		ports.Links = portLinks(t.Ports, host)
	}
	return slices.Concat(cells, []web.Cell{cpu, memory, disk, ports}, web.Cells(plain(texts[last])))
}

// portLinks returns links to the servers of a task.
func portLinks(ports map[string]int, host string) (links []web.Link) {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	for _, name := range slices.Sorted(maps.Keys(ports)) {
		links = append(links, web.Link{Text: fmt.Sprintf("%s %d", name, ports[name]), To: "http://" + net.JoinHostPort(strings.Trim(host, "[]"), fmt.Sprint(ports[name])) + "/"})
	}
	return links
}

// matches reports whether a task's row or its job contains all words of a search.
func matches(t show.Status, now time.Time, search string) bool {
	if search == "" {
		return true
	}
	instance := ""
	if t.Instance != nil {
		instance = fmt.Sprintf("%s/%d", t.Job, *t.Instance)
	}
	text := strings.ToLower(strings.Join(append(t.Row(now), t.Name, t.Job, instance), " "))
	for word := range strings.FieldsSeq(strings.ToLower(search)) {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}
