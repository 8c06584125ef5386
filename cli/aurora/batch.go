package aurora

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/cli/jobutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

// batchOptions are the options of the verbs that kill and restart instances in batches.
type batchOptions struct {
	size    uint // 0 means all instances at once
	strict  bool // naming an instance that is not active is an error
	message string

	watchSeconds        uint // how long a restarted instance must stay RUNNING
	maxInstanceFailures int  // retries per instance
	maxTotalFailures    int  // instances that may fail
}

// addBatchVerb adds a verb that calls run for each selected job.
func (p *program) addBatchVerb(noun *cobra.Command, use string, opts *batchOptions, run func(context.Context, target) error) *pflag.FlagSet {
	flags := p.addAuroraVerb(noun, use, func(ctx context.Context, args arguments) error {
		opts.strict = p.strict
		return p.forEachJob(ctx, args.key, func(t target) error { return run(ctx, t) })
	})
	flags.UintVar(&opts.size, "batch-size", 1, "")
	addMessageFlag(flags, &opts.message)
	return flags
}

func (p *program) addJobKill(noun *cobra.Command, use string) {
	opts := &batchOptions{}
	flags := p.addBatchVerb(noun, use, opts, opts.kill)
	flags.BoolFunc("no-batching", "", func(string) error {
		opts.size = 0
		return nil
	})
	ignoreValues(flags, "max-total-failures")
}

func (p *program) addJobRestart(noun *cobra.Command) {
	opts := &batchOptions{}
	flags := p.addBatchVerb(noun, "restart KEY[/INSTANCES] FILE?", opts, opts.restart)
	flags.UintVar(&opts.watchSeconds, "watch-secs", 30, "")
	flags.IntVar(&opts.maxTotalFailures, "max-total-failures", 0, "")
	flags.IntVar(&opts.maxInstanceFailures, "max-per-instance-failures", 0, "")
	ignoreValues(flags, "restart-threshold")
	ignoreSwitches(flags, "force")
}

// batches returns the selected instances that are active, in batches.
func (o *batchOptions) batches(ctx context.Context, t target) ([][]int, error) {
	status, err := t.client.JobStatus(ctx, t.Key)
	if err != nil {
		return nil, err
	}
	var active []int
	for _, i := range status.Each {
		if i.Wanted == v1.InstanceRunning && (t.Instances == nil || slices.Contains(t.Instances, i.Instance)) {
			active = append(active, i.Instance)
		}
	}
	for _, i := range t.Instances {
		if o.strict && !slices.Contains(active, i) {
			return nil, jobutil.UsageErrorf("job %s has no active instance %d", t.Key, i)
		}
	}
	if len(active) == 0 {
		t.streams.Logf("job %s has no matching active instances", t.Key)
	}
	return slices.Collect(slices.Chunk(active, cmp.Or(int(o.size), task.MaxInstances))), nil
}

// kill always names the instances, so that a cron job keeps its schedule.
func (o *batchOptions) kill(ctx context.Context, t target) error {
	batches, err := o.batches(ctx, t)
	if client.IsNotFound(err) && !o.strict {
		t.streams.Logf("nothing to kill: %v", err)
		return nil
	}
	if err != nil {
		return err
	}
	for _, batch := range batches {
		if err := t.report(t.client.KillJob(ctx, t.Key, v1.Kill{Instances: batch, Reason: o.message})); err != nil {
			return err
		}
		// A killed job that never had a task is deleted immediately.
		if err := t.waitFor(ctx, jobs.Terminated, batch); err != nil && !client.IsNotFound(err) {
			return err
		}
	}
	return nil
}

func (o *batchOptions) restart(ctx context.Context, t target) error {
	batches, err := o.batches(ctx, t)
	if client.IsNotFound(err) && t.Instances == nil {
		t.streams.Logf("nothing to restart: %v", err)
		return nil
	}
	if err != nil {
		return err
	}
	var failed []int
	for _, batch := range batches {
		for attempt := 0; attempt <= o.maxInstanceFailures && len(batch) > 0; attempt++ {
			if batch, err = o.restartBatch(ctx, t, batch); err != nil {
				return err
			}
		}
		failed = append(failed, batch...)
		if len(failed) > o.maxTotalFailures {
			return jobutil.FailureErrorf(`instances %v of %s did not stay RUNNING for %ds, so the restart was stopped; see "dewar job why %[2]s"`, failed, t.Key, o.watchSeconds)
		}
	}
	return nil
}

// restartBatch restarts instances and returns those whose new tasks did not stay RUNNING.
func (o *batchOptions) restartBatch(ctx context.Context, t target, batch []int) (failed []int, err error) {
	before, err := t.client.JobStatus(ctx, t.Key)
	if err != nil {
		return nil, err
	}
	if err := t.report(t.client.RestartJob(ctx, t.Key, v1.Restart{Instances: batch, AtOnce: len(batch), Reason: o.message})); err != nil {
		return nil, err
	}
	isSettled := func(current *v1.JobStatus) (settled bool, err error) {
		if f := current.RestartFailure; f != nil && len(f.Remaining) > 0 { // they would be awaited forever
			return false, jobutil.FailureErrorf("the restart of %s has failed: %s", t.Key, jobs.RestartFailure(f))
		}
		failed, settled = evaluateRestart(before, current, batch)
		return settled, nil
	}
	err = jobutil.WatchJob(ctx, t.client, t.Key, isSettled)
	if err != nil || len(failed) == len(batch) {
		return failed, err
	}
	watchCtx, cancel := context.WithTimeout(ctx, time.Duration(o.watchSeconds)*time.Second)
	defer cancel()
	err = jobutil.WatchJob(watchCtx, t.client, t.Key, func(current *v1.JobStatus) (bool, error) {
		failed, _ = evaluateRestart(before, current, batch)
		return len(failed) == len(batch), nil
	})
	if watchCtx.Err() == nil {
		return failed, err
	}
	err = jobutil.WatchJob(ctx, t.client, t.Key, isSettled)
	return failed, err
}

// evaluateRestart returns the instances of batch that have failed since the restart, and whether
// all others have a new RUNNING task.
func evaluateRestart(before, current *v1.JobStatus, batch []int) (failed []int, settled bool) {
	settled = true
	for _, i := range batch {
		if i >= min(len(current.Each), len(before.Each)) || current.Each[i].Task == nil || current.Each[i].Wanted != v1.InstanceRunning {
			failed = append(failed, i)
			continue
		}
		old := cmp.Or(before.Each[i].Task, &v1.Task{})
		switch t := current.Each[i].Task; {
		case t.ID != old.ID && t.Ancestor != old.ID && t.Ancestor != "":
			failed = append(failed, i)
		case t.Status != v1.TaskRunning || t.ID == old.ID && old.Status == v1.TaskRunning:
			settled = false
		}
	}
	return failed, settled
}
