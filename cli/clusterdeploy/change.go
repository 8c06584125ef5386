package clusterdeploy

import (
	"slices"

	"github.com/dewarhq/dewar/cli/jobutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// change is what this command, or another attempt at the same deployment, has done to a service or cron job.
type change struct {
	before     *v1.Job // the revision and size to return to; nil if the job is new, or was of another kind
	wasStopped bool    // the change has started a stopped job
	revision   int     // that the command has created
	instances  int     // that the command has deployed
	isOwn      bool    // this command has made the change, and so needs no record to undo it

	// These come from the scheduler's records.
	isRollingBack bool // the update to revision is being rolled back
	undoRevision  int  // that an attempt has created to undo the change; 0 if none has
	final         bool // it is another attempt's, and no longer recorded: the deployment is finished, or it was rolled back

	superseded bool  // someone else has since deployed, stopped or removed the job
	undone     bool  // the job has its previous revision and size
	undoErr    error // why an attempt to undo the change has failed
}

// recordChange records that the request of a step has created a revision.
func (s *step) recordChange() {
	s.change = &change{revision: s.revision, instances: s.spec.Instances, isOwn: true}
	if s.staysEmpty {
		s.change.instances = 0
	}
	if s.status != nil && kindOf(s.status.Service, s.status.Cron) == s.Kind {
		s.change.before = &s.status.Job
		s.change.wasStopped = s.Action == actionCreate && s.status.Instances > 0
	}
}

func (d *deployment) hasChanges() bool {
	return slices.ContainsFunc(d.steps, func(s *step) bool { return s.change != nil })
}

// review updates what is known about the change of a step from an observation of its job.
func (s *step) review(o *observation) {
	s.change.superseded = s.change.isSupersededIn(o)
	if o.update != nil && o.update.Revision == s.change.revision {
		s.rollout = o.update
	}
}

// isSupersededIn reports whether someone else has deployed, stopped or removed a job since the change.
// A deployment that was rolled back does not count.
func (c *change) isSupersededIn(o *observation) bool {
	status := o.status
	newest := max(c.revision, c.undoRevision)
	isLater := func(use v1.RevisionUse) bool { return use.Revision > newest }
	switch {
	case status == nil:
		return true
	case c.before != nil && !c.before.Created.Equal(status.Created): // removed, and created again
		return true
	case status.Revision > newest, slices.ContainsFunc(status.OtherRevisions, isLater):
		return true
	case o.isUpdating():
		return o.update.Revision > newest
	case status.Cron != "":
		return !o.isScheduled()
	}
	isStopped := len(jobutil.InstancesThatAre(status, v1.InstanceRunning)) == 0
	return isStopped && status.Instances > 0 // scaling to 0 is not a stop
}
