package core

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// Maintenance is an inverse offer: the master announces that an agent will be away.
type Maintenance struct {
	Offer  string // its id
	Agent  string
	Begin  time.Time
	Length time.Duration // 0: unknown
}

// leaveBefore is how long before an announced maintenance tasks begin to leave. From then on
// place.OfferPool uses no offer of the agent.
const leaveBefore = 6 * time.Minute

// agentDraining is Mesos' reason for the end of tasks whose agent an operator drains at the
// master (DRAIN_AGENT). Mesos ends all of them at once.
const agentDraining = "REASON_AGENT_DRAINING"

// maintenance is what the master has announced in this session.
type maintenance struct {
	announced map[string]Maintenance // by agent, until tasks begin to leave
	usable    []string               // machines whose announced maintenance is over
	accepted  map[string]Maintenance // by agent, the newest inverse offer
	expected  map[string]time.Time   // by agent, until when the master repeats it if it still holds
}

// repeatedWithin is how long the master may take to repeat an inverse offer. It allocates every
// second by default. If it is later, the maintenance is announced anew.
const repeatedWithin = 10 * time.Second

// Announce notes the maintenance of an agent.
func (l *Leader) Announce(m Maintenance) {
	if l.pool != nil {
		l.announced[m.Agent] = m
	}
}

// InverseOffer announces a maintenance, and reports whether to accept the offer. The master tells of
// a cancellation only by rescinding an inverse offer that has no answer. So the first one is
// accepted, and its repetition is held.
func (l *Leader) InverseOffer(now time.Time, m Maintenance) (accept bool) {
	if l.pool == nil {
		return false
	}
	l.Announce(m)
	old, known := l.accepted[m.Agent]
	l.accepted[m.Agent] = m
	if known && old.Begin.Equal(m.Begin) && old.Length == m.Length {
		delete(l.expected, m.Agent)
		return false
	}
	l.expected[m.Agent] = now.Add(repeatedWithin)
	return true
}

// RescindInverse notes that the master has taken back an inverse offer. It does so also when
// the offer is too old, or the maintenance has changed; then another one follows.
func (l *Leader) RescindInverse(now time.Time, offer string) {
	for id, m := range l.accepted {
		if m.Offer == offer {
			delete(l.announced, id)
			delete(l.accepted, id)
			l.expected[id] = now.Add(repeatedWithin)
		}
	}
}

// noteCancelled ends each maintenance whose inverse offer was not repeated. The master makes none
// for an agent without tasks of ours: there an offer has to tell.
func (l *Leader) noteCancelled(now time.Time, d *Decision) {
	for _, id := range slices.Sorted(maps.Keys(l.expected)) {
		if now.Before(l.expected[id]) {
			d.wake(l.expected[id])
			continue
		}
		delete(l.expected, id)
		delete(l.announced, id)
		switch drain := l.drainAhead(now, id); {
		case drain == nil:
		case l.s.staying[drain.Host] > 0:
			l.usable = append(l.usable, drain.Host)
		default:
			l.requestOffers(now, d)
		}
	}
}

// drainAhead returns the drain of an agent for an announced maintenance that has not begun; nil if
// there is none.
func (l *Leader) drainAhead(now time.Time, agent string) *Drain {
	if a := l.s.Agents[agent]; a != nil {
		if d := l.s.Drains[a.Host]; d != nil && d.Announced && now.Before(d.Deadline) {
			return d
		}
	}
	return nil
}

// NoteEnd notes the maintenance of an agent if that is why Mesos has ended a task.
func (l *Leader) NoteEnd(now time.Time, r Reported) {
	if r.Reason == agentDraining {
		l.Announce(Maintenance{Agent: r.Agent, Begin: now})
	}
}

// noteUse notes that an agent is offered without maintenance: that is over, or was cancelled.
func (l *Leader) noteUse(o *place.Offer) {
	if !o.Unavailable.IsZero() {
		return
	}
	delete(l.announced, o.Agent.ID)
	if d := l.s.Drains[o.Agent.Host]; d != nil && d.Announced {
		l.usable = append(l.usable, d.Host)
	}
}

// prepare drains machines before their announced maintenance, and ends that afterwards.
func (l *Leader) prepare(now time.Time, d *Decision) {
	l.noteCancelled(now, d)
	for _, host := range l.usable {
		if drain := l.s.Drains[host]; drain != nil && drain.Announced {
			d.Maintain = append(d.Maintain, Event{At: now, Activated: &Activated{Hosts: []string{host}}})
		}
	}
	l.usable = nil
	for _, id := range slices.Sorted(maps.Keys(l.announced)) {
		m, agent := l.announced[id], l.s.Agents[id]
		if agent == nil { // no task of ours is there
			continue
		}
		if begin := m.Begin.Add(-leaveBefore); now.Before(begin) {
			if l.drainAhead(now, id) != nil { // it was postponed
				d.Maintain = append(d.Maintain, Event{At: now, Activated: &Activated{Hosts: []string{agent.Host}}})
			}
			d.wake(begin)
			continue
		}
		delete(l.announced, id)
		event := Drained{Hosts: []string{agent.Host}, Timeout: task.Duration(max(0, m.Begin.Sub(now))), Reason: "maintenance at the Mesos master", Announced: true}
		if m.Length > 0 {
			event.Until = m.Begin.Add(m.Length).UTC()
		}
		if l.s.Drains[agent.Host] == nil && (m.Length == 0 || event.Until.After(now)) {
			d.Maintain = append(d.Maintain, Event{At: now, Drained: &event})
		}
	}
}
