package migrate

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

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// Job is a job read from Aurora.
type Job struct {
	wire.JobConfiguration
	Cluster      string
	Blocker      string // why the job cannot be adopted, and how to fix that; empty if it can
	updateConfig object // its update_config
}

// configGroup is the set of a job's instances that share one configuration.
type configGroup struct {
	Config    wire.TaskConfig
	Instances []struct{ First, Last int }
}

type update struct {
	Summary      struct{ State struct{ Status string } }
	Instructions struct{ Settings updateSettings }
}

type updateSettings struct {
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

// Jobs returns the jobs that have active tasks or a schedule, sorted by key. Call Complete on a
// job before using it.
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

// Complete reads a job's current state. Aurora stores only cron jobs; for other jobs the
// configuration and size come from the tasks, and update_config comes from the last update.
func (s *Source) Complete(ctx context.Context, j *Job) error {
	if j.CronSchedule != "" {
		return s.completeCronJob(ctx, j)
	}
	r, err := s.call(ctx, "getConfigSummary", object{"job": keyOf(j.Key)})
	if err != nil {
		return err
	}
	groups, largest := r.Result.ConfigSummaryResult.Summary.Groups, 0
	if len(groups) == 0 {
		return errJobGone
	}
	j.InstanceCount = 0
	for _, g := range groups {
		n := 0
		for _, span := range g.Instances {
			n += span.Last - span.First + 1
			j.InstanceCount = max(j.InstanceCount, span.Last+1)
		}
		if n > largest {
			j.TaskConfig, largest = g.Config, n
		}
	}
	for _, g := range groups { // groups may differ only in who submitted them
		other := *j
		other.TaskConfig = g.Config
		if other.Header() != j.Header() {
			j.Blocker = `the instances have different configurations, and the file has the most common one; make them identical with "aurora update start"`
		}
	}
	if r, err = s.call(ctx, "getJobUpdateDetails", object{"query": object{"jobKey": keyOf(j.Key), "limit": 1}}); err != nil {
		return err
	}
	if newest := r.Result.GetJobUpdateDetailsResult.DetailsList; len(newest) > 0 {
		j.updateConfig = newest[0].Update.Instructions.Settings.config()
		if status := newest[0].Update.Summary.State.Status; strings.HasPrefix(status, "ROLLING_") || strings.HasPrefix(status, "ROLL_") {
			j.Blocker = "an update is in progress in Aurora (" + status + "); let it finish or abort it"
		}
	}
	return nil
}

var errJobGone = errors.New("the job no longer exists in Aurora")

// completeCronJob reads a cron job again, because hours may have passed since it was listed.
func (s *Source) completeCronJob(ctx context.Context, j *Job) error {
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
	return errJobGone
}

func (s *updateSettings) config() object {
	strategies := s.UpdateStrategy
	batch := cmp.Or(strategies.QueueStrategy, strategies.BatchStrategy, strategies.VarBatchStrategy, &strategy{GroupSize: s.UpdateGroupSize})
	c := object{
		"watch_secs": s.MinWaitInInstanceRunningMs / 1000, "rollback_on_failure": s.RollbackOnFailure, "sla_aware": s.SLAAware,
		"max_per_shard_failures": s.MaxPerInstanceFailures, "max_total_failures": s.MaxFailedInstances,
		"wait_for_batch_completion": s.WaitForBatchCompletion || strategies.BatchStrategy != nil, "autopause_after_batch": batch.AutopauseAfterBatch,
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

// Header returns the first line of the job's file, which contains a checksum. It changes when
// the job changes in Aurora, but not during a migration, because the last instance is moved
// last.
func (j *Job) Header() string {
	text, _ := j.JSON(j.Cluster) // File reports the error
	return fmt.Sprintf("# Imported from Aurora; the sum of the job there was %.8x.\n", sha256.Sum256(text))
}

// File returns the job as YAML. zone is the time zone of Aurora's schedules; empty means UTC.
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
	j.TaskConfig.AddArtifacts(job["task"].(object))
	if j.updateConfig != nil {
		job["update_config"] = j.updateConfig
	}
	var metadata []object
	for _, m := range j.TaskConfig.Metadata {
		metadata = append(metadata, object{"key": m.Key, "value": task.Escape(m.Value)})
	}
	if metadata != nil {
		job["metadata"] = metadata
	}
	if j.CronSchedule != "" && zone != "" {
		job["cron_timezone"] = zone
	}
	if job["cron_collision_policy"] == "RUN_OVERLAP" { // obsolete; Aurora treats it as CANCEL_NEW
		job["cron_collision_policy"] = "CANCEL_NEW"
	}
	if text, err = json.Marshal(job); err != nil {
		return "", err
	}
	f, err := file.ParseAurora(j.Key.String(), text, nil)
	if err != nil {
		return "", err
	}
	return j.Header() + f.YAML(), nil
}
