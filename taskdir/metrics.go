package taskdir

import (
	"errors"
	"path/filepath"

	"github.com/dewarhq/dewar/supervisor/metrics"
)

// Label returns the task's name in metrics: its directory name, which is unique on this host.
func (v *View) Label() string { return filepath.Base(string(v.Dir)) }

// Metrics passes the task's metrics to report. An error means that some cgroup metrics could
// not be read; all others are still reported. cache may be nil.
func (v *View) Metrics(report metrics.Report, cache metrics.UsageCache) error {
	t := metrics.Task{
		ID:         v.Label(),
		State:      &v.State,
		Health:     v.Health,
		Now:        Now().Boot,
		Finished:   v.Finished(),
		Supervised: !v.Finished() && !v.Stale(),
		Cache:      cache,
		Report:     report,
	}
	t.ReportInfo(v.Launch)
	t.ReportState()
	notTask := errors.Is(v.Quarantine, ErrNotTask)
	for trouble, present := range map[string]bool{
		"brainless":  v.SupervisorFailure() != "",
		"orphaned":   v.Unsupervised(),
		"quarantine": v.Quarantine != nil && !notTask,
		"unreadable": notTask || len(v.Problems) > 0,
	} {
		if present {
			report(metrics.Trouble, 1, v.Label(), trouble)
		}
	}
	if v.Quarantine != nil {
		return nil // the readable state may be stale and undercount
	}
	t.ReportHealth()
	t.ReportProcesses()
	if v.Disk != nil {
		t.ReportDisk(*v.Disk)
	}
	if g := v.Cgroups; g == nil || !g.Used() || v.Rebooted || v.Finished() {
		return nil
	}
	return t.ReportUsage(v.Launch, v.Cgroups.Location)
}
