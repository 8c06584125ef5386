package pages

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/place"
)

// clusterPage is the page of all machines, or of one.
type clusterPage struct {
	Search, Host  string
	Total         machine
	Count, More   int
	Machines      []*machine
	Tasks         web.Table // of Host
	Offers, Nodes web.Table
	Facts         [][]string
}

// machine is the agents of one host; there are several if one has got a new id.
type machine struct {
	Host, State, Note string
	Tasks             int
	Buttons           []web.Link
	attributes        map[string][]string
	taken, free       place.Room
	offered, lost     time.Time // when it has last made an offer, and lost a task
	concern           concern
	drain             *core.Drain
}

// gauge is how much of a resource our tasks have.
type gauge struct {
	Name, Text string
	Bar        []segment
}

func (v *visit) cluster() {
	p := &clusterPage{Search: v.r.FormValue("search"), Host: v.r.FormValue("host")}
	all := machines{}
	if v.Free != nil {
		for _, f := range v.Free() {
			if m := all.of(f.Agent.Host); f.At.After(m.offered) {
				m.free, m.offered, m.attributes = f.Room, f.At, f.Agent.Attributes
			}
		}
	}
	var state core.State // a copy, because the log waits while the state is looked at
	var tasks []*core.Task
	v.Store.View(func(s *core.State) {
		state.Jobs, state.Agents, state.Drains = maps.Clone(s.Jobs), maps.Clone(s.Agents), maps.Clone(s.Drains)
		tasks = slices.AppendSeq(make([]*core.Task, 0, len(s.Tasks)), maps.Values(s.Tasks))
	})
	there := all.addTasks(&state, tasks, p.Host)
	all.addTrouble(&state, time.Now())
	p.Tasks = tasksTable("INSTANCE", there, func(t *core.Task) web.Cell { return web.Cell{Text: t.Slot().String(), To: taskAddress(t)} })
	words := searchOf(p.Search)
	for _, m := range all {
		if p.Host != "" && m.Host != p.Host || len(words) > 0 && !words.finds(m.Host, m.State, m.Attributes()) {
			continue
		}
		p.Count++
		p.Total.Tasks, p.Total.taken = p.Total.Tasks+m.Tasks, plus(p.Total.taken, m.taken)
		if m.concern == fine && !m.offered.IsZero() { // the room of others cannot be used
			p.Total.free, p.Total.offered = plus(p.Total.free, m.free), m.offered
		}
		p.Machines = keepFirst(p.Machines, m, func(a, b *machine) int { return cmp.Or(cmp.Compare(b.concern, a.concern), cmp.Compare(a.Host, b.Host)) })
	}
	p.More = p.Count - len(p.Machines)
	for _, m := range p.Machines {
		m.Buttons = v.buttons(target{host: m.Host, drained: m.drain != nil}, "drain", "activate")
	}
	v.readOffers(p)
	if p.Host == "" {
		v.readNodes(p)
	}
	v.write(http.StatusOK, "cluster.html", cmp.Or(plain(p.Host), "Cluster"), p)
}

// machines are those of a cluster, by host.
type machines map[string]*machine

func (all machines) of(host string) *machine {
	m := all[host]
	if m == nil {
		m = &machine{Host: host, State: "IDLE"}
		all[host] = m
	}
	return m
}

// addTasks counts tasks for their machines, and returns those of one host.
func (all machines) addTasks(s *core.State, tasks []*core.Task, host string) (there []*core.Task) {
	for _, t := range tasks {
		if t.Host != "" && t.Status == core.TaskLost && t.Since().After(all.of(t.Host).lost) {
			all[t.Host].lost = t.Since()
		}
		if t.Host == "" || !t.Status.Active() {
			continue
		}
		m, r := all.of(t.Host), resourcesOf(s.Config(t))
		m.Tasks, m.taken = m.Tasks+1, plus(m.taken, place.Room{CPU: r.CPU, RAM: r.RAM, Disk: r.Disk})
		m.taken = plus(m.taken, place.DefaultOverhead) // of its executor
		if t.Status == core.TaskPartitioned {
			m.State, m.concern = string(t.Status), failing
		} else if m.concern == fine {
			m.State = "ACTIVE"
		}
		if t.Host == host {
			there = keepFirst(there, t, worstTaskFirst)
		}
	}
	return there
}

