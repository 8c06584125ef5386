package service

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/query"
)

// knownAgents returns the agents that the leader has learned of from the master, or nil on a
// follower.
func (l Loop) knownAgents() []leader.KnownAgent {
	if l.Agents == nil {
		return nil
	}
	return l.Agents()
}

// agentFacts is what determines the state of an agent.
type agentFacts struct {
	v1.Agent
	offered     bool
	lost        bool
	partitioned int // number of its tasks that are unreachable
	drained     bool
	lastTask    uint64    // number of its newest task
	lastChanged *fsm.Task // the task whose status has changed last, or nil
}

// Agents lists the agents that have made offers or run tasks. A follower knows only the latter.
func (s *Service) Agents(p Principal) (v1.Agents, error) {
	if err := p.Authorize(Read, NoJob); err != nil {
		return v1.Agents{}, err
	}
	out := v1.Agents{Agents: listAgents(s.node, s.config.Loop)}
	if leader, known := s.store.Leader(); known && !s.node.IsLeader() {
		out.LeaderURL = leader.URL
	}
	return redacted(p, NoJob, out), nil
}

// DiscoverAgents is like Agents, but adds the agents that only the master knows. It also makes the leader request
// offers if it has suppressed them, so that an idle agent appears in a later list even if the master does not list it.
func (s *Service) DiscoverAgents(p Principal) (v1.Agents, error) {
	if err := s.authorizeOnLeader(p, Admin, NoJob); err != nil {
		return v1.Agents{}, err
	}
	if s.config.Loop.Survey == nil {
		return s.Agents(p)
	}
	registered, err := s.config.Loop.Survey()
	if err != nil {
		return v1.Agents{}, wrapError(Unavailable, err)
	}
	return redacted(p, NoJob, v1.Agents{Agents: listAgents(s.node, s.config.Loop, registered...)}), nil
}

// listAgents returns the agents, sorted by host. registered has any further ones.
func listAgents(node *Node, loop Loop, registered ...place.Agent) []v1.Agent {
	byID := map[string]*agentFacts{}
	for _, a := range registered {
		byID[a.ID] = &agentFacts{Agent: v1.Agent{ID: a.ID, Host: a.Host, Attributes: formatAttributes(a.Attributes)}}
	}
	for _, a := range loop.knownAgents() {
		info := a.Offer.Agent
		facts := &agentFacts{Agent: v1.Agent{ID: info.ID, Host: info.Host, Attributes: formatAttributes(info.Attributes)}, offered: !a.Offered.IsZero(), lost: !a.Lost.IsZero()}
		if free := a.Offer.Resources; facts.offered && !facts.lost {
			facts.Free = v1.Capacity{CPU: free.CPU, RAM: int64(free.RAM), Disk: int64(free.Disk), GPU: free.GPU}
		}
		byID[info.ID] = facts
	}
	node.store.View(func(state *fsm.State) { addStoredAgents(byID, state) })
	if node.IsLeader() {
		markEarlierLosses(byID)
	}
	removeSuperseded(byID)
	agents := []v1.Agent{}
	for _, a := range byID {
		a.State = a.state()
		agents = append(agents, a.Agent)
	}
	slices.SortFunc(agents, func(a, b v1.Agent) int { return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.ID, b.ID)) })
	return agents
}

// markEarlierLosses marks the agents that were lost before the leader's session with the master, which
// does not report them again: the last sign of each is a task that was given up as unreachable.
func markEarlierLosses(byID map[string]*agentFacts) {
	for _, a := range byID {
		if !a.offered && a.Tasks == 0 && a.lastChanged.MayRun() {
			a.lost = true
		}
	}
}

// addStoredAgents adds the agents that have run tasks to byID, and the tasks and drains of all.
func addStoredAgents(byID map[string]*agentFacts, state *fsm.State) {
	for id, stored := range state.Agents {
		if byID[id] == nil {
			byID[id] = &agentFacts{Agent: v1.Agent{ID: id, Host: stored.Host, Attributes: formatAttributes(stored.Attributes)}}
		}
		byID[id].Why = stored.Why
		if stored.Avoided.After(time.Now()) {
			byID[id].Avoided = stored.Avoided
		}
	}
	for _, t := range state.Tasks {
		a := byID[t.Agent]
		if a == nil {
			continue
		}
		a.lastTask = max(a.lastTask, t.Number)
		if a.lastChanged == nil || t.Since().After(a.lastChanged.Since()) {
			a.lastChanged = t
		}
		if t.Status.Active() {
			a.Tasks++
		}
		if t.Status == fsm.TaskPartitioned {
			a.partitioned++
		}
	}
	reserved := query.ReservedByAgent(state)
	for id, a := range byID {
		a.drained = state.Drains[a.Host] != nil
		a.Reserved = convertAmount(reserved[id])
	}
}

func formatAttributes(attributes map[string][]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		parts = append(parts, name+":"+strings.Join(attributes[name], ","))
	}
	return strings.Join(parts, ";")
}

// removeSuperseded removes the earlier IDs of hosts that have returned under a new one. A host is
// left with its live agents, or else with the one that had the newest task.
func removeSuperseded(byID map[string]*agentFacts) {
	latest := map[string]*agentFacts{} // by host
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		a := byID[id]
		other := latest[a.Host]
		if other == nil || a.isLive() || (!other.isLive() && a.lastTask >= other.lastTask) {
			latest[a.Host] = a
		}
	}
	maps.DeleteFunc(byID, func(_ string, a *agentFacts) bool { return a.Host != "" && !a.isLive() && latest[a.Host] != a })
}

// isLive reports whether the agent makes offers or runs tasks, as far as the scheduler knows.
func (a *agentFacts) isLive() bool {
	if a.lost {
		return false
	}
	if a.Tasks == 0 {
		return a.offered
	}
	return a.Tasks > a.partitioned
}

func (a *agentFacts) state() string {
	switch {
	case a.lost, a.Tasks > 0 && a.partitioned == a.Tasks:
		return v1.AgentLost
	case a.drained && a.Tasks > 0:
		return v1.HostDraining
	case a.drained:
		return v1.HostDrained
	case !a.Avoided.IsZero():
		return v1.AgentAvoided
	case a.Tasks > 0:
		return v1.AgentActive
	case a.offered:
		return v1.AgentIdle
	}
	return v1.AgentUnknown
}
