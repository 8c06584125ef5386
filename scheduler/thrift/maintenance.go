package thrift

import (
	"math"
	"slices"
	"time"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

type hostsArgs struct {
	Hosts setOf[string] `thrift:"1"`

	// Only slaDrainHosts has these.
	Policy  wire.SLAPolicy `thrift:"2"`
	Timeout int64          `thrift:"3"` // seconds
}

type hostStatus struct {
	Host string `thrift:"1"`
	Mode int    `thrift:"2"`
}

// Aurora's MaintenanceMode values.
const modeNone, modeScheduled, modeDraining, modeDrained = 1, 2, 3, 4

// setScheduled sets or clears the SCHEDULED mode of hosts. No decision depends on the mode, so
// it is not replicated and is lost on failover.
func (h *Handler) setScheduled(hosts []string, scheduled bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, host := range hosts {
		delete(h.scheduled, host)
		if scheduled {
			h.scheduled[host] = true
		}
	}
}

// scheduledHosts returns the sorted hosts that are SCHEDULED and not drained.
func (h *Handler) scheduledHosts(drains map[string][]string) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	hosts := []string{}
	for host := range h.scheduled {
		if _, ok := drains[host]; !ok {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// drains returns the drained and draining hosts, each with the IDs of its remaining tasks.
func (c *call) drains() map[string][]string {
	remaining := map[string][]string{}
	c.reader.View(func(s *fsm.State) {
		for host := range s.Drains {
			remaining[host] = nil
		}
		for _, t := range s.Tasks {
			if s.Drains[t.Host] != nil && t.Status.Active() {
				remaining[t.Host] = append(remaining[t.Host], t.ID)
			}
		}
	})
	return remaining
}

// applyMaintenance calls change, if not nil, with the full host names. It returns the resulting
// modes under the names that the client used.
func (c *call) applyMaintenance(in hostsArgs, change func(hosts []string) error) (*setOf[hostStatus], error) {
	hosts, err := c.svc.ResolveHosts(c.visitor.Principal, in.Hosts.Items)
	if err != nil {
		return nil, err
	}
	if change != nil && len(hosts) > 0 {
		if err := change(slices.Compact(slices.Sorted(slices.Values(hosts)))); err != nil {
			return nil, err
		}
	}
	statuses, drains := &setOf[hostStatus]{}, c.drains()
	scheduled := c.scheduledHosts(drains)
	for i, name := range in.Hosts.Items {
		mode := modeNone
		if remaining, ok := drains[hosts[i]]; len(remaining) > 0 {
			mode = modeDraining
		} else if ok {
			mode = modeDrained
		} else if _, ok := slices.BinarySearch(scheduled, hosts[i]); ok {
			mode = modeScheduled
		}
		statuses.Items = append(statuses.Items, hostStatus{name, mode})
	}
	return statuses, nil
}

func (c *call) maintenanceStatus(in hostsArgs, out *result) (err error) {
	out.Maintenance, err = c.applyMaintenance(in, nil)
	return err
}

// startMaintenance changes only the mode, which clients wait for. They call it for all hosts
// before draining the first, so excluding those hosts from placement would leave no capacity
// for the moved tasks.
func (c *call) startMaintenance(in hostsArgs, out *result) (err error) {
	c.addDetail("tasks are still placed on these hosts until they are drained")
	out.MaintenanceStarted, err = c.applyMaintenance(in, func(hosts []string) error {
		c.setScheduled(hosts, true)
		return nil
	})
	return err
}

// drainHosts kills all tasks on the hosts at once, as Aurora does.
func (c *call) drainHosts(in hostsArgs, out *result) error {
	return c.slaDrainHosts(hostsArgs{Hosts: in.Hosts}, out)
}

func (c *call) slaDrainHosts(in hostsArgs, out *result) (err error) {
	if in.Policy != (wire.SLAPolicy{}) {
		c.addDetail("defaultSlaPolicy is ignored: a service without an sla_policy keeps %v%% of its instances running", task.DefaultSLAPolicy().Percentage)
	}
	timeout := task.Duration(max(-1, min(in.Timeout, math.MaxInt32))) * task.Duration(time.Second)
	out.Drained, err = c.applyMaintenance(in, func(hosts []string) error {
		c.setScheduled(hosts, false)
		return c.propose(fsm.Event{Drained: &fsm.Drained{Hosts: hosts, Timeout: timeout}})
	})
	return err
}

func (c *call) endMaintenance(in hostsArgs, out *result) (err error) {
	out.MaintenanceEnded, err = c.applyMaintenance(in, func(hosts []string) error {
		c.setScheduled(hosts, false)
		c.reader.View(func(s *fsm.State) {
			hosts = slices.DeleteFunc(hosts, func(host string) bool { return s.Drains[host] == nil })
		})
		if len(hosts) == 0 {
			return nil
		}
		return c.propose(fsm.Event{Activated: &fsm.Activated{Hosts: hosts}})
	})
	return err
}
