package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// formerChanges returns the verbs of aurora that change jobs.
func (a *app) formerChanges(f *schedulerFlags) []*cobra.Command {
	b := &batching{}
	kill, restart := a.formerVerb(f, "kill", b.kill), a.formerVerb(f, "restart", b.restart)
	for _, c := range []*cobra.Command{kill, restart} {
		c.Flags().UintVar(&b.size, "batch-size", 1, "")
		c.Flags().BoolVar(&b.strict, "strict", false, "")
		c.Flags().StringVar(&b.reason, "reason", "", "")
	}
	restart.Flags().UintVar(&b.watch, "watch-secs", 30, "")
	restart.Flags().IntVar(&b.failures, "max-total-failures", 0, "")
	restart.Flags().IntVar(&b.retries, "max-per-instance-failures", 0, "")

	var bind []string
	schedule := a.formerVerb(f, "schedule", func(ctx context.Context, j formerJob) error { return j.schedule(ctx, f, bind) })
	schedule.Flags().StringArrayVar(&bind, "bind", nil, "")
	return []*cobra.Command{
		kill, restart, schedule, a.formerVerb(f, "deschedule", deschedule), a.formerVerb(f, "add", addInstances),
		a.formerControl(f, "pause", "ROLL_FORWARD_PAUSED", "ROLL_BACK_PAUSED"), a.formerControl(f, "resume", "ROLLING_FORWARD", "ROLLING_BACK"),
		a.formerControl(f, "abort"), a.formerControl(f, "rollback", "ROLLING_BACK"),
		a.formerVerb(f, "running", func(ctx context.Context, j formerJob) error { return j.await(ctx, jobs.Up, nil) }),
		a.formerVerb(f, "finished", func(ctx context.Context, j formerJob) error { return j.await(ctx, jobs.Gone, nil) }),
	}
}

// formerControl decides on the update in progress, unless it has a status to which that leads.
func (a *app) formerControl(f *schedulerFlags, action string, done ...string) *cobra.Command {
	var reason string
	c := a.formerVerb(f, action, func(ctx context.Context, j formerJob) error {
		var all v1.Updates
		switch err := j.get(ctx, "/updates", &all); {
		case err != nil && !isMissing(err):
			return err
		case len(all.Updates) == 0 || all.Updates[0].Over:
			return misuse(fmt.Errorf("the job %s is not being updated", j.key))
		case slices.Contains(done, all.Updates[0].Status):
			return a.print("job %s: its update is %s already\n", j.key, all.Updates[0].Status)
		}
		return j.post(ctx, "/update/"+action, v1.Reason{Reason: reason})
	})
	c.Flags().StringVar(&reason, "reason", "", "")
	return c
}

// await waits, without a limit, until instances have reached a goal; none means all.
func (j formerJob) await(ctx context.Context, goal jobs.Goal, instances []int) error {
	return awaitJob(ctx, j.scheduler, j.key, func(s *v1.JobStatus) bool { return jobs.Of(s, goal, instances).Over() })
}

func isMissing(err error) bool {
	refused, ok := errors.AsType[*client.Refused](err)
	return ok && refused.Code == http.StatusNotFound
}

// batching holds the options with which aurora kills and restarts instances.
type batching struct {
	size     uint // 0: all at once
	strict   bool // it is an error to name an instance that is not active
	reason   string
	watch    uint // seconds for which a restarted instance has to stay RUNNING
	retries  int  // of one instance
	failures int  // instances that may fail
}

// batches returns those of the named instances that are active.
func (b *batching) batches(ctx context.Context, j formerJob) ([][]int, error) {
	var status v1.JobStatus
	if err := j.get(ctx, "", &status); err != nil {
		return nil, err
	}
	var active []int
	for _, i := range status.Each {
		if i.Wanted == "runs" && (j.instances == nil || slices.Contains(j.instances, i.Instance)) {
			active = append(active, i.Instance)
		}
	}
	for _, i := range j.instances {
		if b.strict && !slices.Contains(active, i) {
			return nil, misuse(fmt.Errorf("the job %s has no active instance %d", j.key, i))
		}
	}
	if len(active) == 0 {
		j.note("the job %s has no such active instances", j.key)
	}
	return slices.Collect(slices.Chunk(active, cmp.Or(int(b.size), task.MostInstances))), nil
}

// kill always names instances, so that a job keeps its schedule.
func (b *batching) kill(ctx context.Context, j formerJob) error {
	batches, err := b.batches(ctx, j)
	if isMissing(err) && !b.strict {
		j.note("%v, so nothing is killed", err)
		return nil
	}
	return cmp.Or(err, each(batches, func(batch []int) error {
		if err := j.post(ctx, "/kill", v1.Kill{Instances: batch, Reason: b.reason}); err != nil {
			return err
		}
		if err := j.await(ctx, jobs.Gone, batch); !isMissing(err) { // a job that never had a task is forgotten
			return err
		}
		return nil
	}))
}

