package leader

import (
	"maps"
	"slices"
)

// portInUse is a place.Need.PortInUse. A task that has terminated counts too, because its
// resources take a moment to be offered again.
func (l *Leader) portInUse(agent string, port int) bool {
	return slices.ContainsFunc(l.tasksOn[agent], func(id string) bool {
		return slices.Contains(slices.Collect(maps.Values(l.state.Tasks[id].Ports)), port)
	})
}
