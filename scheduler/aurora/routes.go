package aurora

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/core"
)

// routes are the addresses that programs ask.
var routes = map[string]struct {
	may   api.Role
	leads bool // other nodes redirect to the leader
	serve func(*call)
}{
	"POST /api":         {api.Read, true, (*call).thrift},
	"GET /leaderhealth": {api.Nobody, false, (*call).leaderHealth},
	"GET /vars":         {api.Read, false, (*call).varsAsText},
	"GET /vars.json":    {api.Read, false, func(c *call) { c.json(c.vars(), nil) }},
	"GET /offers":       {api.Read, true, (*call).offers},
	"GET /pendingtasks": {api.Read, true, func(c *call) { c.json(c.pending(taskQuery{})) }},
	"GET /quotas":       {api.Read, true, (*call).quotas},
	"GET /maintenance":  {api.Read, true, (*call).maintenance},
}

type object = map[string]any

func (c *call) json(v any, err error) {
	if err != nil { // this node leads no more
		http.Error(c.w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	c.w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(c.w).Encode(v) // the client may have disconnected
}

func (c *call) leaderHealth() {
	switch leader, known := c.Store.Leader(); {
	case c.Store.Age() == 0 && c.Store.Err() == nil:
		fmt.Fprintln(c.w, "this node leads")
	case known:
		http.Error(c.w, leader.ID+" leads", http.StatusServiceUnavailable)
	default:
		http.Error(c.w, "no node leads", http.StatusBadGateway)
	}
}

// vars returns those of Aurora's metrics that mean the same here. As there, only the leader
// counts tasks, so sums over all nodes are right.
func (c *call) vars() map[string]int {
	c.mu.Lock()
	all := maps.Clone(c.counts)
	c.mu.Unlock()
	all["jvm_uptime_secs"], all["framework_registered"], all["scheduler_lifecycle_ACTIVE"] = int(time.Since(c.begun).Seconds()), 0, 0
	offers, err := c.Leader.Offers(c.r.Context())
	if err != nil {
		return all
	}
	if all["outstanding_offers"] = len(offers); c.Leader.Session() == nil {
		all["framework_registered"], all["scheduler_lifecycle_ACTIVE"] = 1, 1
	}
	tasks := map[core.Status]int{}
	c.Store.View(func(s *core.State) {
		for _, t := range s.Tasks {
			tasks[t.Status]++
		}
	})
	for _, status := range core.Statuses {
		all["task_store_"+string(status)] = tasks[status]
	}
	return all
}

func (c *call) varsAsText() {
	all := c.vars()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintln(c.w, name, all[name])
	}
}

// offers answers with Mesos' Offer, as far as the scheduler keeps it.
func (c *call) offers() {
	held, err := c.Leader.Offers(c.r.Context())
	all := []object{}
	scalar := func(name string, value any) object {
		return object{"name": name, "type": "SCALAR", "scalar": object{"value": value}}
	}
	for _, o := range held {
		ports, attributes := []object{}, []object{}
		for _, r := range o.Ports {
			ports = append(ports, object{"begin": r.First, "end": r.Last})
		}
		for _, name := range slices.Sorted(maps.Keys(o.Agent.Attributes)) {
			for _, value := range o.Agent.Attributes[name] {
				attributes = append(attributes, object{"name": name, "type": "TEXT", "text": object{"value": value}})
			}
		}
		all = append(all, object{
			"id": object{"value": o.ID}, "agent_id": object{"value": o.Agent.ID}, "hostname": o.Agent.Host, "attributes": attributes,
			"resources": []object{scalar("cpus", o.CPU), scalar("mem", megabytes(o.RAM)), scalar("disk", megabytes(o.Disk)), scalar("gpus", o.GPU),
				{"name": "ports", "type": "RANGES", "ranges": object{"range": ports}}},
		})
	}
	c.json(all, err)
}

func (c *call) quotas() {
	all, only := object{}, c.r.URL.Query().Get("role")
	c.Store.View(func(s *core.State) {
		for role, q := range s.Quotas {
			if r := limitsOf(q); fits(only, role) {
				all[role] = object{"cpu_cores": r.CPU, "ram_mb": megabytes(r.RAM), "disk_mb": megabytes(r.Disk)}
			}
		}
	})
	c.json(all, nil)
}

func (c *call) maintenance() {
	left, empty := c.drains(), []string{}
	marked := c.scheduledHosts(left)
	for _, host := range slices.Sorted(maps.Keys(left)) {
		if len(left[host]) == 0 {
			empty = append(empty, host)
			delete(left, host)
		}
	}
	c.json(object{"SCHEDULED": marked, "DRAINING": left, "DRAINED": empty}, nil)
}
