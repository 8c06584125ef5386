package web

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/web"
)

// hostRow aggregates the agents of one host. There are several if an agent registered with a
// new ID.
type hostRow struct {
	Host, State, Note   string
	Tasks               int
	Buttons             []web.Link
	attributes          map[string][]string
	used, free          place.Resources
	lastOffer, lastLoss time.Time // times of the last offer and the last lost task
	lastStart           time.Time // when a task last started to run
	freedSinceOffer     bool      // a task has exited since the last offer, so free is too low
	severity            service.Severity
	drain               *fsm.Drain
}

// gauge shows how much of a resource this scheduler's tasks use.
type gauge struct {
	Name, Text string
	Bar        []segment
}

// hostRows indexes the rows of a cluster by host name.
type hostRows map[string]*hostRow

// readHosts returns the rows of the selected hosts, or of all if selected is nil, and the active
// tasks on the named host. Drained hosts must be among those selected.
func (req *pageRequest) readHosts(selected map[string]bool, host string) (hostRows, []*fsm.Task) {
	isSelected := func(host string) bool { return selected == nil || selected[host] }
	hosts := hostRows{}
	for _, f := range req.reader.FreeCapacity() {
		if !isSelected(f.Agent.Host) {
			continue
		}
		if row := hosts.getOrCreate(f.Agent.Host); f.At.After(row.lastOffer) {
			row.free = f.Resources
			row.lastOffer = f.At
			row.attributes = f.Agent.Attributes
		}
	}
	state := fsm.State{Agents: map[string]*fsm.Agent{}} // a copy, because viewing the state blocks the log
	var tasks []*fsm.Task
	req.reader.View(func(s *fsm.State) {
		state.Jobs, state.Drains = maps.Clone(s.Jobs), maps.Clone(s.Drains)
		for id, a := range s.Agents {
			if isSelected(a.Host) {
				state.Agents[id] = a
			}
		}
		if selected == nil {
			tasks = make([]*fsm.Task, 0, len(s.Tasks))
		}
		for _, t := range s.Tasks {
			if isSelected(t.Host) {
				tasks = append(tasks, t)
			}
		}
	})
	hostTasks := hosts.addTasks(&state, tasks, host)
	for host, at := range req.lostHosts() {
		if !isSelected(host) {
			continue
		}
		if row := hosts.getOrCreate(host); row.Tasks == 0 {
			row.markLost("reported lost by Mesos at " + formatTime(at))
		}
	}
	hosts.markUnavailable(&state, time.Now())
	return hosts, hostTasks
}

// lostHosts returns when Mesos reported each host lost, unless the host has another agent.
func (req *pageRequest) lostHosts() map[string]time.Time {
	agents := req.reader.KnownAgents()
	lost := map[string]time.Time{}
	for _, a := range agents {
		if host := a.Offer.Agent.Host; host != "" && a.Lost.After(lost[host]) {
			lost[host] = a.Lost
		}
	}
	for _, a := range agents {
		if a.Lost.IsZero() {
			delete(lost, a.Offer.Agent.Host)
		}
	}
	return lost
}

func (h *hostRow) markLost(note string) {
	h.State = "LOST"
	h.Note = note
	h.severity = service.SeverityFailing
	h.free = place.Resources{}
}

func (hosts hostRows) getOrCreate(host string) *hostRow {
	row := hosts[host]
	if row == nil {
		row = &hostRow{Host: host, State: "IDLE"}
		hosts[host] = row
	}
	return row
}

// addTasks adds each task to the totals of its host, and returns the active tasks on the named
// host.
func (hosts hostRows) addTasks(s *fsm.State, tasks []*fsm.Task, host string) (hostTasks []*fsm.Task) {
	for _, t := range tasks {
		if t.Host == "" {
			continue
		}
		row := hosts.getOrCreate(t.Host)
		if t.Status == fsm.TaskLost && t.Since().After(row.lastLoss) {
			row.lastLoss = t.Since()
		}
		if t.Ran.After(row.lastStart) {
			row.lastStart = t.Ran
		}
		if !t.Status.Active() {
			row.freedSinceOffer = row.freedSinceOffer || t.Since().After(row.lastOffer)
			continue
		}
		r := resourcesOf(s.Config(t))
		row.Tasks, row.used = row.Tasks+1, addResources(row.used, place.Resources{CPU: r.CPU, RAM: r.RAM, Disk: r.Disk})
		row.used = addResources(row.used, place.DefaultOverhead) // of its executor
		if t.Status == fsm.TaskPartitioned {
			row.State, row.severity = string(t.Status), service.SeverityFailing
			row.Note = "unreachable since " + formatTime(t.Since()) + "; its tasks may still be running"
		} else if row.severity == service.SeverityOK {
			row.State = "ACTIVE"
		}
		if t.Host == host {
			hostTasks = insertBounded(hostTasks, t, worstTaskFirst)
		}
	}
	return hostTasks
}

