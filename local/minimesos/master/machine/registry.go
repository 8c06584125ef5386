package machine

import (
	"maps"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	plans "github.com/mesos/mesos-go/api/v1/lib/maintenance"
)

// Registry is what a master stores for its successor: the known agents, but not their tasks,
// which the agents report themselves. The zero value represents a new cluster.
type Registry struct {
	Agents      []Agent
	Unreachable []AbsentAgent
	Gone        []AbsentAgent
	Schedule    plans.Schedule
	Down        []string           // names of hosts
	Limits      map[string]Scalars `json:",omitempty"` // quota limits, by role
}

// Agent is a known agent with the operators' settings.
type Agent struct {
	Info        mesos.AgentInfo
	Deactivated bool             `json:",omitempty"`
	Drain       *mesos.DrainInfo `json:",omitempty"`
}

// AbsentAgent is an agent that was removed, and the time of its removal.
type AbsentAgent struct {
	Agent
	Since time.Time
}

func (o operatorSettings) toRegistry(info mesos.AgentInfo) Agent {
	return Agent{info, o.deactivated, o.drain}
}

func (a Agent) settings() operatorSettings {
	return operatorSettings{deactivated: a.Deactivated, drain: a.Drain}
}

// Registry returns the data to store. If it has not changed since the last call, changed
// is false.
func (m *Machine) Registry() (r Registry, changed bool) {
	if !m.registryChanged {
		return Registry{}, false
	}
	m.registryChanged = false
	for _, a := range m.agentsByAge() {
		r.Agents = append(r.Agents, a.toRegistry(a.info))
	}
	for _, id := range sortedKeys(m.absent) {
		removed := m.absent[id]
		stored := AbsentAgent{removed.toRegistry(removed.info), removed.since}
		if removed.gone {
			r.Gone = append(r.Gone, stored)
		} else {
			r.Unreachable = append(r.Unreachable, stored)
		}
	}
	r.Schedule, r.Down = m.schedule.plan, sortedKeys(m.schedule.down)
	r.Limits = maps.Clone(m.limits)
	return r, true
}

func (m *Machine) recoverRegistry(r Registry) {
	for _, stored := range r.Agents {
		a := &agent{seq: m.counters.agents, id: stored.Info.ID.GetValue(), info: stored.Info, operatorSettings: stored.settings()}
		m.counters.agents++
		m.agents[a.id] = a
	}
	for _, removed := range r.Unreachable {
		m.absent[removed.Info.ID.GetValue()] = &removedAgent{info: removed.Info, since: removed.Since, operatorSettings: removed.settings()}
	}
	for _, removed := range r.Gone {
		m.absent[removed.Info.ID.GetValue()] = &removedAgent{info: removed.Info, since: removed.Since, gone: true}
	}
	maps.Copy(m.limits, r.Limits)
	m.schedule.set(r.Schedule)
	m.schedule.down = newSet(r.Down)
}
