package jobutil

import (
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/view/jobs"
)

// cronWait follows the run of a cron job that is the newest when a wait begins. The job's status
// cannot show how that run has ended if the next one replaces its tasks at once.
type cronWait struct {
	due time.Time // identifies the run
}

// progress returns the progress of the run. current is the job's progress, read before runs.
func (w *cronWait) progress(current jobs.Progress, runs []v1.CronRun) jobs.Progress {
	runs = slices.DeleteFunc(runs, func(r v1.CronRun) bool { return r.Status == v1.RunSkipped })
	if len(runs) == 0 {
		return current
	}
	if w.due.IsZero() {
		w.due = runs[0].Due
	}
	i := slices.IndexFunc(runs, func(r v1.CronRun) bool { return r.Due.Equal(w.due) })
	p := jobs.Progress{Reached: current.Wanted, Wanted: current.Wanted}
	if i < 0 {
		p.Failed = v1.TaskKilled
		p.Summary = "the run was skipped, or is no longer recorded"
		return p
	}
	if i == 0 || runs[i].Status != v1.RunEnded {
		return current
	}
	tasks := runs[i].Tasks
	p.Summary = jobs.FormatCounts(tasks)
	switch {
	case tasks[v1.TaskFailed] > 0:
		p.Failed = v1.TaskFailed
	case tasks[v1.TaskKilled] > 0:
		p.Failed = v1.TaskKilled
	case tasks[v1.TaskFinished] == 0, len(tasks) > 1: // a task or its record was lost
		p.Failed = v1.TaskLost
	}
	return p
}
