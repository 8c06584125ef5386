package core

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
)

// StatusDiscarded stands for the status of an instance whose last task was deleted before
// resultsFormat.
const StatusDiscarded Status = "UNKNOWN"

// overdueTimes is the number of further due times after which an active run counts as failing.
const overdueTimes = 2

// RunResult returns the result of a cron run from its instances by final status: TaskFailed,
// TaskKilled, StatusDiscarded or TaskFinished. It returns "" if there are none.
func RunResult[S ~string](instances map[S]int) Status {
	if instances[S(TaskLost)] > 0 {
		return TaskFailed
	}
	for _, status := range []Status{TaskFailed, TaskKilled, StatusDiscarded, TaskFinished} {
		if instances[S(status)] > 0 {
			return status
		}
	}
	return ""
}

// FailingRun returns the run which shows that a cron job is not succeeding: the current run if it
// is overdue, or else the last run unless that succeeded. It looks past runs that were skipped or
// that a user stopped. It returns nil if there is no such run, or if the job has no schedule in
// effect.
func (j *Job) FailingRun() *CronRun {
	c := j.Cron
	if c == nil || c.Suspended != "" {
		return nil
	}
	if c.Running != nil && c.countDueAfter(c.Running.Began) >= overdueTimes {
		return c.Running
	}
	for _, run := range slices.Backward(c.RecentRuns) {
		switch RunResult(run.Tasks) {
		case TaskFinished:
			return nil
		case TaskFailed, StatusDiscarded:
			return run
		case TaskKilled:
			if wording.Reword(run.Why) == wording.RunInterrupted.Current || wording.CodeRunNeverPlaced.Matches(run.Why) {
				return run
			}
		}
	}
	return nil
}

// countDueAfter counts the scheduled times after start whose runs were skipped or are queued. Of
// merged runs, it counts only the first and the last.
func (c *Cron) countDueAfter(start time.Time) (n int) {
	runs := c.RecentRuns
	if w := c.Waiting; w != nil && (w.Why == "" || wording.Reword(w.Why) == wording.RunLate.Current) { // otherwise a user started it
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
