package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// Operators can also schedule maintenance at the Mesos master, which then sends inverse offers for
// the agents concerned. The leader turns those into drains with Drain.Announced, so that tasks move
// before Mesos kills them. No message of the master says unambiguously that a maintenance is over
// or was canceled. The leader infers that from an ordinary offer without unavailability, or from an
// inverse offer that is not repeated.

// Maintenance is an inverse offer: the master announces that an agent will be unavailable.
type Maintenance struct {
	Offer  string // offer ID
	Agent  string
	Begin  time.Time
	Length time.Duration // 0: unknown
}

// maintenanceLeadTime is how long before an announced maintenance the drain starts. From then
// on, place.OfferPool does not use the agent's offers.
const maintenanceLeadTime = 6 * time.Minute

// agentDraining is the Mesos reason for tasks killed by the operator call DRAIN_AGENT. Mesos
// kills all of an agent's tasks at once.
const agentDraining = "REASON_AGENT_DRAINING"

// maintenance holds the inverse offers of the current session.
type maintenance struct {
	announced map[string]Maintenance // by agent, until its drain starts
	usable    []string               // hosts whose announced maintenance has ended
	accepted  map[string]Maintenance // by agent, the newest inverse offer
	expected  map[string]time.Time   // by agent, the deadline for the master to repeat its inverse offer
}

// newMaintenance returns the state of a new session, in which the master repeats its inverse offers.
func newMaintenance() maintenance {
	return maintenance{
		announced: map[string]Maintenance{},
		accepted:  map[string]Maintenance{},
		expected:  map[string]time.Time{},
	}
}

// inverseOfferTimeout is how long the master may take to repeat an inverse offer. It allocates
// every second by default. A later offer counts as a new announcement.
const inverseOfferTimeout = 10 * time.Second

// Announce records the upcoming maintenance of an agent.
func (l *Leader) Announce(m Maintenance) {
	if l.pool != nil {
		l.maintenance.announced[m.Agent] = m
	}
}

// InverseOffer records a maintenance and reports whether to accept the offer. The master
// signals a cancellation only by rescinding an outstanding inverse offer, so the first offer is
// accepted and its repetition is held.
func (l *Leader) InverseOffer(now time.Time, m Maintenance) (accept bool) {
	if l.pool == nil {
		return false
	}
	l.Announce(m)
	old, known := l.maintenance.accepted[m.Agent]
	l.maintenance.accepted[m.Agent] = m
	if known && old.Begin.Equal(m.Begin) && old.Length == m.Length {
		delete(l.maintenance.expected, m.Agent)
		return false
	}
	l.maintenance.expected[m.Agent] = now.Add(inverseOfferTimeout)
	return true
}

// RescindInverse handles a rescinded inverse offer. The master also rescinds an offer that has
// timed out or whose maintenance has changed; a new offer then follows.
func (l *Leader) RescindInverse(now time.Time, offer string) {
	for id, m := range l.maintenance.accepted {
		if m.Offer == offer {
			delete(l.maintenance.announced, id)
			delete(l.maintenance.accepted, id)
			l.maintenance.expected[id] = now.Add(inverseOfferTimeout)
		}
	}
}

// detectCanceledMaintenance ends each maintenance whose inverse offer was not repeated. The
// master sends none for an agent without Dewar tasks, so there a regular offer must confirm the
// cancellation.
func (l *Leader) detectCanceledMaintenance(now time.Time, d *Decision) {
	for _, id := range slices.Sorted(maps.Keys(l.maintenance.expected)) {
		if now.Before(l.maintenance.expected[id]) {
			d.wakeAt(l.maintenance.expected[id])
			continue
		}
		delete(l.maintenance.expected, id)
		delete(l.maintenance.announced, id)
		switch drain := l.upcomingDrain(now, id); {
		case drain == nil:
		case l.state.IsDraining(drain.Host):
			l.maintenance.usable = append(l.maintenance.usable, drain.Host)
		default:
			l.requestOffers(now, d)
		}
	}
}

// upcomingDrain returns the drain of an agent for an announced maintenance that has not begun; nil if
// there is none.
func (l *Leader) upcomingDrain(now time.Time, agent string) *fsm.Drain {
	if a := l.state.Agents[agent]; a != nil {
		if d := l.state.Drains[a.Host]; d != nil && d.Announced && now.Before(d.Deadline) {
			return d
		}
	}
	return nil
}

// detectAgentDrain records an agent's maintenance if Mesos killed a task because of it.
func (l *Leader) detectAgentDrain(now time.Time, r fsm.Reported) {
	if r.Reason == agentDraining {
		l.Announce(Maintenance{Agent: r.Agent, Begin: now})
	}
}

// recordAvailable handles an offer without unavailability, which means that the agent's
// maintenance has ended or was canceled.
func (l *Leader) recordAvailable(o *place.Offer) {
	if !o.Unavailable.IsZero() {
		return
	}
	delete(l.maintenance.announced, o.Agent.ID)
	if d := l.state.Drains[o.Agent.Host]; d != nil && d.Announced {
		l.maintenance.usable = append(l.maintenance.usable, d.Host)
	}
}

// planMaintenance drains hosts before their announced maintenance and reactivates them
// afterward.
func (l *Leader) planMaintenance(now time.Time, d *Decision) {
	l.detectCanceledMaintenance(now, d)
	for _, host := range l.maintenance.usable {
		if drain := l.state.Drains[host]; drain != nil && drain.Announced {
			d.Maintain = append(d.Maintain, fsm.Event{At: now, Activated: &fsm.Activated{Hosts: []string{host}}})
		}
	}
	l.maintenance.usable = nil
	batches := drainBatches{}
	for _, id := range slices.Sorted(maps.Keys(l.maintenance.announced)) {
		m, agent := l.maintenance.announced[id], l.state.Agents[id]
		if agent == nil { // the agent has no Dewar tasks
			continue
		}
		if begin := m.Begin.Add(-maintenanceLeadTime); now.Before(begin) {
			if l.upcomingDrain(now, id) != nil { // it was postponed
				d.Maintain = append(d.Maintain, fsm.Event{At: now, Activated: &fsm.Activated{Hosts: []string{agent.Host}}})
			}
			d.wakeAt(begin)
			continue
		}
		delete(l.maintenance.announced, id)
		event := fsm.Drained{Hosts: []string{agent.Host}, Timeout: task.Duration(max(0, m.Begin.Sub(now))), Reason: "maintenance at the Mesos master", Announced: true}
		if m.Length > 0 {
			event.Until = m.Begin.Add(m.Length).UTC()
		}
		if l.state.Drains[agent.Host] == nil && (m.Length == 0 || event.Until.After(now)) {
			batches.add(now, &event, d)
		}
	}
}

// drainBatches holds the Drained events of one decision by maintenance window. Hosts share an
// event, because applying one scans all tasks.
type drainBatches map[drainWindow]*fsm.Drained

type drainWindow struct {
	timeout task.Duration
	until   time.Time
}

// add adds the hosts of event to an event of d that has the same window, or else adds event to d.
func (b drainBatches) add(now time.Time, event *fsm.Drained, d *Decision) {
	window := drainWindow{event.Timeout, event.Until}
	if batch := b[window]; batch != nil && len(batch.Hosts) < maxHostsPerEvent {
		batch.Hosts = append(batch.Hosts, event.Hosts...)
		return
	}
	b[window] = event
	d.Maintain = append(d.Maintain, fsm.Event{At: now, Drained: event})
}
