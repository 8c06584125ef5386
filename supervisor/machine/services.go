package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Services returns the indexes of a task's service processes: those that have a restart policy, and
// are neither ephemeral nor steps whose success or exit another process waits for.
func Services(t *task.Task) []int {
	isStep := make(map[string]bool)
	for _, edge := range slices.Concat(t.Edges()...) {
		if edge.When == task.WhenSuccess || edge.When == task.WhenExit {
			isStep[edge.Process] = true
		}
	}
	var indexes []int
	for i, p := range t.Processes {
		if HasRestartPolicy(p) && !p.Ephemeral && !isStep[p.Name] {
			indexes = append(indexes, i)
		}
	}
	return indexes
}