// addTrouble marks the machines that get no tasks.
func (all machines) addTrouble(s *core.State, now time.Time) {
	for _, a := range s.Agents {
		m := all.of(a.Host)
		if m.attributes = a.Attributes; a.Why != "" {
			m.Note = "last failure " + when(a.Last) + ": " + plain(a.Why)
		}
		if m.Tasks == 0 && m.lost.After(m.offered) {
			m.State, m.concern, m.free = "LOST", failing, place.Room{}
			m.Note = "a task was lost there at " + when(m.lost) + ", and this node has had no offer of it since"
		} else if a.Avoided.After(now) {
			m.State, m.concern, m.Note = "AVOIDED", failing, "until "+when(a.Avoided)+": "+plain(a.Why)
		}
	}
	for host, d := range s.Drains {
		m := all.of(host)
		m.drain, m.concern, m.State = d, max(m.concern, waiting), "DRAINED"
		m.Note = strings.TrimSuffix("since "+when(d.At)+by(d.By)+": "+plain(d.Reason), ": ")
		if m.Tasks > 0 {
			m.State, m.Note = "DRAINING", m.Note+"; tasks are ended at "+when(d.Deadline)+" at the latest"
		}
		if !d.Until.IsZero() {
			m.Note += "; used again from " + when(d.Until)
		}
	}
}

func plus(a, b place.Room) place.Room {
	return place.Room{CPU: a.CPU + b.CPU, RAM: a.RAM + b.RAM, Disk: a.Disk + b.Disk}
}

// Attributes returns them as NAME=VALUE.
func (m *machine) Attributes() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(m.attributes)) {
		all = append(all, name+"="+strings.Join(m.attributes[name], ","))
	}
	return plain(strings.Join(all, " "))
}

// Gauges compares what our tasks have with what was free in the last offer. Mesos does not tell a
// framework how large an agent is.
func (m *machine) Gauges() []gauge {
	of := func(name string, taken, free float64, text func(float64) string) gauge {
		if m.offered.IsZero() || taken+free == 0 {
			return gauge{Name: name, Text: text(taken) + " taken"}
		}
		bar := segment{Class: "is-running", Width: math.Ceil(100 * taken / (taken + free))}
		if bar.Width > 90 {
			bar.Class = "is-pending"
		}
		return gauge{name, text(taken) + " of " + text(taken+free), []segment{bar}}
	}
	size := func(n float64) string { return show.Size(int64(n)) }
	return []gauge{
		of("CPUs", m.taken.CPU, m.free.CPU, cores),
		of("memory", float64(m.taken.RAM), float64(m.free.RAM), size),
		of("disk", float64(m.taken.Disk), float64(m.free.Disk), size),
	}
}

func cores(n float64) string { return strconv.FormatFloat(math.Round(n*100)/100, 'f', -1, 64) }

func (v *visit) readOffers(p *clusterPage) {
	offers, _ := api.Get[v1.Offers](v.r.Context(), v.who, "/v1/offers") // only the leader has some
	rows, words := [][]string{{"HOST", "CPUS", "MEMORY", "DISK", "PORTS", "OFFER"}}, searchOf(p.Search)
	for _, o := range offers.Offers {
		if len(rows) <= mostRows && (p.Host == "" || o.Host == p.Host) && words.finds(o.Host) {
			rows = append(rows, []string{o.Host, cores(o.CPU), show.Size(o.RAM), show.Size(o.Disk), fmt.Sprint(o.Ports), o.ID})
		}
	}
	p.Offers = web.NewTable(rows, hostAddress)
}

func (v *visit) readNodes(p *clusterPage) {
	c, err := api.Get[v1.Cluster](v.r.Context(), v.who, "/v1/cluster")
	if err != nil {
		p.Facts = [][]string{{"Error", err.Error()}}
		return
	}
	p.Facts = [][]string{{"Version", c.Version}, {"Framework", c.Framework}, {"Mesos master", cmp.Or(c.Mesos, "only the leader knows")}}
	p.Nodes.Head = []string{"NODE", "STATE", "ADDRESS", "PAGES", ""}
	for _, peer := range c.Peers {
		state := "FOLLOWS"
		switch {
		case peer.Trouble != "":
			state = "UNREACHABLE"
		case peer.Leader:
			state = "LEADS"
		case !peer.Voter:
			state = "JOINS"
		}
		row := web.Cells(peer.ID, state, peer.Address, peer.URL, peer.Trouble)
		row[3].To = peer.URL
		p.Nodes.Rows = append(p.Nodes.Rows, row)
	}
	p.Nodes = p.Nodes.WithoutEmpty()
}
