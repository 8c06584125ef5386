package move

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"sort"
	"strings"

	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/task/file"
)

// Job is a job of Aurora's.
type Job struct {
	wire.JobConfiguration
	Cluster   string
	Unsettled string // why it cannot be adopted as it is, and the mend; empty: it can
	updates   object // its update_config
}

// group is the instances of a job that have one configuration.
type group struct {
	Config    wire.TaskConfig
	Instances []struct{ First, Last int }
}

type update struct {
	Summary      struct{ State struct{ Status string } }
	Instructions struct{ Settings settings }
}

type settings struct {
	UpdateGroupSize, MaxPerInstanceFailures, MaxFailedInstances int
	MinWaitInInstanceRunningMs, BlockIfNoPulsesAfterMs          float64
	RollbackOnFailure, WaitForBatchCompletion, SLAAware         bool
	UpdateStrategy                                              struct{ QueueStrategy, BatchStrategy, VarBatchStrategy *strategy }
}

type strategy struct {
	GroupSize           int
	GroupSizes          []int
	AutopauseAfterBatch bool
}

// Jobs returns the jobs that have active tasks or a schedule, sorted by key. Complete has to follow.
func (s *Source) Jobs(ctx context.Context) ([]*Job, error) {
	r, err := s.call(ctx, "getJobs", object{})
	if err != nil {
		return nil, err
	}
	var jobs []*Job
	for _, c := range r.Result.GetJobsResult.Configs {
		jobs = append(jobs, &Job{JobConfiguration: c, Cluster: r.ServerInfo.ClusterName})
	}
	sort.Slice(jobs, func(a, b int) bool { return jobs[a].Key.String() < jobs[b].Key.String() })
	return jobs, nil
}

// Complete reads what a job is now. Aurora keeps no job unless it has a schedule: configuration
// and size are those of its tasks, and update_config is that of its last update.
func (s *Source) Complete(ctx context.Context, j *Job) error {
	if j.CronSchedule != "" {
		return s.completeScheduled(ctx, j)
	}
	r, err := s.call(ctx, "getConfigSummary", object{"job": keyOf(j.Key)})
	if err != nil {
		return err
	}
	groups, most := r.Result.ConfigSummaryResult.Summary.Groups, 0
	if len(groups) == 0 {
		return errGone
	}
	j.InstanceCount = 0
	for _, g := range groups {
		n := 0
		for _, span := range g.Instances {
			n, j.InstanceCount = n+span.Last-span.First+1, max(j.InstanceCount, span.Last+1)
		}
		if n > most {
			j.TaskConfig, most = g.Config, n
		}
	}
	for _, g := range groups { // groups also differ by who has submitted them
		other := *j
		if other.TaskConfig = g.Config; other.Mark() != j.Mark() {
			j.Unsettled = "its instances differ, and the file has what most of them are: make them the same with aurora update start"
		}
	}
	if r, err = s.call(ctx, "getJobUpdateDetails", object{"query": object{"jobKey": keyOf(j.Key), "limit": 1}}); err != nil {
		return err
	}
	if newest := r.Result.GetJobUpdateDetailsResult.DetailsList; len(newest) > 0 {
		j.updates = newest[0].Update.Instructions.Settings.config()
		if status := newest[0].Update.Summary.State.Status; strings.HasPrefix(status, "ROLLING_") || strings.HasPrefix(status, "ROLL_") {
			j.Unsettled = "its update is " + status + ": let Aurora finish that, or abort it"
		}
	}
	return nil
}

var errGone = errors.New("it has just ended in Aurora")

// completeScheduled reads a job again, because hours may have passed since it was listed.
func (s *Source) completeScheduled(ctx context.Context, j *Job) error {
	r, err := s.call(ctx, "getJobs", object{"ownerRole": j.Key.Role})
	if err != nil {
		return err
	}
	for _, c := range r.Result.GetJobsResult.Configs {
		if c.Key == j.Key && c.CronSchedule != "" {
			j.JobConfiguration = c
			return nil
		}
	}
	return errGone
}

func (s *settings) config() object {
	by := s.UpdateStrategy
	batch := cmp.Or(by.QueueStrategy, by.BatchStrategy, by.VarBatchStrategy, &strategy{GroupSize: s.UpdateGroupSize})
	c := object{
		"watch_secs": s.MinWaitInInstanceRunningMs / 1000, "rollback_on_failure": s.RollbackOnFailure, "sla_aware": s.SLAAware,
		"max_per_shard_failures": s.MaxPerInstanceFailures, "max_total_failures": s.MaxFailedInstances,
		"wait_for_batch_completion": s.WaitForBatchCompletion || by.BatchStrategy != nil, "autopause_after_batch": batch.AutopauseAfterBatch,
	}
	if len(batch.GroupSizes) > 0 {
		c["batch_sizes"] = batch.GroupSizes
	} else {
		c["batch_size"] = max(1, batch.GroupSize)
	}
	if s.BlockIfNoPulsesAfterMs > 0 {
		c["pulse_interval_secs"] = s.BlockIfNoPulsesAfterMs / 1000
	}
	return c
}

// Mark returns the first line of the job's file. It changes when the job changes in Aurora, but
// not while it is moved: its last instance goes last.
func (j *Job) Mark() string {
	text, _ := j.JSON(j.Cluster) // File reports the error
	return fmt.Sprintf("# Imported from Aurora; the sum of the job there was %.8x.\n", sha256.Sum256(text))
}

// File returns the job in YAML. zone is that of Aurora's schedules; empty: UTC.
func (j *Job) File(zone string) (string, error) {
	text, err := j.JSON(j.Cluster)
	if err != nil {
		return "", err
	}
	var job object
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&job); err != nil {
		return "", err
	}
	wire.KeepThermosFields(job["task"].(object))
	if j.updates != nil {
		job["update_config"] = j.updates
	}
	if j.CronSchedule != "" && zone != "" {
		job["cron_timezone"] = zone
	}
	if job["cron_collision_policy"] == "RUN_OVERLAP" { // of old jobs; Aurora treats it so
		job["cron_collision_policy"] = "CANCEL_NEW"
	}
	if text, err = json.Marshal(job); err != nil {
		return "", err
	}
	f, err := file.ParseAurora(j.Key.String(), text, nil)
	if err != nil {
		return "", err
	}
	head := j.Mark()
	for _, m := range j.TaskConfig.Metadata {
		head += fmt.Sprintf("# metadata has no equal here, and is left out: %q: %q\n", m.Key, m.Value)
	}
	return head + f.YAML(), nil
}
