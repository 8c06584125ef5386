package service

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// maxHosts is the maximum number of hosts in a request.
const maxHosts = 20_000

// parseHosts resolves the names in a request to sorted, distinct host names.
func (s *Service) parseHosts(p Principal, names []string) ([]string, error) {
	if len(names) == 0 {
		return nil, errorf(Invalid, "hosts", "hosts must not be empty")
	}
	hosts, err := s.ResolveHosts(p, names)
	slices.Sort(hosts)
	return slices.Compact(hosts), err
}

// ResolveHosts returns the host name for each name, which is a host name, its leading labels or
// an agent ID. An unknown name is returned unchanged: the host may not have made an offer yet. The
// name of a drain always refers to that drain, so that the drain can be removed whatever Mesos
// has reported since.
func (s *Service) ResolveHosts(p Principal, names []string) ([]string, error) {
	if err := p.Authorize(Read, NoJob); err != nil {
		return nil, err
	}
	if len(names) > maxHosts {
		return nil, errorf(Invalid, "hosts", "hosts has %d names (limit %d)", len(names), maxHosts)
	}
	hosts := slices.Clone(names)
	hostOf := s.agentHosts()
	known := hostSet(hostOf)
	s.store.View(func(state *fsm.State) {
		for i, name := range names {
			if host := hostOf[name]; host != "" && state.Drains[name] == nil {
				hosts[i] = host
			}
		}
		for host := range state.Drains {
			known[host] = true
		}
	})
	var sorted []string // the known hosts, once a name is not one of them
	for i, name := range names {
		if known[hosts[i]] {
			continue
		}
		if sorted == nil {
			sorted = slices.Sorted(maps.Keys(known))
		}
		first, _ := slices.BinarySearch(sorted, name+".")
		end, _ := slices.BinarySearch(sorted, name+"/") // the byte after the dot
		switch {
		case end-first > 1:
			return nil, errorf(Invalid, "hosts", "ambiguous host name %s: it matches %s; specify the full name", task.Quote(name), strings.Join(sorted[first:end], " and "))
		case end-first == 1:
			hosts[i] = sorted[first]
		case !isHostName(name):
			return nil, errorf(Invalid, "hosts", `invalid host name %s; run "dewar cluster agents" to list the hosts`, task.Quote(name))
		}
	}
	return hosts, nil
}

// agentHosts returns the host name of each agent that has made offers or run tasks, by agent ID.
func (s *Service) agentHosts() map[string]string {
	var hostOf map[string]string
	if s.config.Loop.Hosts != nil {
		hostOf = s.config.Loop.Hosts()
	}
	if hostOf == nil {
		hostOf = map[string]string{}
	}
	s.store.View(func(state *fsm.State) {
		for id, a := range state.Agents {
			hostOf[id] = cmp.Or(hostOf[id], a.Host)
		}
	})
	maps.DeleteFunc(hostOf, func(_, host string) bool { return host == "" })
	return hostOf
}

// hostSet returns the set of host names in a result of agentHosts.
func hostSet(hostOf map[string]string) map[string]bool {
	set := make(map[string]bool, len(hostOf))
	for _, host := range hostOf {
		set[host] = true
	}
	return set
}

// isHostName reports whether name is acceptable for a host that the scheduler does not know.
func isHostName(name string) bool {
	const maxLength = 253 // RFC 1035
	return name != "" && len(name) <= maxLength && !strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' })
}
