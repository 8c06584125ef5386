package aurora

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// expandUpdateStatuses expands the values of --status, which may name groups, to update statuses.
func expandUpdateStatuses(names []string) ([]string, error) {
	var (
		paused   = []string{v1.UpdateForwardPaused, v1.UpdateBackPaused}
		blocked  = []string{v1.UpdateForwardAwaitingPulse, v1.UpdateBackAwaitingPulse}
		failed   = []string{"ERROR", v1.UpdateFailed, v1.UpdateRolledBack} // only Aurora has ERROR
		active   = slices.Concat(paused, blocked, []string{v1.UpdateRollingForward, v1.UpdateRollingBack})
		inactive = slices.Concat(failed, []string{v1.UpdateRolledForward, v1.UpdateAborted})
		all      = slices.Concat(active, inactive)
	)
	groups := map[string][]string{
		"paused": paused, "blocked": blocked, "failed": failed, "succeeded": {v1.UpdateRolledForward},
		"active": active, "inactive": inactive, "all": all,
	}
	for _, status := range all {
		groups[status] = []string{status}
	}
	var statuses []string
	for _, name := range names {
		if groups[name] == nil {
			return nil, fmt.Errorf("invalid update status %s: expected a status, or active, inactive, paused, blocked, failed, succeeded or all", task.Quote(name))
		}
		statuses = append(statuses, groups[name]...)
	}
	return statuses, nil
}
