package main

import (
	"fmt"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

const (
	perRack = 40
	zones   = 4
)

var agentResources = place.Resources{CPU: 16, RAM: 64 << 30, Disk: 1 << 40}

// agentOf returns agent i of a cluster with racks in zones. Every third rack has fast
// disks.
func agentOf(i int) place.Agent {
	r := i / perRack
	a := place.Agent{ID: fmt.Sprintf("agent-%05d", i), Host: fmt.Sprintf("host-%05d.example.org", i), IP: fmt.Sprintf("10.0.%d.%d", i/256%256, i%256), Attributes: map[string][]string{
		"rack": {fmt.Sprintf("r%03d", r)}, "zone": {fmt.Sprintf("z%d", r%zones)}, "disks": {"slow"},
	}}
	if r%3 == 0 {
		a.Attributes["disks"] = []string{"fast"}
	}
	return a
}

// constraints returns the constraints of job i. Its limits leave room for twice as
// many instances.
func constraints(i, instances int, o options) map[string]string {
	limit := func(domains int) string { return fmt.Sprintf("limit:%d", (2*instances+domains-1)/domains) }
	racks := (o.agents + perRack - 1) / perRack
	return []map[string]string{
		nil,
		{"host": limit(o.agents)},
		{"rack": limit(racks)},
		{"disks": "fast"},
		{"host": limit(o.agents), "zone": "!z1"},
		{"zone": limit(min(racks, zones))},
		{"rack": limit(racks), "disks": "fast,slow"},
	}[i%7]
}

// jobs returns services that have equal numbers of instances, give or take one.
func jobs(o options) []fsm.Event {
	var all []fsm.Event
	for i := range o.jobs {
		j := task.DefaultJob()
		j.Cluster, j.Role, j.Environment, j.Name = "sim", fmt.Sprint("team", i%20), "prod", fmt.Sprint("service", i)
		j.Instances = o.tasks*(i+1)/o.jobs - o.tasks*i/o.jobs
		j.Service = true
		j.Constraints = constraints(i, j.Instances, o)
		if i%10 == 9 {
			j.Placement = task.Pack
		}
		j.Task.Name = j.Name
		j.Task.Resources = &task.Resources{CPU: float64(1+i%4) / 4, RAM: task.Size(1+i%3) << 30, Disk: 1 << 30}
		p := task.DefaultProcess()
		p.Name, p.Cmdline = "server", "exec ./server --port {{thermos.ports[http]}} --config server.yaml"
		j.Task.Processes = []task.Process{p}
		all = append(all, fsm.Event{Created: &fsm.Created{Job: j, Ports: []string{"http"}}})
	}
	return all
}
