package cluster

import (
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// checkQuota checks that the preferred instances fit into the quota, and that its usage includes them.
// It omits instances with storage, because an update may leave them a task of another size.
func (h *history) checkQuota() {
	if h.quota.Limits.CPU == nil {
		return
	}
	used := -1e-6 // for rounding
	for _, j := range h.jobs {
		for _, inst := range j.Each {
			t := inst.Task
			if t == nil || t.Status == v1.TaskKilling || v1.IsTerminal(t.Status) {
				continue
			}
			if c := h.config(j, t.Revision); c.Tier == task.Preferred && len(c.Task.Storage) == 0 {
				used += c.Task.Limits().CPU
			}
		}
	}
	if limit, taken := *h.quota.Limits.CPU, *h.quota.Taken.CPU; used > min(limit, taken) {
		h.suspect(deliveryTime, "preferred tasks use %.2f CPUs, but the quota is %v, of which %v are reported as taken", used, limit, taken)
	}
}

// checkCron checks that a job was last due in exactly one run, and that no run begins while a task of an
// earlier one is alive.
func (h *history) checkCron(j *job) {
	const schedule, period = "*/5 * * * *", 5 * time.Minute // the only one that histories have
	if j.Cron != schedule {
		return
	}
	due, runs := time.Now().Truncate(period), 0
	for _, run := range j.runs {
		if run.Due.Equal(due) || (!run.First.IsZero() && !run.First.After(due) && run.Due.After(due)) {
			runs++
		}
		in := h.intents[j.Key]
		wasPaused := in != nil && hasHappened(in.cronPaused, run.Due) && !hasHappened(in.cronResumed, run.Due)
		if wasPaused && run.Due.Equal(due) && !run.Began.IsZero() {
			h.failf("%s has run for a time at which its schedule was paused", j.Key)
		}
		for _, t := range h.tasks {
			overlaps := t.Launched.Before(run.Began) && (t.isAlive() || t.ended.After(run.Began))
			if t.Job == j.Key && h.isUndisturbed(t) && overlaps {
				h.failf("the run of %s that was due at %s began while %s was alive", j.Key, run.Due.UTC().Format(time.TimeOnly), t)
			}
		}
	}
	in := h.intents[j.Key]
	if runs > 1 || (runs == 0 && (j.CronHeld == "" || (in != nil && in.scheduled)) && h.scheduleChanged.Before(due)) {
		h.suspect(deliveryTime, "%s was due at %s, and has %d runs for that time", j.Key, due.UTC().Format(time.TimeOnly), runs)
	}
}
