package core

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
)

// drained returns the event of a transcript's command drain.
func (h *harness) drained(hosts string, words []string) *Drained {
	timeout, err := task.ParseDuration(option(words, "timeout", "2h"))
	must(err)
	d := &Drained{Hosts: strings.Split(hosts, ","), Timeout: timeout, DefaultTimeout: option(words, "timeout", "") == ""}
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
func (h *harness) held(key Key) {
	held := cmp.Or(h.l, h.pacer).Held(h.now, key)
	for _, t := range h.s.tasksByAge() {
		if reason := held[t.ID].Message; reason != "" {
			fmt.Fprintf(&h.out, "#%d: %s\n", t.Number, reason)
		}
	}
}

// slaOf returns the sla_policy of a job in a transcript: count=2, percentage=50, healthy=1m, coordinator.
func slaOf(words []string) *task.SLAPolicy {
	p := task.SLAPolicy{Count: parseInt(option(words, "count", "0")), Percentage: float64(parseInt(option(words, "percentage", "0")))}
	if slices.Contains(words, "coordinator") {
		p.Coordinator = "http://ops/may-go"
	}
	healthy, err := task.ParseDuration(option(words, "healthy", "0"))
	must(err)
	if p.Duration = healthy; p == (task.SLAPolicy{}) {
		return nil
	}
	return &p
}

// maintain drains or activates a random host.
func (w *world) maintain() {
	host := pick(w, "agent", agents)
	if w.draw("by Mesos", 4) == 0 {
		w.l.Announce(Maintenance{Agent: host, Begin: w.now.Add(pick(w, "begin", []time.Duration{0, 5 * time.Minute, time.Hour})), Length: pick(w, "length", []time.Duration{0, time.Hour})})
		return
	}
	if w.s.Drains[host] != nil && w.draw("again", 2) == 0 {
		w.apply(Event{Activated: &Activated{Hosts: []string{host}}})
		return
	}
	d := &Drained{Hosts: []string{host}, Timeout: task.Duration(pick(w, "timeout", []time.Duration{0, 10 * time.Minute, time.Hour}))}
	if w.draw("until", 3) == 0 {
		d.Until = w.now.Add(30 * time.Minute)
	}
	w.apply(Event{Drained: d})
}

// sla returns a random sla_policy.
func (w *world) sla() *task.SLAPolicy {
	return pick(w, "sla", []*task.SLAPolicy{nil, {Count: 1}, {Count: 3}, {Percentage: 50}, {Percentage: 100, Duration: task.Duration(time.Minute)}, {Coordinator: "http://ops/may-go"}})
}

// coordinate responds at random to a coordinator request of the leader.
func (w *world) coordinate() bool {
	if len(w.coordinatorRequests) == 0 {
		return false
	}
	q := w.coordinatorRequests[0]
	if w.coordinatorRequests = w.coordinatorRequests[1:]; q.Config.Job.SLA == nil || q.Config.Job.SLA.Coordinator == "" {
		w.Fatalf("the permission request for %s has no coordinator", q.Task.ID)
	}
	w.l.HandleCoordinatorResponse(w.now, q, pick(w, "answer", []string{"", "", "no"}))
	return true
}

// checkDrains checks that no task is moved before the deadline if that would violate its job's
// sla_policy.
func (w *world) checkDrains(before *State, e *Event) {
	if e.Preempted != nil {
		for _, id := range e.Preempted.Victims {
			if job := before.Jobs[before.Tasks[id].Job]; job.policyConfig().Job.SLA != nil {
				w.serving(before, before.Tasks[id])
			}
		}
	}
	if e.Moved == nil || !w.s.Now.Before(before.Drains[before.Tasks[e.Moved.Task].Host].Deadline) {
		return
	}
	t := before.Tasks[e.Moved.Task]
	if !before.Jobs[t.Job].runsEverywhere() {
		w.serving(before, t)
		w.checkDrainCount(before, t)
		return
	}
	for id, other := range before.Tasks {
		if other.Host == t.Host && other.Status.Active() && !before.Jobs[other.Job].runsEverywhere() {
			w.Fatalf("%s of a job with instances: all was drained from %s before %s", t.ID, t.Host, id)
		}
	}
}

// checkSLAAwareUpdates checks that updates with sla_aware keep the policy of their job.
func (w *world) checkSLAAwareUpdates(before *State, o Outcome) {
	for _, t := range o.Tasks {
		prev, job := before.Tasks[t.ID], w.s.Jobs[t.Job]
		if prev != nil && prev.KillReason == "" && strings.HasPrefix(t.KillReason, "updated to") && endedRunning(t) && before.Instances[t.Slot()] != nil &&
			job.Update != nil && job.updateConfig().SLAAware && !job.updateConfig().Overlap {
			w.serving(before, prev)
		}
	}
}

// serving checks that, after a task of a service was stopped, enough instances have been ready for
// as long as its policy requires. New instances do not count.
func (w *world) serving(before *State, t *Task) {
	job := w.s.Jobs[t.Job]
	old, config := before.Jobs[t.Job], &job.policyConfig().Job
	if !config.Service || !t.Ready() || before.Instances[t.Slot()].Task != t.ID {
		return
	}
	if old.Update != nil && old.sla() != job.sla() { // the update has ended or turned in this event, before or after that
		return
	}
	unaware := old.Update != nil && !old.updateConfig().SLAAware // its timer may take down more after the same event
	wanted, serving, long := 0, 0, time.Duration(job.sla().Duration)
	for i := range job.Size {
		slot := Slot{job.Key, i}
		if prev := before.Instances[slot]; prev == nil || prev.Wanted != Runs || w.s.Instances[slot].Wanted != Runs {
			continue
		}
		id := before.Instances[slot].Task
		if is := w.s.Tasks[id]; is != nil && job.runsEverywhere() && before.Tasks[id].KillReason == "" && strings.HasPrefix(is.KillReason, "drained") {
			continue // it has gone with its machine in this event, so the update begins it as a new one
		}
		wanted++
		for _, other := range w.s.ActiveTasksOf(slot) {
			if prev := before.Tasks[other.ID]; prev != nil && unaware && strings.Contains(other.KillReason, "update") {
				other = prev
			}
			restored := job.Update != nil && job.Update.IsRollingBack() && other.Health != nil && other.Health.Failures > 0 && w.s.meetsWatchCondition(other)
			if restored || other.Ready() && w.s.Now.Sub(other.Since()) >= long {
				serving++
				break
			}
		}
	}
	needed := (wanted*95 + 99) / 100
	if p := config.SLA; p != nil {
		needed = max(p.Count, (wanted*int(p.Percentage)+99)/100)
	}
	if serving < min(needed, wanted-1) {
		w.Fatalf("%s was stopped with %d of %d instances of %s available, want at least %d", t.ID, serving, wanted, job.Key, needed)
	}
}

// endDrains waits for the deadline of each drain, and activates the host.
func (w *world) endDrains() {
	if len(w.s.Drains) == 0 {
		return
	}
	last := w.now
	for _, d := range w.s.Drains {
		if d.Deadline.After(last) {
			last = d.Deadline
		}
	}
	for end := last.Add(20 * time.Minute); len(w.s.Drains) > 0 && w.now.Before(end); w.now = w.now.Add(5 * time.Minute) {
		w.runUntilIdle()
	}
	w.runUntilIdle()
	if len(w.s.drainingTasks) > 0 {
		w.Fatalf("tasks remain on drained hosts: %v", w.s.drainingTasks)
	}
	for host := range w.s.Copy().Drains {
		w.apply(Event{Activated: &Activated{Hosts: []string{host}}})
	}
}

// A maintenance that the master announces does not end that of a user, who may still work there.
func TestAnnouncedAfterUser(t *testing.T) {
	s := State{Format: Format}
	s.Apply(Event{At: testStart, By: "ada", Drained: &Drained{Hosts: []string{"h1"}, Timeout: task.Duration(time.Hour)}})
	before := *s.Drains["h1"]
	s.Apply(Event{At: testStart.Add(time.Minute), Drained: &Drained{Hosts: []string{"h1"}, Until: testStart.Add(time.Hour), Announced: true}})
	if after := *s.Drains["h1"]; after != before {
		t.Errorf("%+v became %+v", before, after)
	}
}
