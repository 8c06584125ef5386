package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
)

// failingCommand replaces the processes of a service in the demo.
const failingCommand = `echo "this version cannot start" >&2; exit 1`

// runFailingUpdate updates the largest service to a version that fails, and checks that the
// scheduler rolls it back.
func (d *recoveryDemo) runFailingUpdate(ctx context.Context) (string, error) {
	before := d.await(ctx, func([]v1.JobStatus) bool { return true })
	if before == nil {
		return "", notRecovered(ctx, "not all jobs are running")
	}
	var job *v1.JobStatus
	for i := range before {
		if j := &before[i]; j.Service && j.Key != outageJobKey && (job == nil || j.Instances > job.Instances) {
			job = j
		}
	}
	if job == nil {
		return "", errSkipped
	}
	d.report(fmt.Sprintf("updating %s to a version that cannot start", job.Key), true)
	start := time.Now()
	if err := d.submitFailingUpdate(ctx, job.Key); err != nil {
		return "", notRecovered(ctx, err.Error())
	}
	var last v1.Update
	after := d.await(ctx, func([]v1.JobStatus) bool {
		if updates, err := d.client.ListUpdates(ctx, job.Key); err == nil && len(updates) > 0 {
			last = updates[0]
		}
		return last.Over
	})
	if after == nil || last.Status != v1.UpdateRolledBack {
		return "", notRecovered(ctx, fmt.Sprintf("the update of %s is %s", job.Key, last.Status))
	}
	return fmt.Sprintf("rolled back in %s; %d of %d instances kept running", format.Duration(time.Since(start)), countUnchanged(job, after), job.Instances), nil
}

// submitFailingUpdate starts the update.
func (d *recoveryDemo) submitFailingUpdate(ctx context.Context, key string) error {
	data, err := d.client.JobConfig(ctx, key)
	if err != nil {
		return err
	}
	var file struct {
		Jobs []task.Job `json:"jobs"`
	}
	if err := json.Unmarshal(data, &file); err != nil || len(file.Jobs) != 1 {
		return fmt.Errorf("read the configuration of %s: %w", key, cmp.Or(err, errors.New("expected one job")))
	}
	job := &file.Jobs[0]
	process := task.DefaultProcess()
	process.Name, process.Cmdline = "new", failingCommand
	neverReady := task.DefaultCheck() // on a busy host, the process can take longer to fail than it is watched
	neverReady.Name = "ready"
	neverReady.Role = task.Readiness
	neverReady.Shell = "false"
	process.Checks = []task.Check{neverReady}
	failing := task.DefaultTask()
	failing.Name = job.Task.Name
	failing.Resources = job.Task.Resources
	failing.Processes = []task.Process{process}
	failing.FillIn()
	job.Task = failing
	job.Update = new(task.DefaultUpdateConfig())
	job.Update.Watch = task.Duration(time.Second) // the default is too long for a live demo
	_, err = d.client.UpdateJob(ctx, job, client.UpdateOptions{Reason: "demo"})
	return err
}

// countUnchanged returns how many instances of a job have the same tasks as before.
func countUnchanged(before *v1.JobStatus, after []v1.JobStatus) (n int) {
	for _, j := range after {
		for i := 0; j.Key == before.Key && i < min(len(j.Each), len(before.Each)); i++ {
			if a, b := before.Each[i].Task, j.Each[i].Task; a != nil && b != nil && a.ID == b.ID {
				n++
			}
		}
	}
	return n
}
