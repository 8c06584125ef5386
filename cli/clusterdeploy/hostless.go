package clusterdeploy

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dewarhq/dewar/cli/jobutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

// A dead host of one service must neither hold up the other jobs nor undo a good release. An instance that
// lacks a host through no fault of the deployment is hostless (findHostless). The stages do not wait for it.
// It is awaited last, for start_timeout, and if it is still not ready, the outcome is outcomeHostsAbsent.
//
// An update does not wait for such instances either. The scheduler lists them as Skipped, and their next task
// has the new revision.

// absenceError is the failure of a deployment in which every job has succeeded, except that hostless
// instances are not ready. That says nothing about the release, so it is not undone.
type absenceError struct{ error }

func (e absenceError) Unwrap() error { return e.error }

func isAbsence(err error) bool {
	_, ok := errors.AsType[absenceError](err)
	return ok
}

// findLostHosts returns the instances that an update has skipped although they once had a host for its
// revision. Unlike a host that was drained or dead beforehand, that loss may be the release's fault.
func (d *deployment) findLostHosts(ctx context.Context, u *v1.Update) (lost []int, err error) {
	if len(u.Skipped) == 0 || u.Status != v1.UpdateRolledForward {
		return nil, nil
	}
	tasks, err := d.client.JobHistory(ctx, u.Job, client.AllInstances)
	for _, t := range tasks {
		if t.Revision == u.Revision && t.Agent != "" && slices.Contains(u.Skipped, t.Instance) {
			lost = append(lost, t.Instance)
		}
	}
	return lost, err
}

// hasSkipped reports whether the update of a service has skipped an instance that had no host for it.
func (s *step) hasSkipped(instance int) bool {
	return s.rollout != nil && slices.Contains(s.rollout.Skipped, instance) && !slices.Contains(s.lostHosts, instance)
}

// isUntouched reports whether the deployment cannot be the reason that an instance has no host.
func (s *step) isUntouched(i *v1.Instance) bool {
	if s.Action == actionNone {
		return !slices.Contains(s.lostHosts, i.Instance)
	}
	predatesUpdate := s.rollout != nil && i.Task.Revision < s.rollout.Revision
	return predatesUpdate || s.hasSkipped(i.Instance)
}

// findHostless returns the instances that other jobs need not wait for, while a majority is ready: those
// that are pending or unreachable through no fault of the deployment, and those that an update has left
// running on a draining host.
func (s *step) findHostless(status *v1.JobStatus) (hostless []int) {
	if status.Rolling != "" {
		return nil
	}
	ready := 0
	for _, i := range status.Each {
		switch {
		case !hasWantedTask(&i), status.Stale.Affects(i.Instance), jobs.CrashLooping(&i):
			// It is neither ready nor hostless.
		case jobs.Serves(&i):
			ready++
			if s.hasSkipped(i.Instance) && isOutdated(status, i.Instance) {
				hostless = append(hostless, i.Instance)
			}
		case !s.isUntouched(&i):
			// The release may be the cause, so the instance is awaited now.
		case i.Task.Status == v1.TaskPartitioned:
			hostless = append(hostless, i.Instance)
		case i.Task.Status == v1.TaskPending && statusAge(status, i.Task) >= minHostAbsence:
			hostless = append(hostless, i.Instance)
		}
	}
	if 2*ready <= len(jobutil.InstancesThatAre(status, v1.InstanceRunning)) {
		return nil
	}
	return hostless
}

// skippedWait returns the longest start_timeout of the services whose hostless instances were not awaited.
// A service that is deployed next may need the same hosts, and must not fail for its earlier start.
func (d *deployment) skippedWait() (longest time.Duration) {
	for _, s := range d.steps {
		if len(s.Hostless) > 0 {
			longest = max(longest, time.Duration(updateConfig(s.spec).StartTimeout))
		}
	}
	return longest
}

// coversAllHosts reports whether a service has instances: all, and no eligible host is left for its
// hostless instances, so that the scheduler is going to remove them. A host that lacks capacity is
// still eligible.
func (d *deployment) coversAllHosts(ctx context.Context, s *step) bool {
	if !s.spec.Everywhere {
		return false
	}
	ineligible := []string{v1.VetoLimit, v1.VetoConstraint, v1.VetoDedicated, v1.VetoExcluded}
	isEligible := func(v v1.Veto) bool { return !slices.Contains(ineligible, v.Code) }
	for _, instance := range s.Hostless {
		why, err := d.client.ExplainJob(ctx, s.Job, instance)
		if err != nil || len(why.Instances) == 0 { // the wait continues, and reports an outage
			return false
		}
		vetoes := why.Instances[0].Vetoes
		if vetoes == nil || vetoes.Agents == 0 { // nothing is known about the hosts
			return false
		}
		if vetoes.Fit > 0 || slices.ContainsFunc(vetoes.Reasons, isEligible) {
			return false
		}
	}
	return true
}

// printHostless names the instances that were hostless when their services were last read.
func (d *deployment) printHostless() {
	for _, s := range d.steps {
		if len(s.Hostless) > 0 {
			d.IO.Logf(`warning: job %s has no host for %s; see "dewar job why %[1]s"`, s.Job, jobs.FormatInstances(s.Hostless))
		}
	}
}
