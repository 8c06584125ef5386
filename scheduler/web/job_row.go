package web

import (
	"cmp"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/jobs"
)

func newJobRow(s *fsm.State, j *fsm.Job, maxSquares int) jobRow {
	states, canaries := service.InstanceStates(s, j), query.Canaries(s, j)
	state, level := service.JobState(s, j, states)
	row := jobRow{
		Link: jobLink(j.Key), Kind: "batch", State: state, UpdateState: service.UpdateBadge(j), Broken: level == service.SeverityFailing,
		Squares: squaresOf(j, states, canaries, maxSquares), Counts: formatInstanceCounts(s, j), Canaries: len(canaries),
	}
	if config := &j.Configs[j.Revision].Job; config.Service {
		row.Kind = "service"
	} else if j.Cron != nil {
		row.Kind, row.Note = "cron", "schedule: "+config.CronSchedule
	}
	cause, pending := service.JobCause(s, j, states)
	row.Note = cmp.Or(sanitize(cause), row.Note)
	row.pending = pending
	if state == "UPDATING" && len(j.Configs[j.Update.Revision].Job.Task.Storage) > 0 {
		row.reserving = j.Key
	}
	return row
}

func formatInstanceCounts(s *fsm.State, j *fsm.Job) string {
	summary := v1.Job{Tasks: map[string]int{}, OlderRunning: len(service.PendingReplacements(s, j))}
	for status, n := range s.Counts(j.Key) {
		summary.Tasks[string(status)] = n
	}
	health := service.JobHealth(s, j, time.Now())
	if health != nil {
		health.CrashLooping = 0 // pages report a crash loop together with its cause
	}
	return jobs.FormatHealthCounts(jobs.TaskCounts(&summary), health)
}
