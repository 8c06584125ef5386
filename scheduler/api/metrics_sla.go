package api

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// slaCollector computes the SLA metrics of all services at scrape time.
type slaCollector struct{ metricSource }

var (
	uptimeDesc    = prometheus.NewDesc("dewar_scheduler_job_uptime_ratio", "Fraction of the observed time during which a service's instances were ready, over the last day or the retained part of it.", []string{"key"}, nil)
	startTimeDesc = prometheus.NewDesc("dewar_scheduler_job_start_seconds", "Median time from the creation of a service's task until it was RUNNING, in the last day.", []string{"key"}, nil)
)

// Describe implements prometheus.Collector.
func (c slaCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- uptimeDesc
	ch <- startTimeDesc
}

// Collect implements prometheus.Collector.
func (c slaCollector) Collect(ch chan<- prometheus.Metric) {
	jobs, tasks := map[fsm.Key]*fsm.Job{}, map[fsm.Key][]*fsm.Task{}
	c.reader.View(func(state *fsm.State) {
		for key, j := range state.Jobs {
			if j.Configs[j.Revision].Job.Service {
				jobs[key], tasks[key] = j, state.TasksOf(key)
			}
		}
	})
	now := time.Now()
	for key, j := range jobs {
		if sla := service.SLAOf(j, tasks[key], now); sla != nil {
			ch <- prometheus.MustNewConstMetric(uptimeDesc, prometheus.GaugeValue, sla.Uptime, string(key))
			if sla.Start > 0 {
				ch <- prometheus.MustNewConstMetric(startTimeDesc, prometheus.GaugeValue, sla.Start, string(key))
			}
		}
	}
}
