package place

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Need describes the requirements of one task. Needs of one Group share cached results if they
// agree in Role, Resources, FixedPorts, Constraints, Pack, Reserve and the number of Ports.
type Need struct {
	Group string // key of the job; tasks of one group are siblings, which count for limits and spreading
	Role  string // of the job; agents may be dedicated to a role
	Resources
	Ports       []string       // names of the ports; each gets a different number
	FixedPorts  map[string]int // further ports, which must have these numbers; the numbers are distinct
	Constraints []Constraint   // see Constraints

	// Pack makes Find use the first fit in a fixed order of the agents, instead of spreading
	// siblings over racks and hosts.
	Pack bool

	Reserve bool   // the resources will be reserved, which requires unreserved ones and a Mesos role
	Agent   string // if set, Find and Fits consider only the agent with this ID

	// Avoid maps the IDs of agents that this task must not use to the reason, a clause such as
	// "its host is drained" that Explain reports.
	Avoid map[string]string

	// Earmarked returns the needs of the other tasks for which this task must leave resources and
	// fixed ports free on an agent. The result is valid until the next call. Earmarked may be nil.
	Earmarked func(agent string) []*Need

	// Shortlist, if not nil, is shared by the Needs of some tasks with the same job and configuration. AlwaysEarmarked is
	// then like Earmarked, but has only the needs that Earmarked has for each of those tasks.
	Shortlist       *Shortlist
	AlwaysEarmarked func(agent string) []*Need

	// Penalty ranks agents, by ID, that this task should not use: an agent is used only if the
	// task fits on none with a lower penalty. It must not be negative. nil means 0 for all.
	Penalty func(agent string) int

	// SkipPenalized makes Find fail instead of using an agent with a penalty.
	SkipPenalized bool

	// Awaited reports whether an agent without an offer is expected to make one soon. If such an
	// agent is eligible, whatever its size, and its host has fewer siblings than the best fit, Find
	// fails with Fit.Postponed. If Awaited is nil, Find never waits, which is how the caller ends
	// the wait.
	Awaited func(agent string) bool

	// JustUsed reports whether a launch has just used the offers of an agent. Until the master offers
	// the rest of them again, Vacate counts that as free. It may be nil.
	JustUsed func(agent string) bool

	// PortInUse reports whether one of the caller's tasks holds a port on an agent. Explain uses
	// it to tell such a port from one that the agent does not have. It may be nil.
	PortInUse func(agent string, port int) bool

	// Lost reports whether an agent is gone. Explain and MayFit omit it. It may be nil.
	Lost func(agent string) bool

	// Owner is the instance of the task. Explain does not blame its reservations for a shortage.
	Owner Owner
}

// numPorts returns the number of ports that the task requires.
func (n *Need) numPorts() int { return len(n.Ports) + len(n.FixedPorts) }

// Constraint is a job's requirement for one attribute of its agents.
type Constraint struct {
	Attribute string
	task.AttributeConstraint
}

// Constraints parses the constraints of a task.Job. The result is sorted, so that equal
// constraints produce equal needs.
func Constraints(job *task.Job) ([]Constraint, error) {
	var constraints []Constraint
	for _, attribute := range slices.Sorted(maps.Keys(job.Constraints)) {
		parsed, err := job.ConstraintsOn(attribute)
		if err != nil {
			return nil, fmt.Errorf("invalid constraint on %s: %w", attribute, err)
		}
		for _, c := range parsed {
			constraints = append(constraints, Constraint{attribute, c})
		}
	}
	return constraints, nil
}

// namesHost reports whether the task may only run on hosts that a constraint names.
func (n *Need) namesHost() bool {
	return slices.ContainsFunc(n.Constraints, func(c Constraint) bool { return c.Attribute == hostAttribute && !c.Not && len(c.Values) > 0 })
}

// Fit is a placement for a task.
type Fit struct {
	Agent  Agent
	Role   string         // the Mesos role of the offers
	Offers []string       // the agent's offers, to be accepted together; see the package documentation
	Ports  map[string]int // port numbers by the names of Need.Ports and Need.FixedPorts

	Penalty   int  // of the agent; see Need.Penalty
	Postponed bool // see Need.Awaited; nothing else is set
}
