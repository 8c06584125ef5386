package schedutil

import (
	"context"
	"time"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/taskview"
)

// RunsTimeout limits the requests for the runs of a task.
const RunsTimeout = 3 * time.Second

// TaskRuns holds the retained runs of a task by process.
type TaskRuns map[string][]taskview.RunOverview

// ReadRuns returns nil if the scheduler or the host's observer cannot report the runs.
func ReadRuns(ctx context.Context, c *client.Client, id string) TaskRuns {
	ctx, cancel := context.WithTimeout(ctx, RunsTimeout)
	defer cancel()
	list, err := c.TaskRuns(ctx, id)
	if err != nil {
		return nil
	}
	runs := make(TaskRuns)
	for _, r := range list.Runs {
		runs[r.Process] = append(runs[r.Process], taskview.RunOverview{
			Run:        r.Run,
			State:      machine.RunState(r.State),
			Uptime:     time.Duration(r.Uptime * float64(time.Second)),
			StopSignal: r.StopSignal,
		})
	}
	return runs
}
