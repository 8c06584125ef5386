package aurora

import (
	"math"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/core"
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

// Aurora's numbers for the modes of a machine.
const inService, scheduled, draining, drained = 1, 2, 3, 4

// mark gives machines the mode SCHEDULED, or takes it away. No decision depends on it, so it is
// not in the log, and the next leader does not know it.
func (s *Service) mark(hosts []string, is bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, host := range hosts {
		if delete(s.marked, host); is {
			s.marked[host] = true
		}
	}
}

// scheduledHosts returns the machines with that mode that are not drained, sorted.
func (s *Service) scheduledHosts(drains map[string][]string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	hosts := []string{}
	for host := range s.marked {
		if _, is := drains[host]; !is {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// drains returns the machines that are out of service, with the tasks that are left there.
func (c *call) drains() map[string][]string {
	left := map[string][]string{}
	c.Store.View(func(s *core.State) {
		for host := range s.Drains {
			left[host] = nil
		}
		for _, t := range s.Tasks {
			if s.Drains[t.Host] != nil && t.Status.Active() {
				left[t.Host] = append(left[t.Host], t.ID)
			}
		}
	})
	return left
}

// maintain calls change, if there is one, with the whole names of machines. It returns their
// modes afterwards, under the names that the client has used.
func (c *call) maintain(in hostsArgs, change func(hosts []string) error) (_ *setOf[hostStatus], err error) {
	hosts := make([]string, len(in.Hosts.Items))
	for i, name := range in.Hosts.Items {
		if hosts[i], err = c.who.Machine(name); err != nil {
			return nil, err
		}
	}
	if change != nil && len(hosts) > 0 {
		if err := change(slices.Compact(slices.Sorted(slices.Values(hosts)))); err != nil {
			return nil, err
		}
	}
	all, drains := &setOf[hostStatus]{}, c.drains()
	marked := c.scheduledHosts(drains)
	for i, name := range in.Hosts.Items {
		mode := inService
		if left, is := drains[hosts[i]]; len(left) > 0 {
			mode = draining
		} else if is {
			mode = drained
		} else if _, is := slices.BinarySearch(marked, hosts[i]); is {
			mode = scheduled
		}
		all.Items = append(all.Items, hostStatus{name, mode})
	}
	return all, nil
}

func (c *call) maintenanceStatus(in hostsArgs, out *result) (err error) {
	out.Maintenance, err = c.maintain(in, nil)
	return err
}

// startMaintenance changes only the mode, for which clients wait. They call it for all machines
// before they drain the first, so closing them would leave no place for the tasks that move.
func (c *call) startMaintenance(in hostsArgs, out *result) (err error) {
	c.say("the machines are used like all others until they are drained")
	out.MaintenanceStarted, err = c.maintain(in, func(hosts []string) error {
		c.mark(hosts, true)
		return nil
	})
	return err
}

// drainHosts ends all tasks there at once, as Aurora does.
func (c *call) drainHosts(in hostsArgs, out *result) error {
	return c.slaDrainHosts(hostsArgs{Hosts: in.Hosts}, out)
}

func (c *call) slaDrainHosts(in hostsArgs, out *result) (err error) {
	if in.Policy != (wire.SLAPolicy{}) {
		c.say("defaultSlaPolicy is not used: of a service without an sla_policy, %v %% of the instances go on serving", task.DefaultSLAPolicy().Percentage)
	}
	timeout := task.Duration(max(-1, min(in.Timeout, math.MaxInt32))) * task.Duration(time.Second)
	out.Drained, err = c.maintain(in, func(hosts []string) error {
		c.mark(hosts, false)
		return c.propose(core.Event{Drained: &core.Drained{Hosts: hosts, Timeout: timeout}})
	})
	return err
}

func (c *call) endMaintenance(in hostsArgs, out *result) (err error) {
	out.MaintenanceEnded, err = c.maintain(in, func(hosts []string) error {
		c.mark(hosts, false)
		c.Store.View(func(s *core.State) {
			hosts = slices.DeleteFunc(hosts, func(host string) bool { return s.Drains[host] == nil })
		})
		if len(hosts) == 0 {
			return nil
		}
		return c.propose(core.Event{Activated: &core.Activated{Hosts: hosts}})
	})
	return err
}
