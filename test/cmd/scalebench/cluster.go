package main

import (
	"cmp"
	"container/heap"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

const (
	allocationInterval = time.Second // how often the master offers free resources
	starts             = 200 * time.Millisecond
	runs               = time.Second
	meanBatchTime      = 5 * time.Minute
	firstPort          = 31000
	lastPort           = 32000
)

// cluster simulates a master and its agents.
type cluster struct {
	agents         []*agent
	byID           map[string]*agent
	offers         map[string]*offer // the current offers
	tasks          map[string]*liveTask
	idle           []*agent   // agents that may have resources that are not offered
	offerCount     int        // number of offers so far
	nextAllocation time.Time  // time of the next allocation
	suppressed     bool       // the framework has suppressed offers
	reports        reportHeap // future reports about tasks

	// jitter is the maximum random delay of a task's start and stop. Without it, many reports
	// arrive together and share a decision.
	jitter time.Duration
	rng    *rand.Rand
}

type agent struct {
	place.Agent
	free        place.Resources // neither used nor offered
	ports       map[int]bool    // ports in use
	offersPorts bool            // whether a current offer has the other ports
	until       time.Time       // no offers before this time
	isIdle      bool            // whether it is in cluster.idle
	dead        bool
}

type offer struct {
	of        *agent
	resources place.Resources
	hasPorts  bool
}

// addFree adds resources to the free ones (sign 1), or subtracts them (sign -1).
func (a *agent) addFree(r place.Resources, sign int) {
	a.free.CPU = math.Round(1000*(a.free.CPU+float64(sign)*r.CPU)) / 1000 // like Mesos, calculate in thousandths
	a.free.RAM += task.Size(sign) * r.RAM
	a.free.Disk += task.Size(sign) * r.Disk
	a.free.GPU += sign * r.GPU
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
	fsm.Reported
}

func newCluster(size int, now time.Time) *cluster {
	c := &cluster{byID: map[string]*agent{}, offers: map[string]*offer{}, tasks: map[string]*liveTask{}, nextAllocation: now}
	c.rng = rand.New(rand.NewPCG(1, 1))
	for i := range size {
		a := &agent{Agent: agentOf(i), free: agentResources, ports: map[int]bool{}}
		c.agents = append(c.agents, a)
		c.byID[a.ID] = a
		c.offerFrom(a, now)
	}
	return c
}

// offerFrom makes the master offer the free resources of an agent from the given time on.
func (c *cluster) offerFrom(a *agent, at time.Time) {
	a.until = at
	if !a.isIdle {
		a.isIdle = true
		c.idle = append(c.idle, a)
	}
}

func (c *cluster) randomDelay(limit time.Duration) time.Duration {
	return time.Duration(c.rng.Float64() * float64(limit))
}

// dueEvents returns the offers and reports up to now.
func (c *cluster) dueEvents(now time.Time) (offers []place.Offer, reports []fsm.Reported) {
	for len(c.reports) > 0 && !c.reports[0].at.After(now) {
		r := heap.Pop(&c.reports).(futureReport).Reported
		if c.tasks[r.Task] == nil && !r.HostFault { // it was killed or lost first
			continue
		}
		if r.Status == fsm.TaskFinished || r.Status == fsm.TaskKilled {
			c.release(now, r.Task)
		}
		reports = append(reports, r)
	}
	if c.nextAllocation.After(now) || c.suppressed {
		return nil, reports
	}
	c.nextAllocation = now.Add(allocationInterval)
	left := c.idle[:0]
	for _, a := range c.idle {
		switch {
		case a.dead:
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
	o := place.Offer{ID: fmt.Sprintf("offer-%d", c.offerCount), Role: "*", Agent: a.Agent, Resources: a.free}
	c.offers[o.ID] = &offer{of: a, resources: a.free, hasPorts: !a.offersPorts}
	a.free = place.Resources{}
	a.isIdle = false
	if a.offersPorts {
		return o
	}
	a.offersPorts = true
	o.Ports = a.freePorts()
	return o
}

// freePorts returns the ports that no task uses.
func (a *agent) freePorts() (ranges []place.Range) {
	from := firstPort
	for port := firstPort; port <= lastPort+1; port++ {
		if port > lastPort || a.ports[port] {
			if from < port {
				ranges = append(ranges, place.Range{First: from, Last: port - 1})
			}
			from = port + 1
		}
	}
	return ranges
}

// inventory returns the size and the unused resources of each agent, including those that are offered.
func (c *cluster) inventory() place.Inventory {
	offered := map[*agent]place.Resources{}
	for _, o := range c.offers {
		offered[o.of] = offered[o.of].Plus(o.resources)
	}
	var inventory place.Inventory
	for _, a := range c.agents {
		if a.dead {
			continue
		}
		inventory.Agents = append(inventory.Agents, place.Supply{
			Agent:     a.Agent,
			Size:      agentResources,
			Ports:     []place.Range{{First: firstPort, Last: lastPort}},
			Free:      a.free.Plus(offered[a]),
			FreePorts: a.freePorts(),
		})
	}
	return inventory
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
func (c *cluster) launch(now time.Time, l leader.Launch) error {
	a := c.byID[l.Agent]
	for _, id := range l.Offers {
		if o := c.offers[id]; o == nil || o.of != a {
			return fmt.Errorf("%d tasks were launched on offer %s, which is not from %s", len(l.Tasks), id, l.Agent)
		}
		c.returnOffer(id, time.Time{})
	}
	for _, t := range l.Tasks {
		if err := c.start(t, a); err != nil {
			return err
		}
		launched := now.Add(c.randomDelay(c.jitter))
		c.scheduleReport(launched.Add(starts), fsm.Reported{Task: t.Task.ID, Agent: a.ID, Status: fsm.TaskStarting})
		c.scheduleReport(launched.Add(runs), fsm.Reported{Task: t.Task.ID, Agent: a.ID, Status: fsm.TaskRunning})
		if !t.Config.Job.Service {
			exits := launched.Add(runs + c.randomDelay(2*meanBatchTime))
			c.scheduleReport(exits, fsm.Reported{Task: t.Task.ID, Agent: a.ID, Status: fsm.TaskFinished})
		}
	}
	return nil
}

func (c *cluster) start(t leader.Launched, on *agent) error {
	r, overhead := t.Config.Job.Task.Limits(), place.DefaultOverhead
	is := &liveTask{on, place.Resources{CPU: r.CPU + overhead.CPU, RAM: r.RAM + overhead.RAM, Disk: r.Disk + overhead.Disk, GPU: r.GPU}, t.Task.Ports}
	c.tasks[t.Task.ID] = is
	for name, port := range is.ports {
		if port < firstPort || port > lastPort || on.ports[port] {
			return fmt.Errorf("%s wants the port %s=%d of %s, which is not free", t.Task.ID, name, port, on.ID)
		}
		on.ports[port] = true
	}
	on.addFree(is.resources, -1)
	if !on.free.Covers(place.Resources{}) {
		return fmt.Errorf("%s does not fit on %s: remaining resources would be %+v", t.Task.ID, on.ID, on.free)
	}
	return nil
}

// kill kills a task.
func (c *cluster) kill(now time.Time, id string) {
	if t := c.tasks[id]; t != nil {
		c.scheduleReport(now.Add(c.randomDelay(c.jitter)), fsm.Reported{Task: id, Agent: t.on.ID, Status: fsm.TaskKilled})
	}
}

// release frees the resources of a task that has exited.
func (c *cluster) release(now time.Time, id string) {
	t := c.tasks[id]
	delete(c.tasks, id)
	t.on.addFree(t.resources, 1)
	for _, port := range t.ports {
		delete(t.on.ports, port)
	}
	c.offerFrom(t.on, now) // a filter does not apply to a larger offer
}

// reconcile reports the state of a task.
func (c *cluster) reconcile(now time.Time, id string) {
	if t := c.tasks[id]; t != nil {
		c.scheduleReport(now, fsm.Reported{Task: id, Agent: t.on.ID, Status: fsm.TaskRunning})
	} else {
		c.scheduleReport(now, fsm.Reported{Task: id, Status: fsm.TaskLost, HostFault: true, Reason: "REASON_RECONCILIATION"})
	}
}

// returnOffer takes an offer back and does not repeat it until the given time.
func (c *cluster) returnOffer(id string, until time.Time) {
	o := c.offers[id]
	if o == nil {
		return
	}
	delete(c.offers, id)
	a := o.of
	if a.free != (place.Resources{}) { // the next offer is larger, so the filter does not apply
		until = time.Time{}
	}
	a.addFree(o.resources, 1)
	if o.hasPorts {
		a.offersPorts = false
	}
	c.offerFrom(a, until)
}

// revive makes all offers again, including declined ones.
func (c *cluster) revive(now time.Time) {
	c.suppressed, c.nextAllocation = false, now
	for _, a := range c.idle {
		a.until = time.Time{}
	}
}

func (c *cluster) scheduleReport(at time.Time, r fsm.Reported) {
	c.offerCount++
	heap.Push(&c.reports, futureReport{at, c.offerCount, r})
}

// lose removes agents: their offers are rescinded, and their tasks are unreachable.
func (c *cluster) lose(now time.Time, agents int) (rescinded []string, tasks int) {
	for _, a := range c.agents[:agents] {
		a.dead = true
	}
	for _, id := range slices.Sorted(maps.Keys(c.offers)) {
		if c.offers[id].of.dead {
			rescinded = append(rescinded, id)
			delete(c.offers, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.tasks)) {
		if on := c.tasks[id].on; on.dead {
			tasks++
			delete(c.tasks, id)
			c.scheduleReport(now, fsm.Reported{Task: id, Agent: on.ID, Status: fsm.TaskPartitioned, Reason: "REASON_AGENT_REMOVED", HostFault: true})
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
