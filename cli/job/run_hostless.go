package job

import (
	"context"
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/view/jobs"
)

// findHostless returns the instances that other jobs need not wait for: those of an unchanged service
// that are pending or unreachable while a majority is ready.
func (s *step) findHostless(status *v1.JobStatus, now time.Time) (hostless []int) {
	if s.Action != actionNone || status.Rolling != "" {
		return nil
	}
	ready := 0
	for _, i := range status.Each {
		switch {
		case i.Wanted != v1.InstanceRunning, i.Task == nil, status.Stale.Affects(i.Instance), jobs.CrashLooping(&i):
		case jobs.Ready(i.Task), jobs.Ready(i.Older):
			ready++
		case i.Task.Status == v1.TaskPartitioned, i.Task.Status == v1.TaskPending && statusAge(status, i.Task, now) >= minHostAbsence:
			hostless = append(hostless, i.Instance)
		}
	}
	if 2*ready <= len(instancesThatAre(status, v1.InstanceRunning)) {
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
		if vetoes == nil || vetoes.Agents == 0 || vetoes.Fit > 0 || slices.ContainsFunc(vetoes.Reasons, isEligible) {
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
