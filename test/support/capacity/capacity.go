// Package capacity answers a leader's request for the capacity of the agents, in tests that have no Mesos master.
package capacity

import (
	"math"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// Unlimited returns an inventory in which each agent of a state has room for any task without GPUs.
func Unlimited(s *fsm.State) place.Inventory {
	agents := map[string]place.Agent{}
	for _, t := range s.Tasks { // a test may report a task without assigning it, which records no agent
		if t.Agent != "" {
			agents[t.Agent] = place.Agent{ID: t.Agent, Host: t.Host}
		}
	}
	for id, a := range s.Agents {
		agents[id] = place.Agent{ID: id, Host: a.Host, Attributes: a.Attributes}
	}
	resources := place.NoLimit
	resources.GPU = 0 // an agent with GPUs would be kept for the jobs that request them
	allPorts := []place.Range{{First: 1, Last: math.MaxUint16}}
	var inventory place.Inventory
	for _, a := range agents {
		inventory.Agents = append(inventory.Agents, place.Supply{
			Agent:     a,
			Size:      resources,
			Ports:     allPorts,
			Free:      resources,
			FreePorts: allPorts,
		})
	}
	return inventory
}
