package api

import (
	"cmp"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

// endpoints lists where healthy tasks listen. A task that is being ended is no longer in the
// list, so clients leave it before it stops.
func (c *call) endpoints() (any, error) {
	match, err := c.matching()
	if err != nil {
		return nil, err
	}
	q := c.URL.Query()
	port, format := q.Get("port"), q.Get("format")
	if format != "" && format != "prometheus" {
		return nil, refusal(http.StatusBadRequest, "format", "format is %s: write prometheus, or leave it out", task.Quote(format))
	}
	out := v1.Endpoints{Endpoints: []v1.Endpoint{}}
	c.Store.View(func(s *core.State) {
		for _, t := range s.Tasks {
			if t.Serves() && len(t.Ports) > 0 && match(t.Job) {
				out.Endpoints = append(out.Endpoints, v1.Endpoint{Job: string(t.Job), Instance: t.Instance, Task: t.ID, Host: t.Host, Ports: t.Ports})
			}
		}
	})
	if port != "" {
		out.Endpoints = slices.DeleteFunc(out.Endpoints, func(e v1.Endpoint) bool { return e.Ports[port] == 0 })
		for i, e := range out.Endpoints {
			out.Endpoints[i].Ports = map[string]int{port: e.Ports[port]}
		}
	}
	slices.SortFunc(out.Endpoints, func(a, b v1.Endpoint) int {
		return cmp.Or(cmp.Compare(a.Job, b.Job), cmp.Compare(a.Instance, b.Instance), cmp.Compare(a.Task, b.Task))
	})
	if format == "" {
		return out, nil
	}
	return targets(out.Endpoints), nil
}

// targets returns a group for each port, with labels that relabel_configs can use.
func targets(all []v1.Endpoint) []v1.TargetGroup {
	groups := []v1.TargetGroup{}
	for _, e := range all {
		role, environment, name := core.Key(e.Job).Parts()
		for _, port := range slices.Sorted(maps.Keys(e.Ports)) {
			groups = append(groups, v1.TargetGroup{
				Targets: []string{net.JoinHostPort(e.Host, strconv.Itoa(e.Ports[port]))},
				Labels: map[string]string{
					"__meta_dewar_job": e.Job, "__meta_dewar_role": role, "__meta_dewar_environment": environment, "__meta_dewar_name": name,
					"__meta_dewar_instance": strconv.Itoa(e.Instance), "__meta_dewar_task": e.Task, "__meta_dewar_host": e.Host, "__meta_dewar_port": port,
				},
			})
		}
	}
	return groups
}
