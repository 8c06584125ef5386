package api

import (
	"maps"
	"net"
	"slices"
	"strconv"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

func (c *call) endpoints() (any, error) {
	format := c.query("format")
	if format != "" && format != "prometheus" {
		return nil, invalidf("format", "invalid format %s: expected prometheus", task.Quote(format))
	}
	all, err := c.boolParam("all")
	if err != nil {
		return nil, err
	}
	out, err := c.svc.Endpoints(c.principal, c.query("job"), c.query("port"), all)
	if err != nil || format == "" {
		return out, err
	}
	return targetGroups(out.Endpoints), nil
}

// targetGroups returns a Prometheus target group for each port, with labels for
// relabel_configs.
func targetGroups(endpoints []v1.Endpoint) []v1.TargetGroup {
	groups := []v1.TargetGroup{}
	for _, e := range endpoints {
		role, environment, name := fsm.Key(e.Job).Parts()
		for _, port := range slices.Sorted(maps.Keys(e.Ports)) {
			groups = append(groups, v1.TargetGroup{
				Targets: []string{net.JoinHostPort(e.Host, strconv.Itoa(e.Ports[port]))},
				Labels: map[string]string{
					"__meta_dewar_job": e.Job, "__meta_dewar_role": role, "__meta_dewar_environment": environment, "__meta_dewar_name": name,
					"__meta_dewar_instance": strconv.Itoa(e.Instance), "__meta_dewar_task": e.Task, "__meta_dewar_host": e.Host, "__meta_dewar_port": port,
					"__meta_dewar_address": e.Address,
				},
			})
		}
	}
	return groups
}
