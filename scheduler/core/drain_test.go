package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
)

// drained returns the event of a transcript's command drain.
func (g *stage) drained(hosts string, words []string) *Drained {
	timeout, err := task.ParseDuration(option(words, "timeout", "2h"))
	must(err)
	d := &Drained{Hosts: strings.Split(hosts, ","), Timeout: timeout, Usual: option(words, "timeout", "") == ""}
	if text := option(words, "for", ""); text != "" {
		span, err := time.ParseDuration(text)
		must(err)
		d.Until = g.now.Add(span)
	}
	return d
}

// announce has the master announce the maintenance of an agent.
func (g *stage) announce(agent string, words []string) {
	begin, err := time.ParseDuration(option(words, "begin", "0s"))
	must(err)
	length, err := time.ParseDuration(option(words, "for", "0s"))
	must(err)
	m := Maintenance{Offer: option(words, "offer", ""), Agent: agent, Begin: g.now.Add(begin), Length: length}
	if m.Offer == "" {
		g.l.Announce(m)
	} else if g.l.InverseOffer(g.now, m) {
		fmt.Fprintf(&g.out, "accept %s\n", m.Offer)
	}
}

// answer gives the answer of a coordinator to the oldest question.
func (g *stage) answer(why string) {
	g.l.Answer(g.now, g.questions[0], why)
	g.questions = g.questions[1:]
}

// held prints what tasks of a job wait for that are to be replaced.
func (g *stage) held(key Key) {
	held := g.l.Held(g.now, key)
	for _, t := range g.s.inOrder() {
		if why := held[t.ID]; why != "" {
			fmt.Fprintf(&g.out, "#%d: %s\n", t.Number, why)
		}
	}
}

// slaOf returns the sla_policy of a job in a transcript: count=2, percentage=50, healthy=1m, coordinator.
func slaOf(words []string) *task.SLAPolicy {
	p := task.SLAPolicy{Count: number(option(words, "count", "0")), Percentage: float64(number(option(words, "percentage", "0")))}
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

// maintain drains a random machine, or uses it again.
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

// coordinate answers a question of the leader at random.
func (w *world) coordinate() bool {
	if len(w.questions) == 0 {
		return false
	}
	q := w.questions[0]
	if w.questions = w.questions[1:]; q.Config.Job.SLA == nil || q.Config.Job.SLA.Coordinator == "" {
		w.Fatalf("the question about %s names no coordinator", q.Task.ID)
	}
	w.l.Answer(w.now, q, pick(w, "answer", []string{"", "", "no"}))
	return true
}

// drains checks that no task is moved before its time if then fewer instances serve than the
// policy of its job says.
func (w *world) drains(before *State, e *Event) {
	if e.Preempted != nil {
		for _, id := range e.Preempted.Victims {
			if job := before.Jobs[before.Tasks[id].Job]; job.policies().Job.SLA != nil {
				w.serving(before, before.Tasks[id])
			}
		}
	}
	if e.Moved == nil || !w.s.Now.Before(before.Drains[before.Tasks[e.Moved.Task].Host].Deadline) {
		return
	}
	t := before.Tasks[e.Moved.Task]
	if !before.Jobs[t.Job].everywhere() {
		w.serving(before, t)
		return
	}
	for id, other := range before.Tasks {
		if other.Host == t.Host && other.Status.Active() && !before.Jobs[other.Job].everywhere() {
			w.Fatalf("%s runs on every machine, and leaves %s before %s", t.ID, t.Host, id)
		}
	}
}

// awareUpdates checks that updates with sla_aware keep the policy of their job.
func (w *world) awareUpdates(before *State, o Outcome) {
	for _, t := range o.Tasks {
		was, job := before.Tasks[t.ID], w.s.Jobs[t.Job]
		if was != nil && was.Doomed == "" && strings.HasPrefix(t.Doomed, "updated to") && endedRunning(t) && before.Instances[t.Slot()] != nil &&
			job.Update != nil && job.settings().SLAAware && !job.settings().Overlap {
			w.serving(before, was)
		}
	}
}

// serving checks that enough instances of a service serve, and have for as long as its policy says,
// after one of its tasks was taken down. New instances do not count.
func (w *world) serving(before *State, t *Task) {
	job := w.s.Jobs[t.Job]
	old, config := before.Jobs[t.Job], &job.policies().Job
	if !config.Service || !t.Serves() || before.Instances[t.Slot()].Task != t.ID {
		return
	}
	if old.Update != nil && old.sla() != job.sla() { // the update has ended or turned in this event, before or after that
		return
	}
	unaware := old.Update != nil && !old.settings().SLAAware // its timer may take down more after the same event
	wanted, serving, long := 0, 0, time.Duration(job.sla().Duration)
	for i := range job.Size {
		slot := Slot{job.Key, i}
		if was := before.Instances[slot]; was == nil || was.Wanted != Runs || w.s.Instances[slot].Wanted != Runs {
			continue
		}
		id := before.Instances[slot].Task
		if is := w.s.Tasks[id]; is != nil && job.everywhere() && before.Tasks[id].Doomed == "" && strings.HasPrefix(is.Doomed, "drained") {
			continue // it has gone with its machine in this event, so the update begins it as a new one
		}
		wanted++
		for _, other := range w.s.active(slot) {
			if was := before.Tasks[other.ID]; was != nil && unaware && strings.Contains(other.Doomed, "update") {
				other = was
			}
			if other.Serves() && w.s.Now.Sub(other.Since()) >= long {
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
		w.Fatalf("%s was taken down, and %d of %d instances of %s serve: %d have to", t.ID, serving, wanted, job.Key, needed)
	}
}

// endDrains waits until each machine that is drained has to be empty, and uses it again.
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
		w.rest()
	}
	w.rest()
	if len(w.s.leaving) > 0 {
		w.Fatalf("tasks stay on machines that are drained: %v", w.s.leaving)
	}
	for host := range w.s.Copy().Drains {
		w.apply(Event{Activated: &Activated{Hosts: []string{host}}})
	}
}

// A maintenance that the master announces does not end that of a user, who may still work there.
func TestAnnouncedAfterUser(t *testing.T) {
	s := State{Format: Format}
	s.Apply(Event{At: morning, By: "ada", Drained: &Drained{Hosts: []string{"h1"}, Timeout: task.Duration(time.Hour)}})
	before := *s.Drains["h1"]
	s.Apply(Event{At: morning.Add(time.Minute), Drained: &Drained{Hosts: []string{"h1"}, Until: morning.Add(time.Hour), Announced: true}})
	if after := *s.Drains["h1"]; after != before {
		t.Errorf("%+v became %+v", before, after)
	}
}
