package service

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
)

// knownAgents returns the agents that the leader has learned of from the master, or nil on a
// follower.
func (l Loop) knownAgents() []core.KnownAgent {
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
	lastTask    uint64 // number of its newest task
}

// Agents lists the agents that have made offers or run tasks. A follower knows only the latter.
func (s *Service) Agents(p Principal) (v1.Agents, error) {
	if err := p.Authorize(Read, NoJob); err != nil {
		return v1.Agents{}, err
	}
	byID := map[string]*agentFacts{}
	for _, a := range s.config.Loop.knownAgents() {
		info := a.Offer.Agent
		facts := &agentFacts{Agent: v1.Agent{ID: info.ID, Host: info.Host, Attributes: formatAttributes(info.Attributes)}, offered: !a.Offered.IsZero(), lost: !a.Lost.IsZero()}
		if free := a.Offer.Resources; facts.offered && !facts.lost {
			facts.Free = v1.Capacity{CPU: free.CPU, RAM: int64(free.RAM), Disk: int64(free.Disk), GPU: free.GPU}
		}
		byID[info.ID] = facts
	}
	s.store.View(func(state *core.State) { addStoredAgents(byID, state) })
	removeSuperseded(byID)
	out := v1.Agents{Agents: []v1.Agent{}}
	for _, a := range byID {
		a.State = a.state()
		out.Agents = append(out.Agents, a.Agent)
	}
	slices.SortFunc(out.Agents, func(a, b v1.Agent) int { return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.ID, b.ID)) })
	if leader, known := s.store.Leader(); known && !s.node.IsLeader() {
		out.LeaderURL = leader.URL
	}
	return redacted(p, NoJob, out), nil
}

// addStoredAgents adds the agents that have run tasks to byID, and the tasks and drains of all.
func addStoredAgents(byID map[string]*agentFacts, state *core.State) {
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
		if t.Status.Active() {
			a.Tasks++
		}
		if t.Status == core.TaskPartitioned {
			a.partitioned++
		}
	}
	reserved := state.ReservedByAgent()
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
