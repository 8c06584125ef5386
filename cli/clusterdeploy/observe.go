package clusterdeploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/cli/jobutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

// observation is the state of a job on the cluster.
type observation struct {
	status *v1.JobStatus // nil if the job does not exist
	diff   *v1.Diff      // from the job to the file, including the size and instances with other revisions
	update *v1.Update    // the latest; nil if there is none

	newDatabase string // for a batch job that has succeeded, see findNewDatabase
	staysEmpty  bool   // the service was scaled to 0, and keeps that size
}

// observe reads the state of a job. It repeats the requests if the job is revised between them,
// because one configuration's success must not be taken for another's. With keepScale, it gives spec
// the size that the service has.
func observe(ctx context.Context, c *client.Client, spec *task.Job, keepScale bool) (observation, error) {
	var o observation
	for {
		status, err := c.JobStatus(ctx, client.JobKey(spec))
		if err != nil && !client.IsNotFound(err) {
			return o, err
		}
		if o.diff != nil && version(status) == version(o.status) {
			o.status = status
			return o, nil
		}
		o = observation{status: status}
		isService := status != nil && status.Service
		isScalable := spec.Service && !spec.Everywhere
		if keepScale && isService && isScalable {
			o.staysEmpty = status.Instances == 0
			spec.Instances = cmp.Or(status.Instances, spec.Instances)
		}
		if o.diff, err = c.DiffJob(ctx, spec); err != nil {
			return o, err
		}
		if o.staysEmpty { // these assume that the file's instances start
			o.diff.Lines = slices.DeleteFunc(o.diff.Lines, func(line string) bool { return task.IsDifferenceIn(line, "instances") })
			o.diff.Quota = nil
			o.diff.Warning = ""
		}
		if !isService {
			continue
		}
		updates, err := c.ListUpdates(ctx, status.Key)
		if err != nil && !client.IsNotFound(err) {
			return o, err
		}
		if len(updates) > 0 {
			o.update = &updates[0]
		}
	}
}

// version identifies the revisions of a job, which may be nil. A removed job starts at revision 1 again.
func version(status *v1.JobStatus) string {
	if status == nil {
		return ""
	}
	return fmt.Sprint(status.Created.UnixNano(), status.Revision, max(status.Revision, status.NewestRevision))
}

// matchesFile reports whether the job has the file's configuration, or is being updated to it.
func (o *observation) matchesFile() bool {
	switch {
	case o.status == nil:
		return false
	case o.diff.MatchesUpdate != nil:
		return *o.diff.MatchesUpdate
	}
	isLater := func(use v1.RevisionUse) bool { return use.Revision > o.status.Revision }
	others := o.status.OtherRevisions // the diff has a line for each
	return len(o.diff.Lines) <= len(others) && !slices.ContainsFunc(others, isLater)
}

// isActive reports whether the job is scheduled, is updating, or has an instance that is meant to run, even
// if that is pending or keeps crashing.
func (o *observation) isActive() bool {
	wanted := jobutil.InstancesThatAre(o.status, v1.InstanceRunning)
	return len(wanted) > 0 || o.isScheduled() || o.isUpdating()
}

// isUpdating reports whether an update is in progress, which includes a pause and a rollback.
func (o *observation) isUpdating() bool { return o.update != nil && !o.update.Over }

func (o *observation) isScheduled() bool {
	return o.status.Cron != "" && o.status.CronHeld != v1.CronKilled
}

// hasSucceeded reports whether every instance has succeeded with the job's current revision.
func (o *observation) hasSucceeded() bool {
	return !slices.ContainsFunc(o.status.Each, func(i v1.Instance) bool {
		return i.Task == nil || i.Task.Status != v1.TaskFinished || i.Task.Revision != o.status.Revision
	})
}

// hasUnknownResult reports whether a batch job is over, and only discarded records could show whether
// it has succeeded.
func (o *observation) hasUnknownResult() bool {
	p := jobs.ComputeProgress(o.status, jobs.Finished, nil)
	return p.Done() && p.Failed == "" && len(p.Unknown) > 0
}
