package api

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
)

// slaWindow is the time over which the uptime of jobs is measured, as far as their tasks are remembered.
const slaWindow = 24 * time.Hour

// SLAOf returns how well a service has served; nil if it is none, or has not been there yet.
func SLAOf(j *core.Job, tasks []*core.Task, now time.Time) *v1.SLA {
	if !j.Configs[j.Revision].Job.Service {
		return nil
	}
	window := core.Remembered(tasks, slaWindow, now)
	is, measured := core.Measure(tasks, now.Add(-window), now)
	if !measured {
		return nil
	}
	return &v1.SLA{Window: window.Seconds(), Uptime: is.Uptime, Start: is.Start.Seconds()}
}

// slaCollector computes the SLA metrics of all services when they are collected.
type slaCollector struct{ *api }

var (
	uptime = prometheus.NewDesc("dewar_scheduler_job_uptime_ratio", "Share of the last day in which the instances of a service were RUNNING and ready, of the time in which they were to run. Of less than a day if more than 100 of its tasks have ended.", []string{"key"}, nil)
	starts = prometheus.NewDesc("dewar_scheduler_job_start_seconds", "Median time from the creation of a service's task until it was RUNNING, in the last day.", []string{"key"}, nil)
)

// Describe implements prometheus.Collector.
func (s slaCollector) Describe(to chan<- *prometheus.Desc) { to <- uptime; to <- starts }

// Collect implements prometheus.Collector.
func (s slaCollector) Collect(to chan<- prometheus.Metric) {
	jobs, tasks := map[core.Key]*core.Job{}, map[core.Key][]*core.Task{}
	s.Store.View(func(state *core.State) {
		for key, j := range state.Jobs {
			if j.Configs[j.Revision].Job.Service {
				jobs[key], tasks[key] = j, state.TasksOf(key)
			}
		}
	})
	now := time.Now()
	for key, j := range jobs {
		if is := SLAOf(j, tasks[key], now); is != nil {
			to <- prometheus.MustNewConstMetric(uptime, prometheus.GaugeValue, is.Uptime, string(key))
			if is.Start > 0 {
				to <- prometheus.MustNewConstMetric(starts, prometheus.GaugeValue, is.Start, string(key))
			}
		}
	}
}
