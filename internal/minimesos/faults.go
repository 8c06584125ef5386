package minimesos

import "github.com/dewarhq/dewar/internal/minimesos/faults"

// Place identifies messages of one kind in one direction.
type Place struct {
	way   way
	agent int
}

type way int

const (
	fromSchedulers way = iota
	toSchedulers
	fromExecutors
	toExecutors
	toMaster
	toAgent
)

// FromSchedulers and ToSchedulers are the calls and events on the master's port,
// FromExecutors and ToExecutors those on an agent's port. Rules name them by their types,
// such as "KILL".
func FromSchedulers() Place         { return Place{way: fromSchedulers} }
func ToSchedulers() Place           { return Place{way: toSchedulers} }
func FromExecutors(agent int) Place { return Place{fromExecutors, agent} }
func ToExecutors(agent int) Place   { return Place{toExecutors, agent} }

// ToMaster and ToAgent are the two directions of the connection between an agent and the
// master. Rules name these messages by their types in package link, such as "Ping".
func ToMaster(agent int) Place { return Place{toMaster, agent} }
func ToAgent(agent int) Place  { return Place{toAgent, agent} }

// Inject injects faults into messages, as the rule says, until it has expired or heal is
// called.
func (c *Cluster) Inject(at Place, rule faults.Rule) (heal func()) { return c.rules(at).Add(rule) }

func (c *Cluster) rules(at Place) *faults.Rules {
	switch at.way {
	case fromSchedulers:
		return &c.server.Calls
	case toSchedulers:
		return &c.server.Events
	case fromExecutors:
		return &c.nodes[at.agent].server.Calls
	case toExecutors:
		return &c.nodes[at.agent].server.Events
	case toMaster:
		return &c.nodes[at.agent].up
	}
	return &c.nodes[at.agent].down
}

// CutSchedulers and CutExecutors close all current connections on the port of the master
// or of an agent.
func (c *Cluster) CutSchedulers()         { c.server.Cut() }
func (c *Cluster) CutExecutors(agent int) { c.nodes[agent].server.Cut() }

// RefuseSchedulers and RefuseExecutors also refuse new connections, until heal is called.
// The master or the agent keeps running.
func (c *Cluster) RefuseSchedulers() (heal func())         { return c.server.Refuse() }
func (c *Cluster) RefuseExecutors(agent int) (heal func()) { return c.nodes[agent].server.Refuse() }

// Freeze stops all activity of an agent, like SIGSTOP, until thaw is called.
func (c *Cluster) Freeze(agent int) (thaw func()) {
	a := c.nodes[agent].agent
	a.Freeze()
	return a.Thaw
}

// Part drops all messages between an agent and the master until heal is called. Both
// sides notice only the silence; the executors notice nothing.
func (c *Cluster) Part(agent int) (heal func()) {
	up := c.Inject(ToMaster(agent), faults.Rule{Do: faults.Drop})
	down := c.Inject(ToAgent(agent), faults.Rule{Do: faults.Drop})
	return func() {
		up()
		down()
		if line := c.nodes[agent].line.Load(); line != nil {
			line.Close() // so that the agent registers again
		}
	}
}
