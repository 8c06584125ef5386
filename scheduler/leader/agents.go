package leader

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// KnownAgent is an agent that has made an offer, or was lost, during the leader's latest session
// with the master. Unlike an Agent in the State, it need not have run a task.
type KnownAgent struct {
	Offer   place.Offer // its last offer, less the resources used from it; only Offer.Agent is set if there was none
	Offered time.Time   // time of the last offer; zero if there was none
	Lost    time.Time   // when the master reported it lost; zero unless it is still lost
}

// lostAgentRetention is how long a lost agent stays known.
const lostAgentRetention = 24 * time.Hour

// knownAgents holds the known agents by ID.
type knownAgents map[string]KnownAgent

func (k knownAgents) isLost(id string) bool { return !k[id].Lost.IsZero() }

// hasSuccessor reports whether the host of agent id has made a later offer under another agent ID
// that is not lost.
func (k knownAgents) hasSuccessor(id, host string) bool {
	for other, a := range k {
		if other != id && a.Offer.Agent.Host == host && a.Lost.IsZero() && a.Offered.After(k[id].Offered) {
			return true
		}
	}
	return false
}

// Confirm must be called for every report from Mesos, including those that change nothing in the
// State and are not logged. It records that the task is no longer unreported, that its agent is
// reachable, and that its resources may be about to be offered. It also tracks unrecorded tasks:
// those that run although the State does not have them, as after a restore.
func (l *Leader) Confirm(now time.Time, r fsm.Reported) {
	l.trackExit(now, r)
	l.trackPossibleWriter(now, r)
	delete(l.unrecorded, r.Task)
	l.markReported(r.Task)
	l.recordResponse(now, r)
	l.requestCurrentHealth(now, r)
	switch t := l.state.Tasks[r.Task]; {
	case r.Status == fsm.TaskPartitioned || r.Status == fsm.TaskLost:
	case t != nil:
		makemap.IfNil(&l.reportingAgents)
		l.reportingAgents[t.Agent] = true
	case r.Status.Active():
		makemap.IfNil(&l.unrecorded)
		l.unrecorded[r.Task] = r.Agent
	}
}

// hasUnrecordedTask reports whether a host runs a task that the State does not have.
func (l *Leader) hasUnrecordedTask(host string) bool {
	for _, agent := range l.unrecorded {
		if l.agents[agent].Offer.Agent.Host == host {
			return true
		}
	}
	return false
}

// hasHeardFrom reports whether an agent has made an offer or confirmed a task in this session.
func (l *Leader) hasHeardFrom(agent string) bool {
	return l.reportingAgents[agent] || !l.agents[agent].Offered.IsZero()
}

// forgetLost deletes the agents that were lost long ago.
func (k knownAgents) forgetLost(now time.Time) {
	maps.DeleteFunc(k, func(_ string, a KnownAgent) bool { return !a.Lost.IsZero() && now.Sub(a.Lost) >= lostAgentRetention })
}

// AgentLost records that the master has removed an agent or cannot reach it.
func (l *Leader) AgentLost(now time.Time, id string) {
	l.shutdowns.agentLost(id)
	l.earmarks.agentChanged(id)
	known, found := l.agents[id]
	if a := l.state.Agents[id]; !found && a != nil {
		known.Offer.Agent = place.Agent{ID: a.ID, Host: a.Host, Attributes: a.Attributes}
		found = true
	}
	if found {
		l.reexamineRollouts()
		known.Lost = now
		l.agents[id] = known
	}
}

// markReachable records that a lost agent has returned. It makes no offer while offers are
// suppressed, but its tasks are reported again.
func (l *Leader) markReachable(id string) {
	if known := l.agents[id]; !known.Lost.IsZero() {
		known.Lost = time.Time{}
		l.agents[id] = known
		l.earmarks.agentChanged(id)
		l.reexamineRollouts() // it may end a hold
	}
}

// KnownAgents returns the known agents, sorted by host. A lost agent is omitted if its host has
// made an offer under another ID since.
func (l *Leader) KnownAgents() []KnownAgent {
	free := make(map[string]place.Resources, len(l.agents))
	lastOffer := make(map[string]time.Time, len(l.agents))
	for _, f := range l.Free() {
		free[f.Agent.ID] = f.Resources
	}
	for _, a := range l.agents {
		if host := a.Offer.Agent.Host; a.Lost.IsZero() && a.Offered.After(lastOffer[host]) {
			lastOffer[host] = a.Offered
		}
	}
	agents := slices.Grow([]KnownAgent(nil), len(l.agents))
	for id, a := range l.agents {
		if !a.Lost.IsZero() && lastOffer[a.Offer.Agent.Host].After(a.Lost) {
			continue
		}
		if left, ok := free[id]; ok {
			a.Offer.Resources = left
		}
		agents = append(agents, a)
	}
	slices.SortFunc(agents, func(a, b KnownAgent) int {
		return cmp.Or(cmp.Compare(a.Offer.Agent.Host, b.Offer.Agent.Host), cmp.Compare(a.Offer.Agent.ID, b.Offer.Agent.ID))
	})
	return agents
}

// RegisteredAgents returns the agents in the master's last inventory. The caller must not modify the result.
func (l *Leader) RegisteredAgents() []place.Agent { return l.inventory.agents }

// AgentHost returns the host name of an agent that has made an offer or was lost, or "".
func (l *Leader) AgentHost(id string) string { return l.agents[id].Offer.Agent.Host }

// AgentHosts returns the host name of each agent that has made an offer, was lost or is in the last inventory, by
// agent ID.
func (l *Leader) AgentHosts() map[string]string {
	hostOf := make(map[string]string, len(l.agents))
	for _, a := range l.inventory.agents {
		hostOf[a.ID] = a.Host
	}
	for id, a := range l.agents {
		hostOf[id] = a.Offer.Agent.Host
	}
	return hostOf
}

// Free returns the resources that agents offered most recently. Lost agents are omitted.
func (l *Leader) Free() []place.Free {
	if l.pool == nil {
		return nil
	}
	return slices.DeleteFunc(l.pool.Free(), func(f place.Free) bool { return l.agents.isLost(f.Agent.ID) })
}
