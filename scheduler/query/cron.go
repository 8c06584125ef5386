package query

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/cron"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// overdueTimes is the number of further due times after which an active run counts as failing.
const overdueTimes = 2

// FailingRun returns the run which shows that a cron job is not succeeding: the current run if it
// is overdue, or else the last run unless that succeeded. It looks past runs that were skipped or
// that a user stopped. It returns nil if there is no such run, or if the job has no schedule in
// effect.
func FailingRun(j *fsm.Job) *fsm.CronRun {
	c := j.Cron
	if c == nil || c.Suspended != "" {
		return nil
	}
	if c.Running != nil && countDueAfter(c, c.Running.Began) >= overdueTimes {
		return c.Running
	}
	for _, run := range slices.Backward(c.RecentRuns) {
		switch fsm.RunResult(run.Tasks) {
		case fsm.TaskFinished:
			return nil
		case fsm.TaskFailed, fsm.StatusDiscarded:
			return run
		case fsm.TaskKilled:
			if run.WasInterrupted() || wording.CodeRunNeverPlaced.Matches(run.Why) {
				return run
			}
		}
	}
	return nil
}

// countDueAfter counts the scheduled times after start whose runs were skipped or are queued. Of
// merged runs, it counts only the first and the last.
func countDueAfter(c *fsm.Cron, start time.Time) (n int) {
	runs := c.RecentRuns
	if w := c.Waiting; w != nil && (w.Why == "" || w.IsLate()) { // otherwise a user started it
		runs = append(slices.Clip(runs), w)
	}
	for _, run := range runs {
		if run.Due.After(start) {
			n++
		}
		if run.First.After(start) {
			n++
		}
	}
	return n
}

// NextRun returns the first time after now at which a run is due, or zero if there is none.
func NextRun(c *fsm.Cron, schedule *cron.Schedule, now time.Time) time.Time {
	return schedule.Next(timing.Later(now, c.DueAfter(schedule)))
}
