package api

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// restartCollector computes the metrics of jobs with a restart budget when they are collected.
type restartCollector struct{ metricSource }

var (
	jobRestartWaiting = jobDesc("restart_waiting_instances", "Instances that are waiting for permission to restart, in a job with a restart_budget.")
	jobRestartHolding = jobDesc("restart_holding_instances", "Instances that count against the job's restart_budget.")
	jobRestartHeld    = jobDesc("restart_held_timestamp_seconds", "When the instance that has held the job's restart_budget the longest began to restart. Absent if none is restarting.")
)

// Describe implements prometheus.Collector.
func (restartCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{jobRestartWaiting, jobRestartHolding, jobRestartHeld} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c restartCollector) Collect(ch chan<- prometheus.Metric) {
	budgets := map[string]*v1.RestartBudget{}
	c.reader.View(func(s *fsm.State) {
		for key, j := range s.Jobs {
			if b := service.RestartBudget(s, j); b != nil {
				budgets[string(key)] = b
			}
		}
	})
	for key, b := range budgets {
		var oldest time.Time
		for _, r := range b.Holders {
			if r.State != v1.RestartGranted && (oldest.IsZero() || r.Since.Before(oldest)) {
				oldest = r.Since
			}
		}
		ch <- prometheus.MustNewConstMetric(jobRestartWaiting, prometheus.GaugeValue, float64(len(b.Waiting)), key)
		ch <- prometheus.MustNewConstMetric(jobRestartHolding, prometheus.GaugeValue, float64(len(b.Holders)), key)
		collectTimestamp(ch, jobRestartHeld, oldest, key)
	}
}
