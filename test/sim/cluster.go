package main

import (
	"cmp"
	"container/heap"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/place"
)

const (
	allocationInterval = time.Second // how often the master offers free resources
	starts             = 200 * time.Millisecond
	runs               = time.Second
	firstPort          = 31000
	lastPort           = 32000
)

// cluster simulates a master and its agents.
type cluster struct {
	agents         []*agent
	byID           map[string]*agent
	offers         map[string]*agent // the current offers
	tasks          map[string]*liveTask
	idle           []*agent   // agents without a current offer
	offerCount     int        // number of offers so far
	nextAllocation time.Time  // time of the next allocation
	suppressed     bool       // the framework has suppressed offers
	reports        reportHeap // future reports about tasks
}

type agent struct {
	place.Agent
	free  place.Resources
	ports map[int]bool // ports in use
	offer string       // the current offer; empty: none
	until time.Time    // no offers before this time
	dead  bool
}

// liveTask is a running task.
type liveTask struct {
	on        *agent
	resources place.Resources // including its executor
	ports     map[string]int
}

// futureReport is a future report about a task.
type futureReport struct {
	at     time.Time
	number int // order of reports with the same time
	core.Reported
}

func newCluster(size int, now time.Time) *cluster {
	c := &cluster{byID: map[string]*agent{}, offers: map[string]*agent{}, tasks: map[string]*liveTask{}, nextAllocation: now}
	for i := range size {
		a := &agent{Agent: agentOf(i), free: agentResources, ports: map[int]bool{}}
		c.agents = append(c.agents, a)
		c.byID[a.ID] = a
	}
	c.idle = append(c.idle, c.agents...)
	return c
}

// dueEvents returns the offers and reports up to now.
func (c *cluster) dueEvents(now time.Time) (offers []place.Offer, reports []core.Reported) {
	for len(c.reports) > 0 && !c.reports[0].at.After(now) {
		reports = append(reports, heap.Pop(&c.reports).(futureReport).Reported)
	}
	if c.nextAllocation.After(now) || c.suppressed {
		return nil, reports
	}
	c.nextAllocation = now.Add(allocationInterval)
	left := c.idle[:0]
	for _, a := range c.idle {
		switch {
		case a.dead || a.offer != "":
		case a.until.After(now):
			left = append(left, a)
		default:
			offers = append(offers, c.offer(a))
		}
	}
	c.idle = left
	return offers, reports
}

func (c *cluster) offer(a *agent) place.Offer {
	c.offerCount++
	a.offer = fmt.Sprintf("offer-%d", c.offerCount)
	c.offers[a.offer] = a
	o := place.Offer{ID: a.offer, Role: "*", Agent: a.Agent, Resources: a.free}
	from := firstPort
	for port := firstPort; port <= lastPort+1; port++ {
		if port > lastPort || a.ports[port] {
			if from < port {
				o.Ports = append(o.Ports, place.Range{First: from, Last: port - 1})
			}
			from = port + 1
		}
	}
	return o
}

// nextEventTime returns the time of the next event; zero if there is none.
func (c *cluster) nextEventTime() time.Time {
	var first time.Time
	if len(c.idle) > 0 && !c.suppressed {
		first = c.nextAllocation
	}
	if len(c.reports) > 0 && (first.IsZero() || c.reports[0].at.Before(first)) {
		first = c.reports[0].at
	}
	return first
}

// launch accepts an offer for tasks and checks that they fit.
func (c *cluster) launch(now time.Time, l core.Launch) error {
	a := c.byID[l.Agent]
	for _, id := range l.Offers {
		if c.offers[id] != a {
			return fmt.Errorf("%d tasks were launched on offer %s, which is not from %s", len(l.Tasks), id, l.Agent)
		}
		c.returnOffer(id, time.Time{})
	}
	for _, t := range l.Tasks {
		if err := c.start(t, a); err != nil {
			return err
		}
		c.scheduleReport(now.Add(starts), core.Reported{Task: t.Task.ID, Agent: a.ID, Status: core.TaskStarting})
		c.scheduleReport(now.Add(runs), core.Reported{Task: t.Task.ID, Agent: a.ID, Status: core.TaskRunning})
	}
	return nil
}

