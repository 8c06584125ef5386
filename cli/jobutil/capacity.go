package jobutil

import (
	"context"
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

// CapacityCauses returns, by job key, the jobs.CapacityCause of the first few jobs that may have one and
// have no worse problem. Only the leader knows it, and has to evaluate every agent, so the caller must not
// depend on the result.
func CapacityCauses(ctx context.Context, c *client.Client, list []v1.Job) map[string]string {
	const timeout = 2 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var pending, replacing, updating []v1.Job
	for _, job := range list {
		isUpdating := job.State == "UPDATING"
		// The state does not show a pending task while the one that it is to replace is ready.
		hidesPending := (isUpdating || job.State == v1.TaskRunning) && job.Tasks[v1.TaskPending] > 0
		switch {
		case job.Stale != nil:
		case job.State == v1.TaskPending:
			pending = append(pending, job)
		case hidesPending:
			replacing = append(replacing, job)
		case isUpdating:
			updating = append(updating, job)
		}
	}
	candidates := slices.Concat(pending, replacing, updating)
	causes := map[string]string{}
	for _, job := range candidates[:min(len(candidates), jobs.MaxExplainedJobs)] {
		why, err := explainCapacity(ctx, c, &job)
		if err != nil {
			break
		}
		causes[job.Key] = jobs.CapacityCause(why)
	}
	return causes
}

// explainCapacity explains the whole job or, if its state hides a pending task, that task's instance. The
// former omits an instance whose old task is ready during an overlap.
func explainCapacity(ctx context.Context, c *client.Client, job *v1.Job) (*v1.Why, error) {
	if job.State == v1.TaskPending || job.Tasks[v1.TaskPending] == 0 {
		return c.ExplainJob(ctx, job.Key, client.AllInstances)
	}
	status, err := c.JobStatus(ctx, job.Key)
	if err != nil {
		return nil, err
	}
	instance := client.AllInstances
	if t := delayedTask(status); t != nil {
		instance = t.Instance
	}
	return c.ExplainJob(ctx, job.Key, instance)
}
