package leader

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/test/support/capacity"
)

// decide carries out a Decision as the scheduler's loop does, and writes it to the
// transcript.
func (h *harness) decide() {
	if !h.restored { // most transcripts report tasks without assigning them
		h.l.unassigned = nil
	}
	d := h.l.Decide(h.now)
	h.sendInventory(h.l, &d)
	for _, e := range d.Maintain {
		if e.Activated != nil {
			fmt.Fprintf(&h.out, "activate %s\n", e.Activated.Hosts[0])
		}
		h.apply(e)
	}
	h.decided = append(h.decided, d.Events...)
	var outcomes []fsm.Outcome
	for _, e := range d.Events {
		outcomes = append(outcomes, h.apply(e))
	}
	if d.Revive {
		h.out.WriteString("revive\n")
	}
	for _, l := range d.Launches {
		l = l.Granted(outcomes)
		var tasks []string
		for _, t := range l.Tasks {
			tasks = append(tasks, fmt.Sprintf("#%d", t.Task.Number))
		}
		fmt.Fprintf(&h.out, "launch %s on %s with %s\n", strings.Join(tasks, " "), l.Agent, strings.Join(l.Offers, " "))
	}
	if d.Suppress {
		h.out.WriteString("suppress\n")
	}
	for _, r := range d.Declines {
		fmt.Fprintf(&h.out, "decline %s for %s\n", r.Offer, r.Filter)
	}
	for _, k := range d.Kills {
		fmt.Fprintf(&h.out, "kill %s on %s%s\n", h.replaceTaskIDs(k.Task), k.Agent, [...]string{"", ", promptly", ", now"}[k.Urgency])
	}
	h.printReplies(d.Replies)
	h.printCoordinatorRequests(d.CoordinatorRequests)
	if r := d.Reconcile; r != nil {
		fmt.Fprintf(&h.out, "reconcile %d tasks%s\n", len(r.Tasks), cond(r.All, ", and all others", ""))
		for _, t := range r.Tasks {
			if h.s.Tasks[t.ID].Unconfirmed {
				fmt.Fprintf(&h.out, "the master confirms #%d\n", t.Number)
				h.apply(fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskRunning}})
				delete(h.l.reconciler.unreported, t.ID)
			}
		}
	}
	if delay := d.Wake.Sub(h.now); !d.Wake.IsZero() && delay < 2*time.Minute { // later times are random
		fmt.Fprintf(&h.out, "wake in %s\n", delay.Round(time.Second))
	}
}

// pace applies what a leader decides about paced updates and restarts, so that transcripts about
// their rules need neither lead nor decide.
func (h *harness) pace() {
	if h.s.Format < fsm.PacedFormat || h.l != nil && h.l.pool == nil {
		return
	}
	if h.l == nil && h.pacer == nil {
		h.pacer = New(&h.s, place.Config{Seed: 1})
		h.pacer.Subscribed(h.now)
		h.pacer.caughtUp = time.Time{}
	}
	for {
		h.respond()
		d := Decision{stops: &stopRule{state: &h.s, now: h.now}}
		cmp.Or(h.l, h.pacer).advanceRollouts(h.now, &d)
		h.printCoordinatorRequests(d.CoordinatorRequests)
		cmp.Or(h.l, h.pacer).sendInventoryRequest(h.now, &d)
		h.sendInventory(cmp.Or(h.l, h.pacer), &d)
		if len(d.Events)+len(cmp.Or(h.l, h.pacer).reportRequests) == 0 && !d.ReadInventory {
			return
		}
		for _, e := range d.Events {
			if o := h.apply(e); o.Rejection != nil {
				panic(o.Rejection)
			}
		}
	}
}

// sendInventory responds to a Decision that requests the master's inventory. The simulation in test/cluster has
// the agents that lack capacity.
func (h *harness) sendInventory(l *Leader, d *Decision) {
	if d.ReadInventory {
		l.HandleInventory(h.now, h.now, capacity.Unlimited(&h.s), nil)
	}
}

// respond lets the executors respond to the leader's requests for a report. The simulation in
// test/cluster has the executors that stay silent.
func (h *harness) respond() {
	l := cmp.Or(h.l, h.pacer)
	for _, id := range slices.Sorted(maps.Keys(l.reportRequests)) {
		t := h.s.Tasks[id]
		r := fsm.Reported{Task: id, Status: fsm.TaskRunning, Health: t.Health, NoHealth: t.Health == nil, NotApplied: t.NotApplied}
		l.recordResponse(h.now, r)
		if t.AwaitsReport {
			h.apply(fsm.Event{Reported: &r})
		}
	}
}

func (h *harness) printCoordinatorRequests(requests []CoordinatorRequest) {
	for _, q := range requests {
		fmt.Fprintf(&h.out, "ask %s whether #%d may be ended\n", q.Config.Job.SLA.Coordinator, q.Task.Number)
		h.coordinatorRequests = append(h.coordinatorRequests, q)
	}
}

// decoded returns the text of a message that has a code. Other messages stay as they are stored.
func decoded(stored string) string {
	text, _ := wording.Decode(stored)
	return cmp.Or(text, stored)
}

func (h *harness) printAgents() {
	for _, a := range h.l.KnownAgents() {
		fmt.Fprintf(&h.out, "%s on %s: %v CPUs%s\n", a.Offer.Agent.ID, a.Offer.Agent.Host, a.Offer.CPU, cond(a.Lost.IsZero(), "", ", lost"))
	}
}

func offerOf(id string, words []string) place.Offer {
	o := place.Offer{ID: id, Agent: place.Agent{ID: words[0], Host: "host-" + words[0], IP: "192.0.2.1"}, Ports: []place.Range{{First: 31000, Last: 31009}}}
	o.CPU, o.RAM, o.Disk = float64(parseInt(words[1])), 8<<30, 100<<30
	if rack := option(words, "rack", ""); rack != "" {
		o.Agent.Attributes = map[string][]string{"rack": {rack}}
	}
	return o
}
