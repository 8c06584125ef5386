package leader

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// drained returns the event of a transcript's command drain.
func (h *harness) drained(hosts string, words []string) *fsm.Drained {
	timeout, err := task.ParseDuration(option(words, "timeout", "2h"))
	must(err)
	d := &fsm.Drained{Hosts: strings.Split(hosts, ","), Timeout: timeout, DefaultTimeout: option(words, "timeout", "") == ""}
	if text := option(words, "for", ""); text != "" {
		span, err := time.ParseDuration(text)
		must(err)
		d.Until = h.now.Add(span)
	}
	return d
}

// announce has the master announce the maintenance of an agent.
func (h *harness) announce(agent string, words []string) {
	begin, err := time.ParseDuration(option(words, "begin", "0s"))
	must(err)
	length, err := time.ParseDuration(option(words, "for", "0s"))
	must(err)
	m := Maintenance{Offer: option(words, "offer", ""), Agent: agent, Begin: h.now.Add(begin), Length: length}
	if m.Offer == "" {
		h.l.Announce(m)
	} else if h.l.InverseOffer(h.now, m) {
		fmt.Fprintf(&h.out, "accept %s\n", m.Offer)
	}
}

// coordinatorResponse delivers a coordinator's response to the oldest request.
func (h *harness) coordinatorResponse(reason string) {
	cmp.Or(h.l, h.pacer).HandleCoordinatorResponse(h.now, h.coordinatorRequests[0], reason)
	h.coordinatorRequests = h.coordinatorRequests[1:]
}

// held prints what tasks of a job wait for that are to be replaced.
func (h *harness) held(key fsm.Key) {
	held := cmp.Or(h.l, h.pacer).WaitCauses(h.now, key)
	for _, t := range h.s.TasksByAge() {
		if reason := held[t.ID].Message; reason != "" {
			fmt.Fprintf(&h.out, "#%d: %s\n", t.Number, reason)
		}
	}
}

// slaOf returns the sla_policy of a job in a transcript: count=2, percentage=50, duration=1m, coordinator.
func slaOf(words []string) *task.SLAPolicy {
	p := task.SLAPolicy{Count: parseInt(option(words, "count", "0")), Percentage: float64(parseInt(option(words, "percentage", "0")))}
	if slices.Contains(words, "coordinator") {
		p.Coordinator = "http://ops/may-go"
	}
	healthy, err := task.ParseDuration(option(words, "duration", "0"))
	must(err)
	if p.Duration = healthy; p == (task.SLAPolicy{}) {
		return nil
	}
	return &p
}

// A maintenance that the master announces does not end that of a user, who may still work there.
func TestAnnouncedAfterUser(t *testing.T) {
	s := fsm.State{Format: fsm.Format}
	s.Apply(fsm.Event{At: testStart, By: "ada", Drained: &fsm.Drained{Hosts: []string{"h1"}, Timeout: task.Duration(time.Hour)}})
	before := *s.Drains["h1"]
	s.Apply(fsm.Event{At: testStart.Add(time.Minute), Drained: &fsm.Drained{Hosts: []string{"h1"}, Until: testStart.Add(time.Hour), Announced: true}})
	if after := *s.Drains["h1"]; after != before {
		t.Errorf("%+v became %+v", before, after)
	}
}
