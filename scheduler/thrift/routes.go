package thrift

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// routes lists Aurora's machine-readable HTTP endpoints.
var routes = map[string]struct {
	minRole    service.Role
	leaderOnly bool // followers redirect to the leader
	serve      func(*call)
}{
	"POST /api":         {service.Read, true, (*call).serveThrift},
	"GET /leaderhealth": {service.Nobody, false, (*call).serveLeaderHealth},
	"GET /vars":         {service.Read, false, (*call).serveVars},
	"GET /vars.json":    {service.Read, false, func(c *call) { c.writeJSON(c.vars(), nil) }},
	"GET /offers":       {service.Read, true, (*call).serveOffers},
	"GET /pendingtasks": {service.Read, true, func(c *call) { c.writeJSON(c.pendingGroups(taskQuery{})) }},
	"GET /quotas":       {service.Read, true, (*call).serveQuotas},
	"GET /maintenance":  {service.Read, true, (*call).serveMaintenance},
}

type object = map[string]any

func (c *call) writeJSON(v any, err error) {
	if err != nil { // this node is no longer the leader
		http.Error(c.w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	c.w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(c.w).Encode(v) // the client may have disconnected
}

func (c *call) serveLeaderHealth() {
	switch leader, known := c.svc.Node().Leader(); {
	case c.svc.Node().IsWorkingLeader():
		fmt.Fprintln(c.w, "this node is the leader")
	case c.svc.Node().StallError() != nil:
		http.Error(c.w, "this node cannot write", http.StatusServiceUnavailable)
	case c.svc.Node().IsLeader():
		http.Error(c.w, "this node was elected but does not accept changes yet", http.StatusServiceUnavailable)
	case known:
		http.Error(c.w, "the leader is "+leader.ID, http.StatusServiceUnavailable)
	default:
		http.Error(c.w, "the scheduler has no leader", http.StatusBadGateway)
	}
}

// vars returns the Aurora metrics that have an equivalent in Dewar. As in Aurora, only the
// leader counts tasks, so sums over all nodes are correct.
func (c *call) vars() map[string]int {
	c.mu.Lock()
	vars := maps.Clone(c.counts)
	c.mu.Unlock()
	vars["jvm_uptime_secs"], vars["framework_registered"], vars["scheduler_lifecycle_ACTIVE"] = int(time.Since(c.startTime).Seconds()), 0, 0
	offers, err := c.reader.Offers(c.r.Context())
	if err != nil {
		return vars
	}
	vars["outstanding_offers"] = len(offers)
	if c.svc.Node().Session() == nil {
		vars["framework_registered"], vars["scheduler_lifecycle_ACTIVE"] = 1, 1
	}
	tasks := map[fsm.Status]int{}
	c.reader.View(func(s *fsm.State) {
		for _, t := range s.Tasks {
			tasks[t.Status]++
		}
	})
	for _, status := range fsm.Statuses {
		vars["task_store_"+string(status)] = tasks[status]
	}
	return vars
}

func (c *call) serveVars() {
	vars := c.vars()
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		fmt.Fprintln(c.w, name, vars[name])
	}
}

func (c *call) serveQuotas() {
	quotas, only := object{}, c.r.URL.Query().Get("role")
	c.reader.View(func(s *fsm.State) {
		for role, q := range s.Quotas {
			if r := limitsOf(q); matches(only, role) {
				quotas[role] = object{"cpu_cores": r.CPU, "ram_mb": megabytes(r.RAM), "disk_mb": megabytes(r.Disk)}
			}
		}
	})
	c.writeJSON(quotas, nil)
}

func (c *call) serveMaintenance() {
	remaining, empty := c.drains(), []string{}
	scheduled := c.scheduledHosts(remaining)
	for _, host := range slices.Sorted(maps.Keys(remaining)) {
		if len(remaining[host]) == 0 {
			empty = append(empty, host)
			delete(remaining, host)
		}
	}
	c.writeJSON(object{"SCHEDULED": scheduled, "DRAINING": remaining, "DRAINED": empty}, nil)
}
