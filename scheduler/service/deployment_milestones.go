package service

import (
	"maps"
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

// A deployment can succeed while no client is running, for example when a user promotes its last canary.
// By the time that the command is repeated, others may have deployed the same jobs again, so their
// present state does not show that success. Their history does.
//
// A milestone is a moment at which one of the jobs completed a revision, and all of them were working.
// The scheduler does not have the deployment's file, so it lists all milestones since the last change. The
// client looks for one at which each job had one of its matchingRevisions.

// matchingRevisions returns the retained revisions of a job that have the desired configuration. Scaling
// creates no revision, so the instance count of a service is ignored.
func matchingRevisions(p Principal, j *core.Job, desired *task.Job) []int {
	var matching []int
	for _, revision := range slices.Sorted(maps.Keys(j.Configs)) {
		config := j.Configs[revision].Job
		if config.Service {
			config.Instances = desired.Instances
		}
		HideSecrets(p, &config)
		if len(task.DiffJobs(config, *desired)) == 0 {
			matching = append(matching, revision)
		}
	}
	return matching
}

// findMilestones returns the milestones of some jobs that are not before since, oldest first.
func findMilestones(state *core.State, jobs []*core.Job, since time.Time) []v1.Milestone {
	var histories []jobHistory
	var times []time.Time
	for _, j := range jobs {
		h := readJobHistory(state, j)
		histories = append(histories, h)
		for _, period := range h.periods {
			if !period.completed.Before(since) {
				times = append(times, period.completed)
			}
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	var milestones []v1.Milestone
	for _, at := range slices.CompactFunc(times, time.Time.Equal) {
		if milestone, ok := milestoneAt(histories, at); ok {
			milestones = append(milestones, milestone)
		}
	}
	return milestones
}

// milestoneAt returns the revisions that jobs had at a time. It returns false unless all were working.
func milestoneAt(histories []jobHistory, at time.Time) (v1.Milestone, bool) {
	var milestone v1.Milestone
	for _, h := range histories {
		period := h.periodAt(at)
		if !h.wasWorking(period, at) {
			return v1.Milestone{}, false
		}
		milestone.Jobs = append(milestone.Jobs, v1.CompletedRevision{
			Job:       string(h.job.Key),
			Revision:  period.revision,
			At:        period.completed,
			Instances: h.job.Configs[period.revision].Job.Instances,
			Ready:     h.countReady(at),
		})
	}
	return milestone, true
}

// jobHistory is what the scheduler retains about the past of a job.
type jobHistory struct {
	job     *core.Job
	tasks   []*core.Task
	periods []revisionPeriod // oldest first
}

// revisionPeriod is the time in which a revision was the current one of its job. It lasts until the next begins.
type revisionPeriod struct {
	revision int
	began    time.Time // the end of its update or, if it had none, its submission

	// completed equals began, except that a batch job completes when its last instance succeeds. It is
	// zero if that has not happened, and for a service whose update has proved nothing.
	completed time.Time
}

func readJobHistory(state *core.State, j *core.Job) jobHistory {
	h := jobHistory{job: j, tasks: state.TasksOf(j.Key)}
	for _, revision := range slices.Sorted(maps.Keys(j.Configs)) {
		result := state.RevisionResult(j, revision)
		if !result.Complete() && result != core.ResultUnverified {
			continue // it never became current
		}
		config := j.Configs[revision]
		period := revisionPeriod{revision: revision, began: config.At}
		if u := j.UpdateTo(revision); u != nil {
			period.began = u.Steps[len(u.Steps)-1].At
		}
		switch {
		case !config.Job.Service && config.Job.CronSchedule == "":
			period.completed = h.successTime(revision)
		case result.Complete(), j.Size == 0:
			period.completed = period.began
		}
		h.periods = append(h.periods, period)
	}
	return h
}

// successTime returns when every instance of a batch job had succeeded with a revision, or zero.
func (h jobHistory) successTime(revision int) time.Time {
	first := map[int]time.Time{} // success, by instance
	for _, t := range h.tasks {
		if t.Revision != revision || t.Status != core.TaskFinished {
			continue
		}
		if at, found := first[t.Instance]; !found || t.Since().Before(at) {
			first[t.Instance] = t.Since()
		}
	}
	var last time.Time
	for instance := range h.job.Configs[revision].Job.Instances {
		at, found := first[instance]
		if !found {
			return time.Time{}
		}
		if at.After(last) {
			last = at
		}
	}
	return last
}

// periodAt returns the period that includes a time, or the zero value if none is retained.
func (h jobHistory) periodAt(at time.Time) revisionPeriod {
	for _, period := range slices.Backward(h.periods) {
		if !period.began.After(at) {
			return period
		}
	}
	return revisionPeriod{}
}

// wasWorking reports whether the job had completed the revision of a period by a time. A service must also
// have been ready then, and no instance may have served with another configuration.
func (h jobHistory) wasWorking(period revisionPeriod, at time.Time) bool {
	if period.completed.IsZero() || period.completed.After(at) {
		return false
	}
	config := h.job.Configs[period.revision]
	if !config.Job.Service || h.job.Size == 0 {
		return true
	}
	for _, t := range h.tasks {
		if t.Revision == period.revision || readyShare([]*core.Task{t}, at) == 0 {
			continue
		}
		if !core.SameTasks(h.job.Configs[t.Revision], config) {
			return false
		}
	}
	return readyShare(h.tasks, at) == 1
}

// countReady returns the number of instances that were ready at a time.
func (h jobHistory) countReady(at time.Time) int {
	ready := map[int]bool{}
	for _, t := range h.tasks {
		if readyShare([]*core.Task{t}, at) > 0 {
			ready[t.Instance] = true
		}
	}
	return len(ready)
}

// readyShare returns the share of the instances of some tasks that were ready at a time, from 0 to 1.
func readyShare(tasks []*core.Task, at time.Time) float64 {
	sla, _ := core.Measure(tasks, at, at.Add(time.Millisecond))
	return sla.Uptime
}
