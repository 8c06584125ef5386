package minimesos

import "github.com/dewarhq/dewar/local/minimesos/faults"

// InjectionPoint identifies the messages of one kind in one direction.
type InjectionPoint struct {
	direction direction
	agent     int
}

type direction int

const (
	fromSchedulers direction = iota
	fromExecutors
	toExecutors
	toMaster
	toAgent
)

// FromSchedulers are the calls on the master's port. FromExecutors and ToExecutors are the
// calls and events on an agent's port. Rules name them by their types,
// such as "KILL".
func FromSchedulers() InjectionPoint         { return InjectionPoint{direction: fromSchedulers} }
func FromExecutors(agent int) InjectionPoint { return InjectionPoint{fromExecutors, agent} }
func ToExecutors(agent int) InjectionPoint   { return InjectionPoint{toExecutors, agent} }

// ToMaster and ToAgent are the two directions of the connection between an agent and the
// master. Rules name these messages by their types in package link, such as "Ping".
func ToMaster(agent int) InjectionPoint { return InjectionPoint{toMaster, agent} }
func ToAgent(agent int) InjectionPoint  { return InjectionPoint{toAgent, agent} }

// Inject applies a fault rule to the messages at an injection point until the rule expires or
// heal is called.
func (c *Cluster) Inject(point InjectionPoint, rule faults.Rule) (heal func()) {
	return c.rules(point).Add(rule)
}

func (c *Cluster) rules(point InjectionPoint) *faults.Rules {
	switch point.direction {
	case fromSchedulers:
		return &c.server.Calls
	case fromExecutors:
		return &c.nodes[point.agent].server.Calls
	case toExecutors:
		return &c.nodes[point.agent].server.Events
	case toMaster:
		return &c.nodes[point.agent].upRules
	}
	return &c.nodes[point.agent].downRules
}

// CutExecutors closes all current connections on the port of an agent.
func (c *Cluster) CutExecutors(agent int) { c.nodes[agent].server.CloseConnections() }

// RefuseExecutors also refuses new connections, until heal is called.
// The agent keeps running.
func (c *Cluster) RefuseExecutors(agent int) (heal func()) { return c.nodes[agent].server.Refuse() }

// Freeze suspends an agent, like SIGSTOP, until thaw is called.
func (c *Cluster) Freeze(agent int) (thaw func()) {
	a := c.nodes[agent].agent
	a.Freeze()
	return a.Thaw
}

// Partition drops all messages between an agent and the master until heal is called. Both sides
// only stop receiving messages; the executors are not affected.
func (c *Cluster) Partition(agent int) (heal func()) {
	healUp := c.Inject(ToMaster(agent), faults.Rule{Fault: faults.Drop})
	healDown := c.Inject(ToAgent(agent), faults.Rule{Fault: faults.Drop})
	return func() {
		healUp()
		healDown()
		if conn := c.nodes[agent].conn.Load(); conn != nil {
			conn.Close() // so that the agent registers again
		}
	}
}
