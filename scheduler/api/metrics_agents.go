package api

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// agentCollector reports the agents and their capacity. Only the leader receives offers, so the other nodes
// report nothing.
type agentCollector struct{ metricSource }

var (
	agentsDesc    = prometheus.NewDesc("dewar_scheduler_agents", "Agents by state, as in \"dewar cluster agents\". Only the leader reports it.", []string{"state"}, nil)
	agentLostDesc = prometheus.NewDesc("dewar_scheduler_agent_lost", "1 for each host whose agent is lost, unless the host is drained. Only the leader reports it.", []string{"host"}, nil)

	placedCPUsDesc   = newCapacityDesc("placed_cpus", "CPUs of the active tasks on agents, with their executors.")
	placedMemoryDesc = newCapacityDesc("placed_memory_bytes", "Memory of the active tasks on agents, with their executors.")
	placedDiskDesc   = newCapacityDesc("placed_disk_bytes", "Disk space of the active tasks on agents, without volumes.")
	freeCPUsDesc     = newCapacityDesc("free_cpus", "CPUs left of the last offers of the agents that are neither lost nor drained.")
	freeMemoryDesc   = newCapacityDesc("free_memory_bytes", "Memory left of the last offers of the agents that are neither lost nor drained.")
	freeDiskDesc     = newCapacityDesc("free_disk_bytes", "Disk space left of the last offers of the agents that are neither lost nor drained.")
)

func newCapacityDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("dewar_scheduler_"+name, help+" Only the leader reports it.", nil, nil)
}

// agentStates lists the values of v1.Agent.State.
var agentStates = []string{v1.AgentActive, v1.AgentIdle, v1.AgentAvoided, v1.HostDraining, v1.HostDrained, v1.AgentLost, v1.AgentUnknown}

// Describe implements prometheus.Collector.
func (c agentCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{agentsDesc, agentLostDesc, placedCPUsDesc, placedMemoryDesc, placedDiskDesc, freeCPUsDesc, freeMemoryDesc, freeDiskDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c agentCollector) Collect(ch chan<- prometheus.Metric) {
	if !c.node.IsLeader() {
		return
	}
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	byState := map[string]int{}
	lostHosts := map[string]bool{}
	var free v1.Capacity
	for _, a := range c.reader.Agents() {
		byState[a.State]++
		switch a.State {
		case v1.AgentLost:
			lostHosts[cmp.Or(a.Host, a.ID)] = true
		case v1.HostDraining, v1.HostDrained:
		default:
			free.CPU += a.Free.CPU
			free.RAM += a.Free.RAM
			free.Disk += a.Free.Disk
		}
	}
	c.reader.View(func(state *fsm.State) {
		for host := range state.Drains {
			delete(lostHosts, host)
		}
	})
	for _, state := range agentStates {
		gauge(agentsDesc, float64(byState[state]), state)
	}
	for host := range lostHosts {
		gauge(agentLostDesc, 1, host)
	}
	placed := c.reader.Placed()
	gauge(placedCPUsDesc, placed.CPU)
	gauge(placedMemoryDesc, float64(placed.RAM))
	gauge(placedDiskDesc, float64(placed.Disk))
	gauge(freeCPUsDesc, free.CPU)
	gauge(freeMemoryDesc, float64(free.RAM))
	gauge(freeDiskDesc, float64(free.Disk))
}
