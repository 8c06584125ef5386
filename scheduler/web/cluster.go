package web

import (
	"cmp"
	"fmt"
	"net/http"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/web"
)

// clusterPage is the page for all hosts, or for one.
type clusterPage struct {
	Search, Host  string
	Total         hostRow
	Count, More   int
	Hosts         []*hostRow
	Tasks         web.Table  // of Host
	Lost          web.Table  // likewise
	Volumes       volumeList // likewise
	Offers, Nodes web.Table
	Facts         [][]string
}

func (req *pageRequest) serveCluster() {
	p := &clusterPage{Search: req.r.FormValue("search"), Host: req.r.FormValue("host")}
	hosts, hostTasks := req.readHosts(nil, p.Host)
	p.Tasks = tasksTable("INSTANCE", hostTasks, func(t *fsm.Task) web.Cell {
		return web.Cell{Text: t.Slot().String(), To: taskURL(t), Broken: service.SeverityOf(service.TaskState(t)) == service.SeverityFailing}
	})
	words := parseSearch(p.Search)
	for _, row := range hosts {
		if p.Host != "" && row.Host != p.Host || len(words) > 0 && !words.matches(row.Host, row.State, row.Attributes()) {
			continue
		}
		p.Count++
		p.Total.Tasks, p.Total.used = p.Total.Tasks+row.Tasks, addResources(p.Total.used, row.used)
		if row.severity == service.SeverityOK && !row.lastOffer.IsZero() { // the capacity of other hosts is unusable
			p.Total.free, p.Total.lastOffer = addResources(p.Total.free, row.free), row.lastOffer
			p.Total.freedSinceOffer = p.Total.freedSinceOffer || row.freedSinceOffer
		}
		p.Hosts = insertBounded(p.Hosts, row, worstHostFirst)
	}
	p.More = p.Count - len(p.Hosts)
	for _, row := range p.Hosts {
		row.Buttons = req.buttons(target{host: row.Host, drain: row.drain}, "drain", "activate")
	}
	req.readOffers(p)
	if p.Host == "" {
		req.readNodes(p)
	} else {
		req.reader.View(func(s *fsm.State) { p.Lost = lostTasksTable(s, p.Host) })
		p.Volumes = req.listVolumes(service.NoJob, func(v v1.Volume) bool { return v.Host == p.Host })
	}
	req.render(http.StatusOK, "cluster.html", cmp.Or(sanitize(p.Host), "Cluster"), p)
}

// lostTasksTable lists the tasks that were lost on a host, newest first, and where their instances are now.
func lostTasksTable(s *fsm.State, host string) web.Table {
	var lost []*fsm.Task
	for _, t := range s.Tasks {
		if t.Host == host && t.Status == fsm.TaskLost {
			lost = insertBounded(lost, t, func(a, b *fsm.Task) int {
				return cmp.Or(b.Since().Compare(a.Since()), cmp.Compare(a.Number, b.Number))
			})
		}
	}
	table := web.Table{Head: []string{"INSTANCE", "LOST AT", "STATE", "NOW ON"}}
	for _, t := range lost {
		row := web.Cells(t.Slot().String(), formatTime(t.Since()), string(t.Status), "")
		row[0].To = taskURL(t)
		if inst := s.Instances[t.Slot()]; inst != nil && inst.Task != t.ID && s.Tasks[inst.Task] != nil {
			replacement := s.Tasks[inst.Task]
			row[2].Text = string(service.TaskState(replacement))
			if replacement.Host != "" {
				row[3] = web.Cell{Text: sanitize(replacement.Host), To: hostURL(replacement.Host)}
			}
		}
		table.Rows = append(table.Rows, row)
	}
	return table.WithoutEmpty()
}

func (req *pageRequest) readOffers(p *clusterPage) {
	offers, _ := req.svc.Offers(req.r.Context(), req.visitor.Principal) // only the leader has offers
	rows, words := [][]string{{"HOST", "CPU", "RAM", "DISK", "PORTS"}}, parseSearch(p.Search)
	for _, o := range offers.Offers {
		if len(rows) <= maxRows && (p.Host == "" || o.Host == p.Host) && words.matches(o.Host) {
			rows = append(rows, []string{o.Host, formatCPUs(o.CPU), format.Size(o.RAM), format.Size(o.Disk), fmt.Sprint(o.Ports)})
		}
	}
	p.Offers = web.NewTable(rows, hostURL)
}

func (req *pageRequest) readNodes(p *clusterPage) {
	c, err := req.svc.Cluster(req.r.Context(), req.visitor.Principal)
	if err != nil {
		p.Facts = [][]string{{"Error", err.Error()}}
		return
	}
	p.Facts = [][]string{{"Version", c.Version}, {"Framework", c.Framework}, {"Mesos master", cmp.Or(c.Mesos, "known only to the leader")}}
	if c.Master != "" {
		p.Facts = append(p.Facts, []string{"Master address", c.Master})
	}
	for _, warning := range c.Warnings {
		p.Facts = append(p.Facts, []string{"Warning", sanitize(warning.Message)})
	}
	p.Nodes.Head = []string{"NODE", "STATE", "ADDRESS", "API", "LAG", "VERSION", ""}
	for _, peer := range c.Peers {
		state := "FOLLOWER"
		switch {
		case peer.Trouble != "":
			state = "UNREACHABLE"
		case peer.Leader:
			state = "LEADER"
		case !peer.Voter:
			state = "JOINING"
		}
		row := web.Cells(peer.ID, state, peer.Address, peer.URL, jobs.Lag(peer), peer.Version, cmp.Or(peer.Trouble, peer.DiskError))
		row[3].To = peer.URL
		p.Nodes.Rows = append(p.Nodes.Rows, row)
	}
	p.Nodes = p.Nodes.WithoutEmpty()
}
