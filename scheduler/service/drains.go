package service

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// defaultDrainTimeout is the default of Maintenance.Timeout, as in Aurora.
const defaultDrainTimeout = 2 * time.Hour

// Drain starts moving all tasks off some hosts, and returns the progress of those hosts.
func (s *Service) Drain(ctx context.Context, c Caller, in v1.Maintenance) (v1.Drains, error) {
	if err := s.authorizeOnLeader(c.Principal, Admin, NoJob); err != nil {
		return v1.Drains{}, err
	}
	if err := checkReason(in.Reason); err != nil {
		return v1.Drains{}, err
	}
	timeout := defaultDrainTimeout.Seconds()
	if in.Timeout != nil {
		timeout = *in.Timeout
	}
	if timeout < 0 || timeout > math.MaxInt32 {
		return v1.Drains{}, errorf(Invalid, "timeout", "invalid timeout %v: expected a non-negative number of seconds", timeout)
	}
	hosts, err := s.parseHosts(c.Principal, in.Hosts)
	if err != nil {
		return v1.Drains{}, err
	}
	event := fsm.Event{Drained: &fsm.Drained{
		Hosts: hosts, Timeout: task.Duration(timeout * float64(time.Second)), DefaultTimeout: in.Timeout == nil, Until: in.Until.UTC(), Reason: in.Reason,
	}}
	if _, err := s.Propose(ctx, c, event); err != nil {
		return v1.Drains{}, err
	}
	return s.drainStatus(hosts), nil
}

// Activate returns drained hosts to service, and lists the remaining drains.
func (s *Service) Activate(ctx context.Context, c Caller, in v1.Activation) (v1.Drains, error) {
	if err := s.authorizeOnLeader(c.Principal, Admin, NoJob); err != nil {
		return v1.Drains{}, err
	}
	hosts, err := s.parseHosts(c.Principal, in.Hosts)
	if err != nil {
		return v1.Drains{}, err
	}
	if _, err := s.Propose(ctx, c, fsm.Event{Activated: &fsm.Activated{Hosts: hosts}}); err != nil {
		return v1.Drains{}, err
	}
	return s.drainStatus(nil), nil
}

// Drains lists the drained and draining hosts.
func (s *Service) Drains(p Principal) (v1.Drains, error) {
	if err := p.Authorize(Read, NoJob); err != nil {
		return v1.Drains{}, err
	}
	return redacted(p, NoJob, s.drainStatus(nil)), nil
}

// drainStatus returns the drain progress of hosts, which must be distinct. An empty list selects
// all drained hosts.
func (s *Service) drainStatus(hosts []string) v1.Drains {
	byHost := map[string]*v1.Drain{}
	s.store.View(func(state *fsm.State) {
		if len(hosts) == 0 {
			hosts = slices.Collect(maps.Keys(state.Drains))
		}
		for _, host := range hosts {
			if d := state.Drains[host]; d != nil {
				byHost[host] = &v1.Drain{Host: host, At: d.At, By: d.By, Reason: d.Reason, Deadline: d.Deadline, Until: d.Until, Jobs: map[string]int{}}
			}
		}
		addPinnedInstances(state, byHost)
		for _, t := range state.Tasks {
			if d := byHost[t.Host]; d != nil && t.Status.Active() {
				d.Tasks++
				d.Jobs[string(t.Job)]++
			}
		}
	})
	out := v1.Drains{Drains: make([]v1.Drain, 0, len(byHost))}
	slices.Sort(hosts)
	for _, host := range hosts {
		if d := byHost[host]; d != nil {
			out.Drains = append(out.Drains, *d)
		}
	}
	s.markUnknownHosts(out.Drains)
	return out
}

// maxHostSuggestions limits the searches for a similar host name, each of which takes milliseconds.
const maxHostSuggestions = 20

// markUnknownHosts sets Seen and Nearest in each drain.
func (s *Service) markUnknownHosts(drains []v1.Drain) {
	if len(drains) == 0 {
		return
	}
	known := hostSet(s.agentHosts())
	sorted := sync.OnceValue(func() []string { return slices.Sorted(maps.Keys(known)) })
	searches := 0
	for i := range drains {
		d := &drains[i]
		d.Seen = known[d.Host]
		if !d.Seen && searches < maxHostSuggestions {
			d.Nearest = task.NearestHost(d.Host, sorted())
			searches++
		}
	}
}
