package processgraph

import (
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/taskview"
	"github.com/dewarhq/dewar/view/web"
)

const maxProcesses = 50

// Draw returns the graph of a task, with the states of its processes. link returns the URL for a
// process, and may be nil. The graph is empty if there are no dependencies or too many processes to
// fit.
func Draw(t task.Task, processes []taskview.ProcessOverview, link func(process string) string) web.Graph {
	if len(t.Processes) > maxProcesses {
		return web.Graph{}
	}
	nodes := make([]web.Node, len(t.Processes))
	index := make(map[string]int)
	for i, p := range t.Processes {
		index[p.Name] = i
		nodes[i] = web.Node{Name: p.Name, Last: p.Final}
		if link != nil {
			nodes[i].To = link(p.Name)
		}
	}
	for _, p := range processes {
		if i, ok := index[p.Name]; ok {
			nodes[i].State = nodeState(p)
			nodes[i].Broken = p.Broken
		}
	}
	var edges [][2]int
	for _, e := range taskview.Edges(t) {
		edges = append(edges, [2]int{index[e.From], index[e.To]})
	}
	if len(edges) == 0 {
		return web.Graph{}
	}
	return web.NewGraph(nodes, edges)
}

// nodeState is taskview.GraphState for an overview, in which only a check can break a running process.
func nodeState(p taskview.ProcessOverview) string {
	if p.Broken && p.State == string(machine.Running) {
		return taskview.Verdict(judge.Unhealthy)
	}
	return p.State
}
