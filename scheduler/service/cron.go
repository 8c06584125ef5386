package service

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/cron"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// maxNextRuns limits the number of upcoming run times that a request may ask for.
const maxNextRuns = 1000

// dueLayout formats the time of a run in messages.
const dueLayout = "2006-01-02 15:04 -07:00"

// Cron returns the schedule of a cron job, with its next count run times and its last runs.
func (s *Service) Cron(p Principal, key fsm.Key, count int) (v1.Cron, error) {
	if count > maxNextRuns {
		return v1.Cron{}, errorf(Invalid, "next", "next is too large: %d (limit %d)", count, maxNextRuns)
	}
	v, err := s.viewJob(p, key)
	if err != nil {
		return v1.Cron{}, err
	}
	if v.Cron == nil {
		return v1.Cron{}, errorf(Conflict, "", "job %s has no cron_schedule", v.Key)
	}
	config := &v.Configs[v.Revision].Job
	zone, err := cron.Zone(config.CronTimezone)
	if err != nil {
		return v1.Cron{}, err
	}
	out := v1.Cron{Job: string(v.Key), Schedule: config.CronSchedule, Timezone: zone.String(), Held: string(v.Cron.Suspended), Runs: []v1.CronRun{}}
	out.Failing = describeFailingRun(v.Job)
	out.Next, err = nextRuns(v.Job, time.Now(), count)
	if err != nil {
		return v1.Cron{}, err
	}
	for _, run := range append([]*fsm.CronRun{v.Cron.Waiting, v.Cron.Running}, reversedRuns(v.Cron.RecentRuns)...) {
		if run != nil {
			out.Runs = append(out.Runs, convertCronRun(run, run == v.Cron.Waiting, zone))
		}
	}
	return redacted(p, key, out), nil
}

func reversedRuns(runs []*fsm.CronRun) []*fsm.CronRun {
	runs = slices.Clone(runs)
	slices.Reverse(runs)
	return runs
}

func convertCronRun(run *fsm.CronRun, waiting bool, zone *time.Location) v1.CronRun {
	out := v1.CronRun{
		Due:    run.Due.In(zone),
		First:  run.First,
		Why:    wording.Reword(run.Why),
		Began:  run.Began,
		Ended:  run.Ended,
		Status: run.Status(),
		Tasks:  map[string]int{},
	}
	if !run.First.IsZero() {
		out.First = run.First.In(zone)
	}
	if waiting {
		out.Status = fsm.RunWaits
	}
	for status, n := range run.Tasks {
		out.Tasks[string(status)] = n
	}
	return out
}

// nextRuns returns up to count upcoming run times. It returns none if the job is not a cron job
// or its schedule is paused.
func nextRuns(j *fsm.Job, now time.Time, count int) ([]time.Time, error) {
	times := []time.Time{}
	if j.Cron == nil || j.Cron.Suspended != "" {
		return times, nil
	}
	config := &j.Configs[j.Revision].Job
	schedule, err := cron.Parse(config.CronSchedule, config.CronTimezone)
	if err != nil {
		return nil, err
	}
	at := now
	for range count {
		at = query.NextRun(j.Cron, schedule, at)
		if at.IsZero() {
			break
		}
		times = append(times, at)
	}
	return times, nil
}

// describeSchedule describes a cron job's schedule and next run. It returns "" for other jobs.
func describeSchedule(j *fsm.Job) string {
	if j.Cron == nil {
		return ""
	}
	times, err := nextRuns(j, time.Now(), 1)
	config := &j.Configs[j.Revision].Job
	switch {
	case err != nil:
		return err.Error()
	case len(times) == 0:
		return fmt.Sprintf(`%s (%s; run "dewar cron resume %s")`, config.CronSchedule, j.Cron.Suspended, j.Key)
	}
	return fmt.Sprintf("%s, next run at %s", config.CronSchedule, times[0].Format(dueLayout))
}

// describeFailingRun explains why a cron job is not succeeding, or returns "".
func describeFailingRun(j *fsm.Job) string {
	run := query.FailingRun(j)
	if run == nil {
		return ""
	}
	zone, err := cron.Zone(j.Configs[j.Revision].Job.CronTimezone)
	if err != nil { // describeSchedule reports it
		zone = time.UTC
	}
	subject := "the run of " + run.Due.In(zone).Format(dueLayout)
	switch fsm.RunResult(run.Tasks) {
	case fsm.TaskFailed:
		return subject + " failed"
	case fsm.TaskKilled:
		return subject + " was " + wording.Reword(run.Why)
	case fsm.StatusDiscarded:
		return subject + " has an unknown result"
	}
	return subject + " has not finished, and two or more runs have been due since"
}

// stoppedRunWarning returns a warning if "dewar cron start" has stopped any of the tasks that it changed.
func stoppedRunWarning(changed []*fsm.Task) string {
	for _, t := range changed {
		if t.KillReason != "" {
			return fmt.Sprintf("stopping the current run of %s; the new run replaces it", t.Job)
		}
	}
	return ""
}

// ControlCron starts a run of a cron job, or pauses, resumes or removes its schedule.
func (s *Service) ControlCron(ctx context.Context, c Caller, control fsm.CronControlled) (v1.Done, error) {
	if err := checkReason(control.Reason); err != nil {
		return v1.Done{}, err
	}
	if control.Action == v1.ActionDeschedule {
		return s.propose(ctx, c, fsm.Event{Killed: &fsm.Killed{Job: control.Job, OnlySchedule: true, Reason: control.Reason}}, "descheduled")
	}
	done, err := s.propose(ctx, c, fsm.Event{CronControlled: &control}, cronActionMessages[control.Action])
	if err == nil && control.Action == fsm.CronStart && hasQueuedRun(findJob(s.store, control.Job)) {
		done.Said = "queued; it starts when the current run has ended"
	}
	return done, err
}

// hasQueuedRun reports whether a run of a job, which may be nil, waits because of cron_collision_policy: queue.
func hasQueuedRun(j *fsm.Job) bool {
	if j == nil || j.Cron == nil {
		return false
	}
	return j.Cron.Waiting != nil && j.Configs[j.Revision].Job.CronCollision == task.CollisionQueue
}

// cronActionMessages holds the confirmation message for each cron action.
var cronActionMessages = map[fsm.CronAction]string{
	fsm.CronStart:  "started",
	fsm.CronPause:  "schedule paused",
	fsm.CronResume: "schedule resumed",
}
