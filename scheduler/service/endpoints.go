package service

import (
	"cmp"
	"slices"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
)

// Endpoints returns the addresses of the listed tasks of the jobs that match a pattern. If port
// is not empty, it selects one named port. A task that is being stopped is omitted, so that
// clients move away before it exits. With all, the other instances whose host is known are included.
func (s *Service) Endpoints(p Principal, pattern, port string, all bool) (v1.Endpoints, error) {
	match, err := authorizeList(p, pattern)
	if err != nil {
		return v1.Endpoints{}, err
	}
	out := v1.Endpoints{Endpoints: []v1.Endpoint{}}
	s.store.View(func(state *fsm.State) {
		for key, job := range state.Jobs {
			if match(key) && !job.IsOneOff() {
				out.Endpoints = append(out.Endpoints, jobEndpoints(state, job, all)...)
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
	return redacted(p, NoJob, out), nil
}

func jobEndpoints(state *fsm.State, job *fsm.Job, all bool) (endpoints []v1.Endpoint) {
	for t := range state.ActiveTasks(job.Key) {
		if t.Listed() && (all || len(t.Ports) > 0) {
			endpoints = append(endpoints, convertLocation(job.Key, query.LocateTask(state, t)))
		}
	}
	if !all {
		return endpoints
	}
	for i := range job.Size {
		if location, found := query.Locate(state, fsm.Slot{Job: job.Key, Instance: i}); found && !location.Task.Listed() {
			endpoints = append(endpoints, convertLocation(job.Key, location))
		}
	}
	return endpoints
}

func convertLocation(key fsm.Key, l query.Location) v1.Endpoint {
	e := v1.Endpoint{Job: string(key), Instance: l.Instance, Host: l.Host, Address: l.IP, Ports: l.Ports, Unlisted: !l.Task.Listed()}
	if l.Task != nil {
		e.Task = l.Task.ID
	}
	if e.Ports == nil {
		e.Ports = map[string]int{}
	}
	return e
}
