package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// A host that shuts down stops its tasks while its agent still makes offers. The replacements would
// be placed right there and be rejected, and an update would time out on instances that can only
// run on that host. An executor reports the shutdown, and the agent then goes through three stages:
//
//  1. Shutting down: the leader keeps its offers out of the pool, but does not decline them.
//  2. Disconnected: the master has rescinded those offers, which is the only prompt sign of that.
//  3. Back: the next offer ends the shutdown.
//
// Meanwhile, the start_timeout of tasks that need the host (awaitsHost) keeps starting over. A new
// session forgets all of this; at worst, an executor then rejects one more task.

const (
	shutdownExclusion = 5 * time.Minute  // an agent that stays connected is used again after this time
	maxRebootTime     = time.Hour        // how long updates and restarts wait for a host
	shutdownReportAge = 15 * time.Second // an older report may have been delivered after the reboot

	reasonShuttingDown = "the host is shutting down or rebooting"
)

// hostShutdown is what the leader knows about an agent whose host is shutting down.
type hostShutdown struct {
	host         string
	began        time.Time
	lastReport   time.Time
	offers       []place.Offer // withheld from the pool
	disconnected bool
}

// hostShutdowns holds the leader's state for hosts that shut down.
type hostShutdowns struct {
	agents   map[string]*hostShutdown // by agent ID
	returned map[string]time.Time     // when an agent recently reconnected, by ID

	// released has the IDs of the tasks whose wait for a host has just ended. The next Decision
	// restarts their start_timeout.
	released []string
}

// HostShuttingDown records that an executor has stopped or rejected its task because the host is
// shutting down. sent is the time of the status update, on the agent's clock.
func (l *Leader) HostShuttingDown(now time.Time, task string, sent time.Time) {
	t := l.state.Tasks[task]
	if l.pool == nil || t.ActiveAgent() == "" {
		return
	}
	if t.Ran.IsZero() { // a rejection must count even if the agent's clock is behind
		sent = timing.Later(sent, t.AssignedAt())
	}
	if sent.Before(l.subscribedAt) || sent.Before(l.shutdowns.returned[t.Agent]) || now.Sub(sent) > shutdownReportAge {
		return
	}
	if down := l.shutdowns.agents[t.Agent]; down != nil {
		down.lastReport = now
		return
	}
	down := &hostShutdown{host: t.Host, began: now, lastReport: now}
	for _, o := range l.pool.Offers() {
		if o.Agent.ID == t.Agent {
			down.offers = append(down.offers, o)
			l.pool.Rescind(o.ID)
		}
	}
	makemap.IfNil(&l.shutdowns.agents)
	l.shutdowns.agents[t.Agent] = down
	l.earmarks.agentChanged(t.Agent)
	if len(down.offers) == 0 { // request one, whether or not tasks are pending
		l.needOffers()
		l.survey.next = now
	}
}

// withholdOffer keeps an offer out of the pool if its host is shutting down, and reports whether it
// has. It ends the shutdown instead if the offer shows that the host is back, under either agent
// ID.
func (l *Leader) withholdOffer(now time.Time, o place.Offer) bool {
	for id, down := range l.shutdowns.agents {
		hasNewID := down.disconnected && down.host == o.Agent.Host && l.agents[o.Agent.ID].Offered.IsZero()
		switch {
		case id != o.Agent.ID && !hasNewID:
		// Without an offer to rescind, the disconnection was invisible, so a late offer counts as
		// the return.
		case down.disconnected, len(down.offers) == 0 && now.Sub(down.lastReport) > shutdownReportAge:
			l.endShutdown(now, id)
			makemap.IfNil(&l.shutdowns.returned)
			l.shutdowns.returned[id] = now
		default:
			down.offers = append(down.offers, o)
			return true
		}
	}
	return false
}

// rescind forgets a withheld offer. Without the last one, its agent counts as disconnected.
func (h *hostShutdowns) rescind(offer string) {
	for _, down := range h.agents {
		if i := slices.IndexFunc(down.offers, func(o place.Offer) bool { return o.ID == offer }); i >= 0 {
			down.offers = slices.Delete(down.offers, i, i+1)
			down.disconnected = len(down.offers) == 0
		}
	}
}

