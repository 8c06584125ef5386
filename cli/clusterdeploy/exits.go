package clusterdeploy

import (
	"context"
	"slices"

	"github.com/dewarhq/dewar/cli/schedutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/taskview"
)

// A process that exits with status 0 and is restarted has not failed, so the scheduler never learns of it.
// Only the observers can tell whether an update has made a server do that. One instance stands for all.
//
// The old task is read while the update runs. If that has no result by the end of the update, the observers
// count as absent, and the deployment does not wait for them.

// mustStayUp reports whether a process is restarted after an exit that the file does not declare intended.
func (d *deployment) mustStayUp(p task.Process) bool {
	return p.Daemon && !p.Ephemeral && !p.Final && !slices.Contains(d.periodic, p.Name)
}

// readOldRuns begins to read the runs of a task that a step's update replaces. stop ends that at once, and
// returns the result, or nil.
func (d *deployment) readOldRuns(ctx context.Context, s *step) (stop func() schedutil.TaskRuns) {
	old := findRunningTask(s.status, func(revision int) bool { return revision != s.revision })
	if old == nil || !slices.ContainsFunc(s.spec.Task.Processes, d.mustStayUp) {
		return func() schedutil.TaskRuns { return nil }
	}
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan schedutil.TaskRuns, 1)
	go func() { result <- schedutil.ReadRuns(ctx, d.client, old.ID) }()
	return func() schedutil.TaskRuns {
		cancel()
		return <-result
	}
}

// warnAboutUpdatedTask calls warnAboutExits for a running task of the step's revision.
func (d *deployment) warnAboutUpdatedTask(ctx context.Context, s *step, before schedutil.TaskRuns) {
	if len(before) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, schedutil.RunsTimeout)
	defer cancel()
	status, err := d.client.JobStatus(ctx, s.Job)
	if err != nil {
		return // the waits report an outage
	}
	updated := findRunningTask(status, func(revision int) bool { return revision == s.revision })
	if updated != nil {
		d.warnAboutExits(ctx, s, before, updated.ID)
	}
}

// warnAboutExits warns about the processes that have begun to exit in a new task; see taskview.BeganToExit.
func (d *deployment) warnAboutExits(ctx context.Context, s *step, before schedutil.TaskRuns, id string) {
	if len(before) == 0 {
		return
	}
	after := schedutil.ReadRuns(ctx, d.client, id)
	for _, p := range s.spec.Task.Processes {
		if d.mustStayUp(p) && taskview.BeganToExit(before[p.Name], after[p.Name]) {
			d.IO.Logf("warning: in job %s, %s %s", s.Job, p.Name, taskview.KeepsExitingWarning)
		}
	}
}

// findRunningTask returns the running task of the first instance whose revision is selected, or nil.
// status may be nil.
func findRunningTask(status *v1.JobStatus, isSelected func(revision int) bool) *v1.Task {
	if status == nil {
		return nil
	}
	for _, i := range status.Each {
		if i.Task != nil && i.Task.Status == v1.TaskRunning && isSelected(i.Task.Revision) {
			return i.Task
		}
	}
	return nil
}
