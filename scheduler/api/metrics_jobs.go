package api

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// jobCollector computes the health metrics of all jobs when they are collected.
type jobCollector struct{ metricSource }

func jobDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("dewar_scheduler_job_"+name, help, []string{"key"}, nil)
}

var (
	jobWanted       = jobDesc("wanted_instances", "Instances of a service that should run.")
	jobReady        = jobDesc("ready_instances", "Instances of a service that are ready.")
	jobDegraded     = jobDesc("degraded_instances", "Instances of a service that are listed as endpoints, but not ready.")
	jobCrashLooping = jobDesc("crash_looping_instances", "Instances in which a process, or the whole task, keeps failing.")
	jobUnconfirmed  = jobDesc("unconfirmed_tasks", "Tasks that the Mesos master has not confirmed since the scheduler connected. The other metrics have their last known status.")
	jobRestarts     = jobDesc("restarts", "Restarts of failed processes and of tasks that exited, since each instance was last started or updated.")
	jobFailure      = jobDesc("failure_timestamp_seconds", "When an instance of a batch job last failed with no retries left.")
)

// Describe implements prometheus.Collector.
func (jobCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{jobWanted, jobReady, jobDegraded, jobCrashLooping, jobUnconfirmed, jobRestarts, jobFailure} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c jobCollector) Collect(ch chan<- prometheus.Metric) {
	var samples []jobSample
	unconfirmed := c.reader.Staleness().Unconfirmed
	c.reader.View(func(s *fsm.State) {
		for _, j := range s.Jobs {
			if !j.IsOneOff() { // its caller sees a failure, which must not raise an alert
				samples = append(samples, sampleJob(s, j))
			}
		}
	})
	for _, j := range samples {
		gauge := func(d *prometheus.Desc, value int) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), j.key)
		}
		gauge(jobCrashLooping, j.health.CrashLooping)
		gauge(jobUnconfirmed, len(unconfirmed[fsm.Key(j.key)]))
		gauge(jobRestarts, j.health.Restarts)
		collectTimestamp(ch, jobFailure, j.failed, j.key)
		if j.service {
			gauge(jobWanted, j.wanted)
			gauge(jobReady, j.health.Ready)
			gauge(jobDegraded, j.health.Degraded)
		}
	}
}

type jobSample struct {
	key     string
	service bool
	wanted  int
	health  *v1.JobHealth
	failed  time.Time // zero for a cron job, whose failed runs have a separate metric
}

func sampleJob(s *fsm.State, j *fsm.Job) jobSample {
	sample := jobSample{key: string(j.Key), service: j.Configs[j.Revision].Job.Service, health: service.JobHealth(s, j, time.Now())}
	for i := range j.Size {
		inst := s.Instances[fsm.Slot{Job: j.Key, Instance: i}]
		if inst.Wanted == fsm.Runs {
			sample.wanted++
		}
		if inst.Wanted != fsm.Done || j.Cron != nil {
			continue
		}
		if t := s.Tasks[inst.Task]; t != nil && t.Status != fsm.TaskFinished && t.Since().After(sample.failed) {
			sample.failed = t.Since()
		}
	}
	return sample
}