// markUnavailable marks the hosts on which no tasks are placed.
func (hosts hostRows) markUnavailable(s *fsm.State, now time.Time) {
	for _, a := range s.Agents {
		row := hosts.getOrCreate(a.Host)
		row.attributes = a.Attributes
		if a.Why != "" && row.Note == "" {
			row.Note = "last failure " + formatTime(a.Last) + ": " + sanitize(jobs.Message(a.Why))
		}
		if row.Tasks == 0 && row.lastLoss.After(row.lastOffer) && row.lastLoss.After(row.lastStart) {
			row.markLost("its tasks were lost at " + formatTime(row.lastLoss) + "; no offers since then")
		} else if a.Avoided.After(now) && row.severity == service.SeverityOK {
			row.State, row.severity, row.Note = "AVOIDED", service.SeverityFailing, "until "+formatTime(a.Avoided)+": "+sanitize(jobs.Message(a.Why))
		}
	}
	for host, d := range s.Drains {
		row := hosts.getOrCreate(host)
		row.drain = d
		row.severity = max(row.severity, service.SeverityWaiting)
		row.State = "DRAINED"
		row.Note = strings.TrimSuffix("since "+formatTime(d.At)+byUser(d.By)+": "+sanitize(d.Reason), ": ")
		if row.Tasks > 0 {
			row.State, row.Note = "DRAINING", row.Note+"; remaining tasks are stopped at "+formatTime(d.Deadline)
		}
		if !d.Until.IsZero() {
			row.Note += "; returns to service at " + formatTime(d.Until)
		}
	}
}

func worstHostFirst(a, b *hostRow) int {
	return cmp.Or(cmp.Compare(b.severity, a.severity), cmp.Compare(a.Host, b.Host))
}

// Class returns the CSS class of the host's row.
func (h *hostRow) Class() string { return severityClass(h.severity) }

func addResources(a, b place.Resources) place.Resources {
	return place.Resources{CPU: a.CPU + b.CPU, RAM: a.RAM + b.RAM, Disk: a.Disk + b.Disk}
}

// Attributes returns the host's attributes as NAME=VALUE pairs.
func (h *hostRow) Attributes() string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(h.attributes)) {
		pairs = append(pairs, name+"="+strings.Join(h.attributes[name], ","))
	}
	return sanitize(strings.Join(pairs, " "))
}

// Gauges compares the resources of this scheduler's tasks with those free in the last offer.
// Mesos does not report an agent's total capacity to a framework, and an idle scheduler gets offers
// only every few minutes. Until the next one, the total lacks what exited tasks have freed, and
// is marked "at least".
func (h *hostRow) Gauges() []gauge {
	of := " of "
	if h.freedSinceOffer {
		of = " of at least "
	}
	newGauge := func(name string, used, free float64, text func(float64) string) gauge {
		if h.lastOffer.IsZero() || used+free == 0 {
			return gauge{Name: name, Text: text(used) + " used"}
		}
		bar := segment{Class: "is-running", Width: math.Ceil(100 * used / (used + free))}
		if bar.Width > 90 {
			bar.Class = "is-pending"
		}
		return gauge{name, text(used) + of + text(used+free), []segment{bar}}
	}
	size := func(n float64) string { return format.Size(int64(n)) }
	return []gauge{
		newGauge("CPU", h.used.CPU, h.free.CPU, formatCPUs),
		newGauge("Memory", float64(h.used.RAM), float64(h.free.RAM), size),
		newGauge("Disk", float64(h.used.Disk), float64(h.free.Disk), size),
	}
}

func formatCPUs(n float64) string { return strconv.FormatFloat(math.Round(n*100)/100, 'f', -1, 64) }

// Name returns the host name for display. A user can drain a host of any name.
func (h *hostRow) Name() string { return sanitize(h.Host) }