func (b *batching) restart(ctx context.Context, j formerJob) error {
	batches, err := b.batches(ctx, j)
	var failed []int
	return cmp.Or(err, each(batches, func(batch []int) (err error) {
		for try := 0; try <= b.retries && len(batch) > 0; try++ {
			if batch, err = b.restartOnce(ctx, j, batch); err != nil {
				return err
			}
		}
		if failed = append(failed, batch...); len(failed) > b.failures {
			return &exitError{exitFailed, fmt.Errorf("the instances %v of %s did not stay RUNNING for %d s, so no others are restarted: dewar job why %[2]s", failed, j.key, b.watch)}
		}
		return nil
	}))
}

// restartOnce restarts instances, and returns those whose next tasks did not last.
func (b *batching) restartOnce(ctx context.Context, j formerJob, batch []int) (failed []int, err error) {
	var before v1.JobStatus
	if err := j.get(ctx, "", &before); err != nil {
		return nil, err
	}
	if err := j.post(ctx, "/restart", v1.Restart{Instances: batch, AtOnce: len(batch), Reason: b.reason}); err != nil {
		return nil, err
	}
	judge := func(now *v1.JobStatus) (decided bool) {
		failed, decided = nil, true
		for _, i := range batch {
			if i >= min(len(now.Each), len(before.Each)) || now.Each[i].Task == nil || now.Each[i].Wanted != "runs" {
				failed = append(failed, i)
				continue
			}
			switch old, t := cmp.Or(before.Each[i].Task, &v1.Task{}), now.Each[i].Task; {
			case t.ID != old.ID && t.Ancestor != old.ID && t.Ancestor != "":
				failed = append(failed, i)
			case t.Status != "RUNNING" || t.ID == old.ID && old.Status == "RUNNING":
				decided = false
			}
		}
		return decided
	}
	if err := awaitJob(ctx, j.scheduler, j.key, judge); err != nil || len(failed) == len(batch) {
		return failed, err
	}
	watched, stop := context.WithTimeout(ctx, time.Duration(b.watch)*time.Second)
	defer stop()
	err = awaitJob(watched, j.scheduler, j.key, func(now *v1.JobStatus) bool { return judge(now) && len(failed) == len(batch) })
	if watched.Err() == nil {
		return failed, err
	}
	err = awaitJob(ctx, j.scheduler, j.key, judge)
	return failed, err
}

// addInstances adds instances behind the last active one.
func addInstances(ctx context.Context, j formerJob) error {
	count, err := strconv.Atoi(j.args[0])
	if err != nil || count < 1 || count > task.MostInstances {
		return misuse(fmt.Errorf("%s is no number of instances: write 1 to %d", task.Quote(j.args[0]), task.MostInstances))
	}
	var status v1.JobStatus
	if err := j.get(ctx, "", &status); err != nil {
		return err
	}
	size := len(status.Each)
	if len(j.instances) != 1 || j.instances[0] >= size || status.Each[j.instances[0]].Wanted != "runs" {
		return misuse(fmt.Errorf("name one active instance of %s, like which the new ones are to be", j.key))
	}
	next := size
	for status.Each[next-1].Wanted != "runs" {
		next--
	}
	if next < size { // killed instances make room for new ones
		if err := j.post(ctx, "/scale", v1.Scale{Instances: next}); err != nil {
			return err
		}
	}
	return j.post(ctx, "/scale", v1.Scale{Instances: next + count})
}

// schedule gives a job a schedule, or another one.
func (j formerJob) schedule(ctx context.Context, f *schedulerFlags, bind []string) error {
	entries, err := j.jobsOf(j.args[0], j.args[1:], bind)
	if err != nil {
		return err
	}
	if entries[0].Job.CronSchedule == "" {
		return &exitError{exitFailed, fmt.Errorf("the job %s has no cron_schedule: use aurora job create", j.key)}
	}
	update := j.jobUpdateCommand(f)
	update.SetContext(ctx)
	if err := each(bind, func(b string) error { return update.Flags().Set("bind", b) }); err != nil {
		return err
	}
	if err := update.RunE(update, j.args); err != nil {
		return err
	}
	var cron v1.Cron
	if err := j.get(ctx, "/cron", &cron); err != nil || cron.Held != "paused" {
		return err
	}
	return j.post(ctx, "/cron/resume", v1.Reason{})
}

// deschedule ends a schedule. While a run is in progress it pauses it, so that the run goes on.
func deschedule(ctx context.Context, j formerJob) error {
	var cron v1.Cron
	if err := j.get(ctx, "/cron", &cron); err != nil {
		return err
	}
	if slices.ContainsFunc(cron.Runs, func(r v1.CronRun) bool { return r.Status == "runs" }) {
		return j.post(ctx, "/cron/pause", v1.Reason{Reason: "descheduled"})
	}
	return j.post(ctx, "/kill", v1.Kill{Reason: "descheduled"})
}
