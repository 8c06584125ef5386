package eventlog

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// logChanges logs what an event has done to updates, hosts, cron runs and restarts.
func (f *follower) logChanges(e *store.AppliedEvent) {
	request, isRequest := service.DescribeRequest(&e.Event)
	for _, c := range e.Changes {
		cause := ""
		if c.Message != request.Reason { // which the record of the request has
			cause = reword(wording.Reword(c.Message))
		}
		switch c.About {
		case fsm.AboutUpdate:
			f.logUpdate(c, e.Event.At, cause, isRequest)
		case fsm.AboutMachine:
			emit(f.log, slog.LevelInfo, withDetail("host "+c.Host+": "+c.Status, cause),
				slog.String("event", "host"), slog.String("host", c.Host), slog.String("status", c.Status), slog.String("cause", cause))
		case fsm.AboutRun:
			cause = cmp.Or(string(c.Result), cause)
			emit(f.log, runLevel(c), withDetail(fmt.Sprintf("cron run %s: %s", c.Job, c.Status), cause), jobAttrs("cron", c, cause)...)
		case fsm.AboutRestart:
			emit(f.log, restartLevel(c), withDetail(fmt.Sprintf("restart %s: %s", c.Job, c.Status), cause), jobAttrs("restart", c, cause)...)
		}
	}
}

func jobAttrs(event string, c fsm.Change, cause string) []slog.Attr {
	return []slog.Attr{slog.String("event", event), slog.String("job", string(c.Job)), slog.String("status", c.Status), slog.String("cause", cause)}
}

// logUpdate logs a new status of an update. If the update has stopped by itself, the cause ends with
// its last failure, because a task that is too slow to start leaves no other record of that.
func (f *follower) logUpdate(c fsm.Change, at time.Time, cause string, isRequest bool) {
	level := slog.LevelInfo
	hasStopped := false
	switch fsm.UpdateStatus(c.Status) {
	case fsm.RollingBack, fsm.UpdateFailed:
		level = slog.LevelWarn
		hasStopped = true
	case fsm.RolledBack, fsm.ForwardWaits, fsm.BackWaits:
		level = slog.LevelWarn
	case fsm.ForwardPaused:
		hasStopped = true
	}
	subject := "update " + string(c.Job)
	var attrs []slog.Attr
	if u, step := f.findUpdate(c, at); u != nil {
		subject += fmt.Sprint(" to revision ", u.Revision)
		attrs = append(attrs, slog.Int("revision", u.Revision))
		if failure := lastFailure(u, step); failure != nil && hasStopped && !isRequest {
			level = slog.LevelWarn
			cause += fmt.Sprintf("; instance %d: %s", failure.Instance, reword(wording.Reword(failure.Message)))
		}
	}
	emit(f.log, level, withDetail(subject+": "+c.Status, cause), append(jobAttrs("update", c, cause), attrs...)...)
}

// findUpdate returns the update and the step of a change, which has only the job. The state may be
// ahead of the event, so that is the first such step since the event's time. The update is nil if the
// job has been removed since.
func (f *follower) findUpdate(c fsm.Change, at time.Time) (*fsm.Update, fsm.UpdateStep) {
	var job *fsm.Job
	f.store.View(func(s *fsm.State) { job = s.Jobs[c.Job] })
	if job == nil {
		return nil, fsm.UpdateStep{}
	}
	updates := job.RecentUpdates
	if job.Update != nil {
		updates = append(slices.Clip(updates), job.Update)
	}
	for _, u := range updates {
		for _, step := range u.Steps {
			if string(step.Status) == c.Status && step.Message == c.Message && !step.At.Before(at) {
				return u, step
			}
		}
	}
	return nil, fsm.UpdateStep{}
}

// lastFailure returns the last failure of an instance up to a step, or nil.
func lastFailure(u *fsm.Update, step fsm.UpdateStep) *fsm.Failure {
	for _, failure := range slices.Backward(u.Failures) {
		if !failure.At.After(step.At) {
			return &failure
		}
	}
	return nil
}

// runLevel keeps the runs of a healthy cron job out of the default level.
func runLevel(c fsm.Change) slog.Level {
	if c.Status == fsm.RunSkipped || service.SeverityOf(c.Result) == service.SeverityFailing {
		return slog.LevelWarn
	}
	return slog.LevelDebug
}

// restartLevel keeps the steps of a restart_budget out of the default level. They recur with each
// restart of a process, which handleHealth logs.
func restartLevel(c fsm.Change) slog.Level {
	switch c.Status {
	case fsm.RestartFailed:
		return slog.LevelWarn
	case fsm.Rescheduling:
		return slog.LevelInfo
	}
	return slog.LevelDebug
}
