package job

import (
	"context"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

// explainAllJobs explains the instances that have a problem, and the updates that "job list" flags.
// Instances that were stopped, have succeeded or wait for their schedule have none.
func explainAllJobs(ctx context.Context, opts *jobutil.QueryOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	list, err := c.ListJobs(ctx, "")
	if err != nil {
		return err
	}
	found := false
	for _, job := range list {
		why, err := explainProblems(ctx, c, job.Key)
		switch {
		case client.IsNotFound(err): // removed in the meantime
			continue
		case err != nil:
			return err
		case len(why.Instances) == 0 && why.Missing == "" && why.Stale == nil && job.UpdateState == "":
			continue
		}
		found = true
		if err := opts.Print(why, jobs.Why(why)); err != nil {
			return err
		}
	}
	if opts.JSON {
		return nil
	}
	status, err := c.ClusterStatus(ctx)
	if err != nil {
		return err
	}
	for _, warning := range status.Warnings {
		if err := opts.IO.Printf("cluster: %s\n", text.Printable(warning.Message)); err != nil {
			return err
		}
	}
	if found || len(status.Warnings) > 0 {
		return nil
	}
	if len(list) == 0 {
		return opts.IO.Printf("no problems found\n")
	}
	return opts.IO.Printf("no problems found in task states and health checks; to inspect a job on its hosts, run \"dewar job why KEY\"\n")
}

// explainProblems explains only those instances of a job that have a problem.
func explainProblems(ctx context.Context, c *client.Client, key string) (*v1.Why, error) {
	why, err := c.ExplainJob(ctx, key, client.AllInstances)
	if err != nil || len(why.Instances) == 0 {
		return why, err
	}
	status, err := c.JobStatus(ctx, key)
	if err != nil {
		return nil, err
	}
	problems := []v1.WhyInstance{}
	for _, explained := range why.Instances {
		if explained.Instance >= len(status.Each) {
			continue
		}
		i := &status.Each[explained.Instance]
		failed := i.Wanted == v1.InstanceDone && explained.Status != v1.TaskFinished
		if i.Wanted == v1.InstanceRunning || failed || jobs.IsUnkillable(&explained) {
			problems = append(problems, explained)
		}
	}
	why.Instances = problems
	return why, nil
}