// agentLost marks an agent as disconnected, even if there was no offer for the master to rescind.
func (h *hostShutdowns) agentLost(id string) {
	if down := h.agents[id]; down != nil {
		down.offers = nil
		down.disconnected = true
	}
}

// lackOffer reports whether an offer is needed to see an agent disconnect.
func (h *hostShutdowns) lackOffer() bool {
	for _, down := range h.agents {
		if !down.disconnected && len(down.offers) == 0 {
			return true
		}
	}
	return false
}

// endShutdown makes an agent usable again.
func (l *Leader) endShutdown(now time.Time, agent string) {
	for _, queues := range l.queues {
		for _, q := range queues {
			for _, id := range q.tasks {
				if t := l.state.Tasks[id]; l.awaitsHost(t) && !t.Until.IsZero() {
					l.shutdowns.released = append(l.shutdowns.released, id)
				}
			}
		}
	}
	offers := l.shutdowns.agents[agent].offers
	delete(l.shutdowns.agents, agent)
	l.earmarks.agentChanged(agent)
	l.reexamineRollouts()
	l.needOffers()
	for _, o := range offers {
		l.Offer(now, o)
	}
}

// expireShutdowns ends the waits that have lasted too long, and gives the tasks whose wait has ended
// their full start_timeout.
func (l *Leader) expireShutdowns(now time.Time, d *Decision) {
	for _, id := range slices.Sorted(maps.Keys(l.shutdowns.agents)) {
		down := l.shutdowns.agents[id]
		if down == nil { // ended by an offer that this loop has released
			continue
		}
		end := down.began.Add(shutdownExclusion)
		if down.disconnected {
			end = down.began.Add(maxRebootTime)
		}
		if now.Before(end) && !now.Before(down.began) {
			d.wakeAt(end)
		} else {
			l.endShutdown(now, id)
		}
	}
	maps.DeleteFunc(l.shutdowns.returned, func(_ string, at time.Time) bool { return now.Sub(at) > shutdownReportAge })
	waiting := l.shutdowns.released
	l.shutdowns.released = nil
	if len(l.shutdowns.agents) > 0 {
		for _, t := range l.state.DueTasks(now) {
			if l.awaitsHost(t) && !t.Until.IsZero() && !t.Until.After(now) {
				waiting = append(waiting, t.ID)
			}
		}
	}
	if len(waiting) == 0 {
		return
	}
	slices.Sort(waiting)
	if len(d.Events) == 0 { // otherwise advanceTime has added the event, which fires the due timers
		d.Events = append(d.Events, fsm.Event{At: now, Woken: &fsm.Woken{}})
	}
	woken := d.Events[0].Woken
	woken.AwaitingHost = append(woken.AwaitingHost, slices.Compact(waiting)...)
}

// awaitsHost reports whether a task, which may be nil, is pending and can only run on a host that
// has shut down. That is so if its volumes are there. The tasks of a job with instances: all are
// not tied to hosts, so any shutdown counts for them, unless the job has a surplus instance that
// could become Absent instead.
func (l *Leader) awaitsHost(t *fsm.Task) bool {
	if len(l.shutdowns.agents) == 0 || !t.IsPending() {
		return false
	}
	s := l.state
	if home := fsm.StorageOf(s, t.Slot()).VolumeSet(s.Config(t)).Home; home != nil {
		return l.shutdowns.agents[home.Agent] != nil
	}
	if !s.Config(t).Job.Everywhere {
		return false
	}
	present, removable := s.CountPresent(s.Jobs[t.Job])
	return present <= s.Jobs[t.Job].Machines || removable == 0
}

// jobAwaitsHost reports whether awaitsHost is true for a task of the job.
func (l *Leader) jobAwaitsHost(job fsm.Key) bool {
	return len(l.shutdowns.agents) > 0 && slices.ContainsFunc(l.queues[job], func(q *queue) bool {
		return slices.ContainsFunc(q.tasks, func(id string) bool { return l.awaitsHost(l.state.Tasks[id]) })
	})
}