func (c *cluster) start(t core.Launched, on *agent) error {
	r, overhead := t.Config.Job.Task.Limits(), place.DefaultOverhead
	is := &liveTask{on, place.Resources{CPU: r.CPU + overhead.CPU, RAM: r.RAM + overhead.RAM, Disk: r.Disk + overhead.Disk, GPU: r.GPU}, t.Task.Ports}
	c.tasks[t.Task.ID] = is
	for name, port := range is.ports {
		if port < firstPort || port > lastPort || on.ports[port] {
			return fmt.Errorf("%s wants the port %s=%d of %s, which is not free", t.Task.ID, name, port, on.ID)
		}
		on.ports[port] = true
	}
	free := &on.free
	free.CPU = math.Round(1000*(free.CPU-is.resources.CPU)) / 1000 // like Mesos, calculate in thousandths
	free.RAM = free.RAM - is.resources.RAM
	free.Disk = free.Disk - is.resources.Disk
	free.GPU = free.GPU - is.resources.GPU
	if free.CPU < 0 || free.RAM < 0 || free.Disk < 0 || free.GPU < 0 {
		return fmt.Errorf("%s does not fit on %s: remaining resources would be %+v", t.Task.ID, on.ID, *free)
	}
	return nil
}

// kill kills a task.
func (c *cluster) kill(now time.Time, id string) {
	t := c.tasks[id]
	if t == nil {
		return
	}
	delete(c.tasks, id)
	free := &t.on.free
	free.CPU = math.Round(1000*(free.CPU+t.resources.CPU)) / 1000
	free.RAM = free.RAM + t.resources.RAM
	free.Disk = free.Disk + t.resources.Disk
	free.GPU = free.GPU + t.resources.GPU
	for _, port := range t.ports {
		delete(t.on.ports, port)
	}
	c.scheduleReport(now, core.Reported{Task: id, Agent: t.on.ID, Status: core.TaskKilled})
}

// reconcile reports the state of a task.
func (c *cluster) reconcile(now time.Time, id string) {
	if t := c.tasks[id]; t != nil {
		c.scheduleReport(now, core.Reported{Task: id, Agent: t.on.ID, Status: core.TaskRunning})
	} else {
		c.scheduleReport(now, core.Reported{Task: id, Status: core.TaskLost, HostFault: true, Reason: "REASON_RECONCILIATION"})
	}
}

// returnOffer takes an offer back and does not repeat it until the given time.
func (c *cluster) returnOffer(offer string, until time.Time) {
	if a := c.offers[offer]; a != nil {
		delete(c.offers, offer)
		a.offer, a.until = "", until
		c.idle = append(c.idle, a)
	}
}

// revive makes all offers again, including declined ones.
func (c *cluster) revive(now time.Time) {
	c.suppressed, c.nextAllocation = false, now
	for _, a := range c.idle {
		a.until = time.Time{}
	}
}

func (c *cluster) scheduleReport(at time.Time, r core.Reported) {
	c.offerCount++
	heap.Push(&c.reports, futureReport{at, c.offerCount, r})
}

// lose removes agents: their offers are rescinded, and their tasks are unreachable.
func (c *cluster) lose(now time.Time, agents int) (rescinded []string, tasks int) {
	for _, a := range c.agents[:agents] {
		a.dead = true
		if a.offer != "" {
			rescinded = append(rescinded, a.offer)
			delete(c.offers, a.offer)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.tasks)) {
		if on := c.tasks[id].on; on.dead {
			tasks++
			delete(c.tasks, id)
			c.scheduleReport(now, core.Reported{Task: id, Agent: on.ID, Status: core.TaskPartitioned, Reason: "REASON_AGENT_REMOVED", HostFault: true})
		}
	}
	return rescinded, tasks
}

// reportHeap is a heap of reports.
type reportHeap []futureReport

func (h reportHeap) Len() int { return len(h) }
func (h reportHeap) Less(i, j int) bool {
	return cmp.Or(h[i].at.Compare(h[j].at), h[i].number-h[j].number) < 0
}
func (h reportHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *reportHeap) Push(s any)   { *h = append(*h, s.(futureReport)) }
func (h *reportHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
