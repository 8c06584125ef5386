package api

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
)

// changeCollector computes update and cron metrics at scrape time. Jobs are identified by the
// label "key" because Prometheus reserves "job".
type changeCollector struct{ metricSource }

var (
	updatesDesc     = prometheus.NewDesc("dewar_scheduler_updates", "Updates in progress, by status.", []string{"status"}, nil)
	updateEndDesc   = prometheus.NewDesc("dewar_scheduler_update_end_timestamp_seconds", "When the last update of a job finished, by final status.", []string{"key", "status"}, nil)
	cronStartDesc   = prometheus.NewDesc("dewar_scheduler_cron_last_begin_timestamp_seconds", "When the last run of a cron job started.", []string{"key"}, nil)
	cronSuccessDesc = prometheus.NewDesc("dewar_scheduler_cron_last_success_timestamp_seconds", "When the last successful run of a cron job finished.", []string{"key"}, nil)
	cronRunsDesc    = prometheus.NewDesc("dewar_scheduler_cron_runs_total", "Cron runs that finished or were skipped, by result.", []string{"key", "result"}, nil)
	cronFailingDesc = prometheus.NewDesc("dewar_scheduler_cron_failing", "1 if the last run of a cron job failed or was killed by the next, or two further runs were due during the current one. 0 while the job is paused.", []string{"key"}, nil)
	cronLateDesc    = prometheus.NewDesc("dewar_scheduler_cron_late_runs_total", "Cron runs that started late because the scheduler had no leader.", []string{"key"}, nil)
)

// activeUpdateStatuses lists the statuses of an unfinished update.
var activeUpdateStatuses = []fsm.UpdateStatus{fsm.RollingForward, fsm.ForwardPaused, fsm.ForwardWaits, fsm.RollingBack, fsm.BackPaused, fsm.BackWaits}

// Describe implements prometheus.Collector.
func (c changeCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{updatesDesc, updateEndDesc, cronStartDesc, cronSuccessDesc, cronRunsDesc, cronFailingDesc, cronLateDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c changeCollector) Collect(ch chan<- prometheus.Metric) {
	var found []*fsm.Job
	c.reader.View(func(state *fsm.State) {
		for _, j := range state.Jobs {
			if j.Update != nil || len(j.RecentUpdates) > 0 || j.Cron != nil {
				found = append(found, j)
			}
		}
	})
	updates := map[fsm.UpdateStatus]int{}
	for _, j := range found {
		if j.Update != nil {
			updates[j.Update.Status]++
		}
		if n := len(j.RecentUpdates); n > 0 {
			last := j.RecentUpdates[n-1].Steps
			collectTimestamp(ch, updateEndDesc, last[len(last)-1].At, string(j.Key), string(j.RecentUpdates[n-1].Status))
		}
		if j.Cron != nil {
			collectCron(ch, j)
		}
	}
	for _, status := range activeUpdateStatuses {
		ch <- prometheus.MustNewConstMetric(updatesDesc, prometheus.GaugeValue, float64(updates[status]), string(status))
	}
}

func collectCron(ch chan<- prometheus.Metric, j *fsm.Job) {
	key := string(j.Key)
	c := j.Cron
	failing := 0.0
	if query.FailingRun(j) != nil {
		failing = 1
	}
	ch <- prometheus.MustNewConstMetric(cronFailingDesc, prometheus.GaugeValue, failing, key)
	runs := c.RecentRuns
	if c.Running != nil {
		runs = append(slices.Clone(runs), c.Running)
	}
	for _, run := range slices.Backward(runs) {
		if !run.Began.IsZero() {
			collectTimestamp(ch, cronStartDesc, run.Began, key)
			break
		}
	}
	collectTimestamp(ch, cronSuccessDesc, c.Success, key)
	count := func(d *prometheus.Desc, n uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), append([]string{key}, labels...)...)
	}
	count(cronRunsDesc, c.Counts.Succeeded, "succeeded")
	count(cronRunsDesc, c.Counts.Failed, "failed")
	count(cronRunsDesc, c.Counts.Killed, "killed")
	count(cronRunsDesc, c.Counts.Skipped, "skipped")
	count(cronRunsDesc, c.Counts.Unknown, "unknown")
	count(cronLateDesc, c.Counts.Late)
}

// collectTimestamp emits a timestamp gauge, unless the time is zero.
func collectTimestamp(ch chan<- prometheus.Metric, d *prometheus.Desc, at time.Time, labels ...string) {
	if !at.IsZero() {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(at.UnixMilli())/1000, labels...)
	}
}
